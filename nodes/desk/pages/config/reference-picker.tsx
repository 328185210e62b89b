// Chooses a document by its display name: from a list, or by typing if there are too many. The server then finds the suggestions.
import { createContext, type VNode } from 'preact';
import { useContext, useMemo, useState } from 'preact/hooks';
import { roleUnits } from '../api/client.ts';
import { textQueues } from '../api/session-queues.ts';
import type { Session } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { AppContext } from '../shell/app-context.ts';
import { Combobox } from '../ui/combobox.tsx';
import { Options, type ControlAttributes } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { useDebounced, useUniqueId } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames, type Choices } from '../ui/names.ts';
import { foldForSearch } from '../ui/search-text.ts';
import { useDocumentPage, useShortList, type ConfigDocument } from './documents.ts';
import { t } from './messages.ts';
import { BUILT_IN_PROMPTS } from './schema.ts';
import { asText } from './values.ts';

export const ALL_CHANNELS = ['voice', 'chat', 'sms', 'email'];
const SELECT_OPTIONS_MAX = 200;

const collator = new Intl.Collator(locale, { numeric: true });

/** The channels of the queues that can be chosen. Most references to a queue send calls to it. */
export const QueueChannelsContext = createContext<readonly string[]>(['voice']);
/** Whether a business unit can choose only its own queues. It can send calls to any queue, but cannot staff, change or report on the others. */
export const OwnQueuesContext = createContext(false);

interface ReferencePickerProps extends Partial<ControlAttributes> {
  kind: string;
  value: string;
  onChange: (name: string) => void;
  /** The text of the option that chooses nothing. */
  emptyLabel?: string;
}

/** Returns the options for some documents. The identifier is shown only for a phone number, and to tell equal display names apart. */
function choicesOf(kind: string, all: readonly ConfigDocument[], channels: readonly string[], search = ''): Choices {
  const documents = kind === 'Queue' ? all.filter(({ channel }) => channels.includes(asText(channel) || 'voice')) : all;
  const namesakes = Map.groupBy(documents, ({ name, title = name }) => title);
  const labels = documents.map(({ name, title = name }) => (
    [name, title !== name && (kind === 'Number' || namesakes.get(title)?.length !== 1) ? `${title} (${name})` : title] as const));
  const builtIn = kind === 'Prompt' ? BUILT_IN_PROMPTS.filter((name) => name.includes(search) && !documents.some((own) => own.name === name)) : [];
  return [...labels.sort((one, other) => collator.compare(one[1], other[1])), ...builtIn.map((name) => [name, `${name} (${t.builtIn})`] as const)];
}

/** Returns all queues of the tenant, if the user's list of documents has only those of their business units and any queue can be chosen. */
function useQueuesOfAllUnits(kind: string): ConfigDocument[] | undefined {
  const session = useContext(AppContext)?.session;
  const isWanted = !useContext(OwnQueuesContext) && kind === 'Queue';
  return useMemo(() => isWanted && session && roleUnits(session).length ? queuesOf(session) : undefined, [isWanted, session]);
}

function queuesOf(session: Session): ConfigDocument[] {
  const voice = Object.entries(session.queues).map(([name, title]) => ({ name, title, channel: 'CHANNEL_VOICE' }));
  return [...voice, ...textQueues(session)].map(({ name, title, channel }) => ({ kind: 'Queue', name, title: title || name, channel: channel.replace('CHANNEL_', '').toLowerCase() }));
}

export function ReferencePicker(props: ReferencePickerProps): VNode {
  const { kind, value, onChange, emptyLabel = t.choose, ...attributes } = props;
  const { data, error } = useShortList(kind, SELECT_OPTIONS_MAX);
  const allQueues = useQueuesOfAllUnits(kind);
  const channels = useContext(QueueChannelsContext);
  const options = useMemo(() => choicesOf(kind, allQueues ?? data?.documents ?? [], channels), [allQueues, data, kind, channels]);

  // Without the list, the user can still type an identifier.
  if (error && !data && !allQueues) return <input {...attributes} value={value} autocomplete="off" onInput={(event) => onChange(event.currentTarget.value.trim())} />;
  if (allQueues ? allQueues.length > SELECT_OPTIONS_MAX : data && data.total > data.documents.length) return <ReferenceSearch {...props} />;

  // A name that is not in the list stays selected: the list may still be loading, or the name may be that of a gateway's own prompt.
  const unlisted = value && !options.some(([name]) => name === value) ? [[value, value] as const] : [];
  return (
    <select {...attributes} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      <Options options={[['', emptyLabel], ...unlisted, ...options]} />
    </select>
  );
}

function ReferenceSearch({ kind, value, onChange, emptyLabel = t.choose, ...attributes }: ReferencePickerProps): VNode {
  const [names, id, channels] = [useNames(), useUniqueId(), useContext(QueueChannelsContext)];
  const [search, setSearch] = useState<string>();
  const typed = search?.trim() ?? '';
  const debounced = useDebounced(typed);
  const allQueues = useQueuesOfAllUnits(kind);
  const page = useDocumentPage(kind, search === undefined || allQueues ? undefined : { search: debounced }).data;

  const found = allQueues?.filter(({ name, title = '' }) => foldForSearch(`${name} ${title}`).includes(foldForSearch(typed)));
  const { documents = [], total = 0 } = found ? { documents: found, total: found.length } : page ?? {};
  const choices: Choices = [...typed ? [] : [['', emptyLabel] as const], ...choicesOf(kind, documents, channels, typed.toLowerCase())];
  const isCurrent = found !== undefined || page?.request.search === typed;
  const status = !isCurrent ? common.loading : !choices.length ? common.noMatches : total > documents.length ? common.firstMatches(formatNumber(documents.length), formatNumber(total)) : '';
  return (
    <Combobox id={id} aria-describedby={undefined} aria-invalid={undefined} {...attributes} chosenLabel={names.of(kind, value)} placeholder={common.typeToSearch}
      search={search} onSearch={setSearch} options={choices.map(([name, label]) => ({ value: name, label }))} isCurrent={isCurrent} status={status} onChoose={onChange} />
  );
}

// Finds what matches the text in Quick find. The server searches every list that can be long, within the user's permissions.
import { isPageOffered } from '../admin/offered-pages.ts';
import { pageSummaries, pageTitles } from '../admin/titles.ts';
import { ApiError, can, rpc } from '../api/client.ts';
import { searchTerms, type LiveQuery, type ViewPage } from '../api/live-view.ts';
import type { Session } from '../api/types.ts';
import { loadDocuments } from '../config/documents.ts';
import { asText } from '../config/values.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { useView } from '../shell/live-views.ts';
import { sectionTitles } from '../shell/messages.ts';
import { routeTo } from '../shell/router.ts';
import { canMonitor, canReadDocuments, type Section } from '../shell/sections.ts';
import type { ComboboxOption } from '../ui/combobox.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { foldForSearch } from '../ui/search-text.ts';
import { t } from './messages.ts';
import { asCallId, matchesWords, significantDigits } from './search-text.ts';

const RESULTS_PER_KIND_MAX = 5;

export interface Results {
  /** The value of each option is its route. */
  options: ComboboxOption[];
  isLoading: boolean;
  /** Whether a search failed, so that results may be missing. */
  isIncomplete: boolean;
}

function option(route: string, label: string, ...details: string[]): ComboboxOption {
  return { value: route, label, detail: details.filter((detail) => detail && detail !== label).join(' · ') };
}

export function useResults(search: string, sections: Section[]): Results {
  const { session } = useApp();
  const [queues, agents, calls] = [useMatches('VIEW_TABLE_QUEUES', search), useMatches('VIEW_TABLE_AGENTS', search), useMatches('VIEW_TABLE_CALLS', significantDigits(search) ?? '')];
  const documents = useQuery(async () => search && can(session, 'FlowDrafts/SaveFlowDraft') ? findDocuments(search) : [], [search]);
  const contacts = useQuery(() => findContacts(session, search), [search]);

  const options = [
    ...search ? findPages(session, sections, search) : [],
    ...queues.page?.queues.map(({ name, title }) => option(routeTo(['supervisor', 'queues', name]), title || name, common.queue, name)) ?? [],
    ...agents.page?.agents.flatMap(({ name, title }) => [
      option(routeTo(['supervisor', 'agents', name]), title || name, common.agent, name),
      ...canReadDocuments(session, 'users') ? [option(routeTo(['users', name]), title || name, t.userSettings, name)] : [],
    ]) ?? [],
    ...documents.data ?? [],
    ...calls.page?.calls.map((call) => option(routeTo(['contacts', call.call]), call.caller_title || call.caller || call.number, t.activeCall)) ?? [],
    ...contacts.data ?? [],
  ];
  // The server also matches other values, such as an agent's team, so results whose own name matches come first.
  const rank = ({ label }: ComboboxOption): number => foldForSearch(label) === foldForSearch(search) ? 0 : matchesWords(search, label) ? 1 : 2;
  return {
    options: options.toSorted((first, second) => rank(first) - rank(second)),
    isLoading: [queues, agents, calls, documents, contacts].some((source) => source.isLoading),
    isIncomplete: Boolean(documents.error ?? contacts.error),
  };
}

/** Searches a live table. */
function useMatches(table: LiveQuery['table'], search: string): { page: ViewPage | undefined, isLoading: boolean } {
  const { session, live } = useApp();
  const query = search && canMonitor(session) ? { table, search: searchTerms(search), limit: RESULTS_PER_KIND_MAX } : undefined;
  const view = useView(live, `find-${table}`, query);
  const page = query && view.answers(query) ? view.page : undefined;
  return { page, isLoading: Boolean(query) && !page && live.isFresh };
}

function findPages(session: Session, sections: Section[], search: string): ComboboxOption[] {
  const settings = can(session, 'Admin/GetDocuments') ? Object.keys(pageSummaries).filter((id) => isPageOffered(id, session)) : [];
  const pages = [
    ...sections.map(({ id }) => option(routeTo([id]), sectionTitles[id], t.page)),
    ...settings.map((id) => option(routeTo(['configuration', id]), labelOf(pageTitles, id), sectionTitles.configuration)),
  ];
  return pages.filter(({ label }) => matchesWords(search, label)).slice(0, RESULTS_PER_KIND_MAX);
}

async function findDocuments(search: string): Promise<ComboboxOption[]> {
  async function find(kind: string, words: string, path: string[], detail: string): Promise<ComboboxOption[]> {
    const { documents } = await loadDocuments(kind, words);
    const matches = documents.filter(({ name, title }) => matchesWords(words, name, asText(title))).slice(0, RESULTS_PER_KIND_MAX);
    return matches.map(({ name, title }) => option(routeTo([...path, name]), asText(title) || name, detail, name));
  }

  const found = await Promise.all([find('Flow', search, ['ivr'], t.flow), find('Number', significantDigits(search) ?? search, ['configuration', 'numbers'], t.number)]);
  return found.flat();
}

/** Finds a call by its ID, or the latest calls from and to a complete phone number. */
async function findContacts(session: Session, search: string): Promise<ComboboxOption[]> {
  const callId = asCallId(search);
  if (callId) return [option(routeTo(['contacts', callId]), callId, t.call)];
  if (!significantDigits(search) || !can(session, 'History/SearchContacts')) return [];

  const filters = [{ caller: search }, { number: search, direction: 'outbound' }];
  const replies = await Promise.all(filters.map((filter) => rpc('History/SearchContacts', { ...filter, page_size: RESULTS_PER_KIND_MAX }))).catch((error: unknown) => {
    // The cluster has no history database, or the text is not a phone number after all.
    if (error instanceof ApiError && ['FailedPrecondition', 'InvalidArgument'].includes(error.code)) return [];
    throw error;
  });
  const latest = replies.flatMap((reply) => reply.contacts).sort((first, second) => second.started_at_ms - first.started_at_ms).slice(0, RESULTS_PER_KIND_MAX);
  return latest.map((contact) => option(
    routeTo(['contacts', contact.call_id], { contact: String(contact.contact_id) }),
    contact.direction === 'outbound' ? contact.number : contact.caller, t.call, formatTimestamp(contact.started_at_ms),
  ));
}

// Chooses an agent by searching on the server. It receives agents only while its list is open.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { stateLabel } from '../agent/agent-state.tsx';
import type { LiveState } from '../api/live-state.ts';
import { searchTerms, type LiveQuery } from '../api/live-view.ts';
import { useView } from '../shell/live-views.ts';
import { Combobox, type ComboboxOption } from '../ui/combobox.tsx';
import { FormDialog, showDialog } from '../ui/dialog.tsx';
import { Field, type ControlAttributes } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { useChanges, useDebounced } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';

const OPTIONS_MAX = 20;

/** Restricts and sorts the agents that can be chosen. By default, all agents are listed by their display names. */
export type AgentScope = Pick<LiveQuery, 'keys' | 'queues' | 'logged_in' | 'order_by'>;

interface AgentPickerProps extends ControlAttributes {
  live: LiveState;
  /** The agent's name, or an empty text. */
  value: string;
  onChange: (name: string) => void;
  scope?: AgentScope;
  /** The text of the option that chooses nobody. If unset, there is no such option. */
  emptyLabel?: string;
  /** For searches in the history: also lists deactivated users, and offers the typed text, which may name a deleted one. */
  allowsUnknown?: boolean;
}

export function AgentPicker({ live, value, onChange, scope, emptyLabel, allowsUnknown, ...attributes }: AgentPickerProps): VNode {
  const [search, setSearch] = useState<string>();
  const typed = search?.trim() ?? '';
  const debounced = useDebounced(typed);
  // Only a search finds deactivated users, and an empty term matches everybody.
  const termsOf = (text: string): LiveQuery['search'] => (allowsUnknown && !text ? [{ text, states: [] }] : searchTerms(text));
  const queryFor = (text: string): LiveQuery => ({ table: 'VIEW_TABLE_AGENTS', ...scope, search: termsOf(text), limit: OPTIONS_MAX });
  const view = useView(live, 'agent-picker', search === undefined ? undefined : queryFor(debounced));
  const names = useNames();
  useChanges(live.titles);

  const { agents = [], total = 0 } = view.page ?? {};
  const isCurrent = view.answers(queryFor(typed));
  const options: ComboboxOption[] = [
    ...emptyLabel && !typed ? [{ value: '', label: emptyLabel }] : [],
    ...agents.map((agent) => ({ value: agent.name, label: agent.title || agent.name, detail: [agent.title && agent.name, names.of('Team', agent.team), agent.deactivated ? common.deactivated : stateLabel(agent)].filter(Boolean).join(' · ') })),
    ...allowsUnknown && typed && isCurrent && !agents.some((agent) => agent.name === typed || agent.title === typed) ? [{ value: typed, label: typed }] : [],
  ];
  const status = !isCurrent ? common.loading : !total ? common.noMatches : total > agents.length ? common.firstMatches(formatNumber(agents.length), formatNumber(total)) : '';

  return (
    <Combobox {...attributes} chosenLabel={live.titles.of(value)} placeholder={emptyLabel ?? common.typeToSearch} search={search} onSearch={setSearch}
      options={options} isCurrent={isCurrent} status={status} onChoose={onChange} />
  );
}

interface AgentDialogOptions extends Pick<AgentPickerProps, 'allowsUnknown'> {
  live: LiveState;
  title: string;
  /** The text of the submit button. */
  action: string;
  label?: string;
  scope: AgentScope;
}

/** Asks for an agent in a dialog. Resolves to undefined if the user cancels. */
export function askForAgent(options: AgentDialogOptions): Promise<string | undefined> {
  return showDialog<string>((close) => <AgentDialog {...options} onClose={close} />);
}

function AgentDialog({ live, title, action, label = common.agent, scope, allowsUnknown, onClose }: AgentDialogOptions & { onClose: (agent?: string) => void }): VNode {
  const [agent, setAgent] = useState('');
  return (
    <FormDialog title={title} action={action} disabled={!agent} onClose={() => onClose()} onSubmit={() => onClose(agent)}>
      <Field label={label}>{(attributes) => <AgentPicker {...attributes} live={live} scope={scope} allowsUnknown={allowsUnknown} value={agent} onChange={setAgent} />}</Field>
    </FormDialog>
  );
}

// Staffs a queue with agents who do not serve it yet.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { StateBadge, StateTimer } from '../agent/agent-state.tsx';
import { reasonLabels, stateLabels } from '../agent/state-messages.ts';
import type { LiveState } from '../api/live-state.ts';
import { searchTerms } from '../api/live-view.ts';
import type { DeskAgent, StaffingQueue } from '../api/types.ts';
import { useView } from '../shell/live-views.ts';
import { showDialog, showForm } from '../ui/dialog.tsx';
import { showError } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { useDebounced } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { useAssignments } from './assignments.ts';
import { ChangeDialog, loadOptions } from './change-dialog.tsx';
import { ShortList } from './links.tsx';
import { PAGE_SIZE, distinctTitleOf, titleOf } from './live-table.tsx';
import { t } from './staffing-messages.ts';

export async function addAgents(live: LiveState, queueName: string): Promise<void> {
  const options = await loadOptions();
  if (!options) return;
  const queue = options.queues.find(({ name }) => name === queueName);
  if (!queue?.may_add_temporarily) return showError(queue ? t.mayNotStaff : t.noSuchQueue);
  await showDialog((close) => <AddAgentsDialog live={live} queue={queue} onClose={close} />);
}

/** Lets a team supervisor choose one of the queues that she does not see, and add agents to it. */
export async function staffOtherQueue(live: LiveState, shownQueues: string[]): Promise<void> {
  const others = (await loadOptions())?.queues.filter((queue) => queue.may_add_temporarily && !shownQueues.includes(queue.name));
  if (!others) return;
  if (!others.length) return showError(t.noOtherQueue);
  const field = { name: 'queue', label: common.queue, options: others.map((queue) => [queue.name, titleOf(queue)] as const) };
  const values = await showForm({ title: t.staffOtherQueue, action: t.next, fields: [field] });
  if (values?.queue) await addAgents(live, values.queue);
}

function AddAgentsDialog({ live, queue, onClose }: { live: LiveState, queue: StaffingQueue, onClose: () => void }): VNode {
  const names = useNames();
  const [search, setSearch] = useState('');
  const [chosen, setChosen] = useState<DeskAgent[]>([]);
  const [leavesOthers, setLeavesOthers] = useState(false);
  const { page } = useView(live, 'queue-candidates', {
    table: 'VIEW_TABLE_AGENTS', not_in_queue: queue.name, search: searchTerms(useDebounced(search), stateLabels, reasonLabels), limit: PAGE_SIZE,
    order_by: [{ column: 'VIEW_COLUMN_STATE', descending: false }, { column: 'VIEW_COLUMN_DURATION', descending: true }],
  });
  const agents = useStableOrder(useAssignable(page?.agents ?? []), JSON.stringify(page?.query.search));

  const isChosen = ({ name }: DeskAgent): boolean => chosen.some((agent) => agent.name === name);
  const toggle = (agent: DeskAgent): void => setChosen(isChosen(agent) ? chosen.filter(({ name }) => name !== agent.name) : [...chosen, agent]);
  const request = {
    agents: chosen.map(({ name }) => name),
    add_queues: [{ queue: queue.name }],
    remove_queues: leavesOthers ? [...new Set(chosen.flatMap((agent) => agent.queues))] : [],
  };
  const status = !page ? common.loading
    : !page.total ? (page.unfilteredTotal ? common.noMatches : t.noCandidates)
      : page.total > page.agents.length ? common.firstMatches(formatNumber(agents.length), formatNumber(page.total)) : '';
  return (
    <ChangeDialog title={`${t.addAgents}: ${titleOf(queue)}`} action={t.add} request={chosen.length ? request : undefined} joined={queue} wide onClose={onClose}>
      <input type="search" placeholder={t.searchAgents} aria-label={t.searchAgents} autocomplete="off" value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
      <ul class="supervisor-candidates" aria-label={t.idleFirst}>
        {agents.map((agent) => (
          <li key={agent.name}>
            <label>
              <input type="checkbox" checked={isChosen(agent)} onChange={() => toggle(agent)} />
              <b class="supervisor-name">{distinctTitleOf(agent, agents)}</b>
              <span><StateBadge agent={agent} /> {agent.state !== 'logged-out' && <StateTimer agent={agent} />}</span>
              <span class="muted"><ShortList labels={agent.queues.map(names.queue)} /></span>
            </label>
          </li>
        ))}
      </ul>
      <p class="muted" role="status">{status} {chosen.length > 0 && t.chosen(chosen.map((agent) => distinctTitleOf(agent, [...agents, ...chosen])).join(', '))}</p>
      <label class="checkbox"><input type="checkbox" checked={leavesOthers} onChange={() => setLeavesOthers(!leavesOthers)} />{t.leaveOthers}</label>
    </ChangeDialog>
  );
}

/** Leaves out test callers and deactivated users. Live rows do not mark test callers, but the list of assignments omits both. */
function useAssignable(agents: DeskAgent[]): DeskAgent[] {
  const [assignable] = useState(() => new Set<string>());
  const { data, error } = useAssignments(agents.length ? { agents: agents.map(({ name }) => name).sort() } : undefined);
  data?.forEach(({ name }) => assignable.add(name));
  return error ? agents : agents.filter(({ name }) => assignable.has(name));
}

/** Keeps each agent where they first appeared for a search, so that no row moves away under the pointer when a state changes. */
function useStableOrder(agents: DeskAgent[], search: string): DeskAgent[] {
  const [seen] = useState({ search, names: [] as string[] });
  if (seen.search !== search) Object.assign(seen, { search, names: [] });
  seen.names.push(...agents.map(({ name }) => name).filter((name) => !seen.names.includes(name)));
  return agents.toSorted((one, other) => seen.names.indexOf(one.name) - seen.names.indexOf(other.name));
}

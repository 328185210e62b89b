import type { ComponentChildren, VNode } from 'preact';
import { StateBadge, changeAgent, makeReady, startBreak, stateLabel } from '../agent/agent-state.tsx';
import { reasonLabels, stateLabels } from '../agent/state-messages.ts';
import { activitySinceMs } from '../api/agent-states.ts';
import { can } from '../api/client.ts';
import { searchTerms, type LiveQuery, type ViewPage } from '../api/live-view.ts';
import { textQueues } from '../api/session-queues.ts';
import type { DeskAgent, DeskCall } from '../api/types.ts';
import { ChannelIcon } from '../conversations/channels.tsx';
import { t as conversationTexts } from '../conversations/messages.ts';
import { breakLabel } from '../dispositions.ts';
import { useApp, type App } from '../shell/app-context.ts';
import { withErrorToast } from '../ui/errors.tsx';
import type { MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { addToQueue, changeSkills } from './agent-dialogs.tsx';
import { useAlerts } from './alerts.ts';
import { canStaff } from './assignments.ts';
import { AgentLink, QueueList } from './links.tsx';
import { LiveTable, Measured, RowMenu, distinctTitleOf, pageSizeOf, titleOf, type LiveColumn, type RowFilter } from './live-table.tsx';
import { t } from './messages.ts';
import { ListenButton, monitorMenuItems } from './monitor-actions.tsx';
import { followAgent } from './monitoring.ts';
import { canControl, canSupervise } from './permissions.ts';
import { t as staffingTexts } from './staffing-messages.ts';
import type { Severity } from './thresholds.ts';

export const AGENTS_VIEW = 'agents';

type Calls = ViewPage['callsById'];

interface AgentTableProps {
  filter: RowFilter;
  title?: string;
  emptyText?: string;
  /** Keeps only the members of this queue. */
  queue?: string;
  /** The columns that replace those of the team and the answered calls. */
  details?: LiveColumn<DeskAgent>[];
  /** The menu items that change an agent's queues and skills, if they are not the usual ones. */
  staffingItems?: (agent: DeskAgent) => MenuItem[];
  /** Shows only the name, the status and its time, for a table that shares the page's width. */
  isCompact?: boolean;
  children?: ComponentChildren;
}

export function AgentTable({ filter, title = common.agents, emptyText = t.noAgents, queue, details, staffingItems, isCompact, children }: AgentTableProps): VNode {
  const names = useNames();
  const [app, alerts] = [useApp(), useAlerts()];
  const { session, live } = app;
  const calls = (): Calls => live.view(AGENTS_VIEW).page?.callsById ?? new Map();
  const severityOf = (agent: DeskAgent): Severity => alerts.agentSeverity(agent, calls());
  const time = (agent: DeskAgent): VNode => (
    <Measured severity={severityOf(agent)}><Timer sinceMs={activitySinceMs(agent, calls())} untilMs={agent.state === 'wrap-up' && !severityOf(agent) ? agent.until_ms : 0} /></Measured>
  );
  const status = (agent: DeskAgent): VNode => (
    <span class="supervisor-with-channel" title={stateLabel(agent)}><AgentStatus agent={agent} />{isCompact && agent.conversations.length > 0 && <ConversationCounts agent={agent} />}</span>
  );
  const essentials: LiveColumn<DeskAgent>[] = [
    { title: common.agent, order: 'VIEW_COLUMN_TITLE', value: titleOf, render: (agent) => <AgentLink name={agent.name} title={distinctTitleOf(agent, live.view(AGENTS_VIEW).page?.agents)} /> },
    { title: common.status, order: 'VIEW_COLUMN_STATE', value: stateLabel, render: status },
    { title: common.elapsed, order: 'VIEW_COLUMN_DURATION', value: (agent) => agent.since_ms, render: time, numeric: true },
  ];
  const columns: LiveColumn<DeskAgent>[] = isCompact ? essentials : [
    ...essentials,
    ...textQueues(session).length ? [{ title: conversationTexts.conversations, render: (agent: DeskAgent) => <ConversationCounts agent={agent} /> }] : [],
    { title: common.queues, render: (agent) => <QueueList queues={agent.queues} /> },
    ...details ?? [
      { title: common.team, order: 'VIEW_COLUMN_TEAM', value: (agent) => names.of('Team', agent.team) },
      { title: t.answered, order: 'VIEW_COLUMN_ANSWERED', value: (agent) => agent.answered, numeric: true },
    ] satisfies LiveColumn<DeskAgent>[],
  ];
  const actions = (agent: DeskAgent): VNode => (
    <>
      {canSupervise(session) && <ListenButton app={app} call={connectedCall(agent, calls())} name={titleOf(agent)} />}
      <RowMenu name={titleOf(agent)} items={() => [...canStaff(session) ? (staffingItems ?? usualStaffingItems)(agent) : [], ...canSupervise(session) ? agentMenuItems(app, agent, calls()) : []]} />
    </>
  );
  const query: LiveQuery = {
    table: 'VIEW_TABLE_AGENTS', queues: queue ? [queue] : [],
    search: searchTerms(filter.search, stateLabels, reasonLabels), ...filter.onlyAlerts && alerts.filter('VIEW_TABLE_AGENTS'),
  };
  return (
    <LiveTable title={title} emptyText={emptyText} viewId={AGENTS_VIEW} filter={filter} query={query} rows={(page) => page.agents} rowKey={(agent) => agent.name}
      columns={columns} initialSort={{ column: 1 }} pageSize={pageSizeOf(isCompact)} actions={canSupervise(session) || staffingItems ? actions : undefined}>{children}</LiveTable>
  );
}

export function AgentStatus({ agent }: { agent: DeskAgent }): VNode {
  const { live } = useApp();
  if (!agent.monitoring) return <StateBadge agent={agent} />;
  const label = `${t.monitors}: ${live.titles.of(agent.monitoring.agent)}`;
  return <span class="badge info supervisor-monitors" title={label}><span>{label}</span></span>;
}

/** Counts an agent's conversations by channel. */
function ConversationCounts({ agent }: { agent: DeskAgent }): VNode {
  const byChannel = Map.groupBy(agent.conversations, ({ channel }) => channel);
  return <span class="supervisor-with-channel">{[...byChannel].map(([channel, { length }]) => <span key={channel} class="badge info"><ChannelIcon channel={channel} />{length}</span>)}</span>;
}

function usualStaffingItems({ name }: DeskAgent): MenuItem[] {
  return [{ label: staffingTexts.addToQueue, onSelect: () => addToQueue(name) }, { label: staffingTexts.changeSkills, onSelect: () => changeSkills(name) }];
}

/** Returns the call in which an agent is talking. A call that is not on hold comes first. */
function connectedCall(agent: DeskAgent, calls: Calls): DeskCall | undefined {
  const connected = agent.calls.map((id) => calls.get(id)).filter((call) => call?.talks_since_ms);
  return connected.find((call) => !call?.held) ?? connected[0];
}

/** Returns the menu items that monitor an agent or change their status. */
export function agentMenuItems(app: App, agent: DeskAgent, calls: Calls): (MenuItem | false)[] {
  const { session } = app;
  const isLoggedIn = agent.state !== 'logged-out';
  const breakItem = (label: string, reason: string): MenuItem => ({ label, onSelect: () => withErrorToast(() => startBreak(agent, reason)) });
  const onBreak = stateLabels['not-ready'];
  const monitoring = [
    ...monitorMenuItems(app, connectedCall(agent, calls)),
    isLoggedIn && agent.name !== session.name && can(session, 'Admin/FollowAgent') && { label: t.follow, onSelect: () => followAgent(app, agent.name, 'MONITOR_MODE_LISTEN') },
  ];
  if (!canControl(session)) return monitoring;
  return [
    ...monitoring,
    { label: stateLabels.ready, onSelect: () => withErrorToast(() => makeReady(agent)) },
    ...session.breaks.length ? session.breaks.map((reason) => breakItem(`${onBreak}: ${breakLabel(session, reason)}`, reason)) : [breakItem(onBreak, 'break')],
    isLoggedIn && { label: t.logOut, danger: true, onSelect: () => withErrorToast(() => changeAgent(agent.name, 'LOG_OUT')) },
  ];
}

import type { VNode } from 'preact';
import { StateBadge, changeAgent, makeReady, startBreak, stateLabel } from '../agent/agent-state.tsx';
import { reasonLabels, stateLabels } from '../agent/state-messages.ts';
import { activitySinceMs } from '../api/agent-states.ts';
import { searchTerms, type LiveQuery, type ViewPage } from '../api/live-view.ts';
import { serverTime } from '../api/server-clock.ts';
import type { DeskAgent, DeskCall } from '../api/types.ts';
import { breakLabel } from '../dispositions.ts';
import { useApp, type App } from '../shell/app-context.ts';
import { withErrorToast } from '../ui/errors.tsx';
import type { MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { Timer } from '../ui/timer.tsx';
import { useAlertSettings } from './alert-settings.ts';
import { agentSeverity, agentThresholds } from './alerts.ts';
import { LiveTable, Measured, RowMenu, titleOf, type LiveColumn, type RowFilter } from './live-table.tsx';
import { t } from './messages.ts';
import { ListenButton, monitorMenuItems } from './monitor-actions.tsx';
import { followAgent } from './monitoring.ts';
import { canSupervise } from './permissions.ts';
import type { Severity } from './thresholds.ts';

const VIEW_ID = 'agents';

type Calls = ViewPage['callsById'];

export function AgentTable({ filter }: { filter: RowFilter }): VNode {
  const [app, settings] = [useApp(), useAlertSettings()];
  const { session, live } = app;
  const calls = (): Calls => live.view(VIEW_ID).page?.callsById ?? new Map();
  const severityOf = (agent: DeskAgent): Severity => agentSeverity(agent, calls(), settings, serverTime());
  const status = (agent: DeskAgent): VNode => agent.monitoring
    ? <span class="badge info">{t.monitors}: {live.titles.of(agent.monitoring.agent)}</span>
    : <StateBadge agent={agent} />;
  const time = (agent: DeskAgent): VNode => (
    <Measured severity={severityOf(agent)}><Timer sinceMs={activitySinceMs(agent, calls())} untilMs={agent.state === 'wrap-up' && !severityOf(agent) ? agent.until_ms : 0} /></Measured>
  );
  const columns: LiveColumn<DeskAgent>[] = [
    { title: common.agent, order: 'VIEW_COLUMN_TITLE', value: titleOf },
    { title: common.status, order: 'VIEW_COLUMN_STATE', value: stateLabel, render: status },
    { title: common.time, order: 'VIEW_COLUMN_DURATION', value: (agent) => agent.since_ms, render: time, numeric: true },
    { title: common.team, order: 'VIEW_COLUMN_TEAM', value: (agent) => agent.team },
    { title: t.answered, order: 'VIEW_COLUMN_ANSWERED', value: (agent) => agent.answered, numeric: true },
  ];
  const actions = (agent: DeskAgent): VNode => (
    <>
      <ListenButton app={app} call={connectedCall(agent, calls())} name={titleOf(agent)} />
      <RowMenu name={titleOf(agent)} items={() => menuItems(app, agent, connectedCall(agent, calls()))} />
    </>
  );
  const query: LiveQuery = {
    table: 'VIEW_TABLE_AGENTS', search: searchTerms(filter.search, stateLabels, reasonLabels), thresholds: filter.onlyAlerts ? agentThresholds(settings, 1) : undefined,
  };
  return (
    <LiveTable title={common.agents} emptyText={t.noAgents} viewId={VIEW_ID} query={query} rows={(page) => page.agents} rowKey={(agent) => agent.name}
      columns={columns} initialSort={{ column: 1 }} actions={canSupervise(session) ? actions : undefined} />
  );
}

/** Returns the call in which an agent is talking. A call that is not on hold comes first. */
function connectedCall(agent: DeskAgent, calls: Calls): DeskCall | undefined {
  const connected = agent.calls.map((id) => calls.get(id)).filter((call) => call?.talks_since_ms);
  return connected.find((call) => !call?.held) ?? connected[0];
}

function menuItems(app: App, agent: DeskAgent, call: DeskCall | undefined): (MenuItem | false)[] {
  const { session } = app;
  const isLoggedIn = agent.state !== 'logged-out';
  const breakItem = (label: string, reason: string): MenuItem => ({ label, onSelect: () => withErrorToast(() => startBreak(agent, reason)) });
  const onBreak = stateLabels['not-ready'];
  return [
    ...monitorMenuItems(app, call),
    isLoggedIn && agent.name !== session.name && { label: t.follow, onSelect: () => followAgent(app, agent.name, 'MONITOR_MODE_LISTEN') },
    { label: stateLabels.ready, onSelect: () => withErrorToast(() => makeReady(agent)) },
    ...session.breaks.length ? session.breaks.map((reason) => breakItem(`${onBreak}: ${breakLabel(session, reason)}`, reason)) : [breakItem(onBreak, 'break')],
    isLoggedIn && { label: t.logOut, danger: true, onSelect: () => withErrorToast(() => changeAgent(agent.name, 'LOG_OUT')) },
  ];
}

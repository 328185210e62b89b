import type { VNode } from 'preact';
import { StateBadge, changeAgent, makeReady, startBreak, stateLabel, stateRank } from '../agent/agent-state.tsx';
import { stateLabels } from '../agent/state-messages.ts';
import { serverTime } from '../api/server-clock.ts';
import type { DeskAgent, DeskCall } from '../api/types.ts';
import { breakLabel } from '../dispositions.ts';
import { useApp, type App } from '../shell/app-context.ts';
import type { Column } from '../ui/data-table.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import type { MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { Timer } from '../ui/timer.tsx';
import { useAlertSettings } from './alert-settings.ts';
import { activitySinceMs, agentSeverity } from './alerts.ts';
import { LiveTable, Measured, RowMenu, titleIn, titleOf, type RowFilter } from './live-table.tsx';
import { t } from './messages.ts';
import { ListenButton, monitorMenuItems } from './monitor-actions.tsx';
import { followAgent } from './monitoring.ts';
import { canSupervise } from './permissions.ts';
import type { Severity } from './thresholds.ts';

export function AgentTable({ filter }: { filter: RowFilter }): VNode {
  const [app, settings] = [useApp(), useAlertSettings()];
  const { session, live } = app;
  const severityOf = (agent: DeskAgent): Severity => agentSeverity(agent, live.calls, settings, serverTime());
  const status = (agent: DeskAgent): VNode => agent.monitoring
    ? <span class="badge info">{t.monitors}: {titleIn(live.agents, agent.monitoring.agent)}</span>
    : <StateBadge agent={agent} />;
  const time = (agent: DeskAgent): VNode => (
    <Measured severity={severityOf(agent)}><Timer sinceMs={activitySinceMs(agent, live.calls)} untilMs={agent.state === 'wrap-up' && !severityOf(agent) ? agent.until_ms : 0} /></Measured>
  );
  const columns: Column<DeskAgent>[] = [
    { title: common.agent, value: titleOf },
    { title: common.status, value: stateRank, render: status },
    { title: common.time, value: (agent) => -activitySinceMs(agent, live.calls), render: time, numeric: true },
    { title: common.team, value: (agent) => agent.team },
    { title: t.answered, value: (agent) => agent.answered, numeric: true },
  ];
  const actions = (agent: DeskAgent): VNode => (
    <>
      <ListenButton app={app} call={connectedCall(app, agent)} name={titleOf(agent)} />
      <RowMenu name={titleOf(agent)} items={() => menuItems(app, agent)} />
    </>
  );
  return (
    <LiveTable title={common.agents} emptyText={t.noAgents} filter={filter} rows={() => [...live.agents.values()]} rowKey={(agent) => agent.name}
      searchText={(agent) => `${agent.name} ${agent.title} ${agent.team} ${stateLabel(agent)}`} hasAlert={(agent) => severityOf(agent) > 0}
      columns={columns} initialSort={{ column: 1 }} actions={canSupervise(session) ? actions : undefined} />
  );
}

/** Returns the call in which an agent is talking. A call that is not on hold comes first. */
function connectedCall({ live }: App, agent: DeskAgent): DeskCall | undefined {
  const calls = agent.calls.map((id) => live.calls.get(id)).filter((call) => call?.talks_since_ms);
  return calls.find((call) => !call?.held) ?? calls[0];
}

function menuItems(app: App, agent: DeskAgent): (MenuItem | false)[] {
  const { session } = app;
  const isLoggedIn = agent.state !== 'logged-out';
  const breakItem = (label: string, reason: string): MenuItem => ({ label, onSelect: () => withErrorToast(() => startBreak(agent, reason)) });
  const onBreak = stateLabels['not-ready'];
  return [
    ...monitorMenuItems(app, connectedCall(app, agent)),
    isLoggedIn && agent.name !== session.name && { label: t.follow, onSelect: () => followAgent(app, agent.name, 'MONITOR_MODE_LISTEN') },
    { label: stateLabels.ready, onSelect: () => withErrorToast(() => makeReady(agent)) },
    ...session.breaks.length ? session.breaks.map((reason) => breakItem(`${onBreak}: ${breakLabel(session, reason)}`, reason)) : [breakItem(onBreak, 'break')],
    isLoggedIn && { label: t.logOut, danger: true, onSelect: () => withErrorToast(() => changeAgent(agent.name, 'LOG_OUT')) },
  ];
}

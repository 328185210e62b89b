// The tabs below the Supervisor page's totals. The first has queues and agents together, and the others have one whole table each.
import type { ComponentChildren, VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { can, hasScope, rpc } from '../api/client.ts';
import { hasPlanning } from '../api/cluster-version.ts';
import { ALL_QUEUES, type LiveQuery } from '../api/live-view.ts';
import type { SwitchInfo } from '../api/types.ts';
import { t as conversationTexts } from '../conversations/messages.ts';
import { Deviations } from '../planning/deviations.tsx';
import { t as shiftTexts } from '../planning/shift-messages.ts';
import { useApp } from '../shell/app-context.ts';
import { useView } from '../shell/live-views.ts';
import { routeTo, useRoute } from '../shell/router.ts';
import { formatNumber } from '../ui/format.ts';
import { useQuery, useRefresh, type Query } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { AgentTable } from './agent-table.tsx';
import { useAlerts } from './alerts.ts';
import { BusinessHours, useSchedules } from './business-hours.tsx';
import { CallTable, callQuery } from './call-table.tsx';
import { ConversationTable, hasConversations } from './conversation-table.tsx';
import type { LastHalfHour } from './last-half-hour.ts';
import type { RowFilter } from './live-table.tsx';
import { t as supervisorTexts } from './messages.ts';
import { t } from './overview-messages.ts';
import { QueueTable } from './queue-table.tsx';
import { t as staffingTexts } from './staffing-messages.ts';
import { t as switchTexts } from './switch-messages.ts';
import { Switches } from './switches.tsx';
import { TemporaryChanges, useTemporaryChanges } from './temporary-changes.tsx';
import { VoicemailTable, voicemailQuery } from './voicemail-table.tsx';

/** With more queues than this, the first tab has no room for the calls. */
const QUEUES_WITH_CALLS_MAX = 8;
const DEVIATIONS_REFRESH_MS = 30_000;

interface Tab {
  /** The value of `tab` in the address. */
  id: string;
  title: string;
  badge?: ComponentChildren;
  panel: ComponentChildren;
}

interface TabsProps {
  filter: RowFilter;
  /** Null if the user may not read statistics. */
  recent: LastHalfHour | undefined | null;
}

export function OverviewTabs({ filter, recent, switches }: TabsProps & { switches: Query<SwitchInfo[]> }): VNode {
  const [{ session }, alerts, { query }] = [useApp(), useAlerts(), useRoute()];
  const schedules = useSchedules();
  const deviationCount = useDeviationCount();
  const changeCount = useTemporaryChanges({}).length;
  const [allSchedules, allSwitches] = [schedules.data ?? [], switches.data ?? []];
  const overrideCount = allSchedules.filter((schedule) => schedule.closed_until_ms > 0).length + allSwitches.filter(({ on }) => on).length;

  // The same elements are not rendered again, so the polls of the badges cannot move a row whose menu is open.
  const tables = useMemo(() => ({
    overview: <QueuesAndAgents filter={filter} recent={recent} />,
    queues: <QueueTable filter={filter} recent={recent} />,
    agents: <AgentTable filter={filter} />,
    calls: <CallTable filter={filter} />,
    voicemail: <VoicemailTable filter={filter} />,
  }), [filter, recent]);
  const overview: Tab = { id: '', title: t.overview, panel: tables.overview };
  const offered: (Tab | false)[] = [
    overview,
    { id: 'queues', title: common.queues, panel: tables.queues },
    { id: 'agents', title: common.agents, panel: tables.agents },
    { id: 'calls', title: supervisorTexts.calls, badge: <LiveCount viewId="call-count" query={callQuery(filter, alerts)} />, panel: tables.calls },
    hasConversations(session) && { id: 'conversations', title: conversationTexts.conversations, panel: <ConversationTable /> },
    hasScope(session, 'voicemail:read')
      && { id: 'voicemail', title: supervisorTexts.voicemail, badge: <LiveCount viewId="voicemail-count" query={voicemailQuery(filter)} />, panel: tables.voicemail },
    deviationCount !== undefined && { id: 'adherence', title: shiftTexts.outOfAdherence, badge: <Count count={deviationCount} isWarning />, panel: <Deviations search={filter.search} /> },
    changeCount > 0 && { id: 'changes', title: staffingTexts.temporaryChanges, badge: <Count count={changeCount} />, panel: <TemporaryChanges /> },
    allSchedules.length + allSwitches.length > 0 && {
      id: 'hours',
      title: !allSwitches.length ? supervisorTexts.businessHours : allSchedules.length ? switchTexts.hoursAndSwitches : switchTexts.switches,
      badge: <Count count={overrideCount} isWarning />,
      panel: <><Switches switches={switches} />{allSchedules.length > 0 && <BusinessHours schedules={schedules} />}</>,
    },
  ];
  const tabs = offered.filter((tab) => tab !== false);
  const current = tabs.find(({ id }) => id === query.get('tab')) ?? overview;
  return (
    <>
      <nav class="tabs" aria-label={t.tabs}>
        {tabs.map((tab) => (
          <a key={tab.id} href={routeTo(['supervisor'], { ...Object.fromEntries(query), tab: tab.id })} aria-current={tab === current ? 'page' : undefined}>{tab.title} {tab.badge}</a>
        ))}
      </nav>
      <div key={current.id} class="supervisor-panel">{current.panel}</div>
    </>
  );
}

function QueuesAndAgents({ filter, recent }: TabsProps): VNode {
  return (
    <div class="supervisor-together">
      <div>
        <QueueTable filter={filter} recent={recent} isCompact />
        <WithFewQueues><CallTable filter={filter} isCompact /></WithFewQueues>
      </div>
      <AgentTable filter={filter} isCompact />
    </div>
  );
}

function WithFewQueues({ children }: { children: VNode }): VNode | null {
  const { page } = useView(useApp().live, 'queues', ALL_QUEUES);
  return page && page.total <= QUEUES_WITH_CALLS_MAX ? children : null;
}

/** Counts the rows of a live table without loading any. */
function LiveCount({ viewId, query }: { viewId: string, query: LiveQuery }): VNode {
  return <Count count={useView(useApp().live, viewId, query).page?.total} />;
}

function Count({ count, isWarning }: { count: number | undefined, isWarning?: boolean }): VNode | null {
  return count ? <span class={isWarning ? 'badge warning' : 'badge'}>{isWarning && <Icon name="warning" />}{formatNumber(count)}</span> : null;
}

/** Returns undefined without a history database, and while nobody is scheduled or deviates. */
function useDeviationCount(): number | undefined {
  const { session } = useApp();
  const isAllowed = hasPlanning(session) && can(session, 'Shifts/ListAdherenceDeviations');
  const query = useQuery(async () => isAllowed ? rpc('Shifts/ListAdherenceDeviations') : undefined, [isAllowed]);
  const { total = 0, scheduled_agents: scheduled = 0 } = query.data ?? {};
  const isActive = scheduled + total > 0;
  useRefresh(query, isActive ? DEVIATIONS_REFRESH_MS : 2 * DEVIATIONS_REFRESH_MS);
  return isActive ? total : undefined;
}

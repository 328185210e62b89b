import type { VNode } from 'preact';
import { stateLabels } from '../agent/state-messages.ts';
import { rpc } from '../api/client.ts';
import { ALL_QUEUES } from '../api/live-view.ts';
import { serverTime } from '../api/server-clock.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import type { DeskQueue } from '../api/types.ts';
import { ChannelIcon, isText } from '../conversations/channels.tsx';
import { locale } from '../i18n.ts';
import { METRICS, liveServiceLevel } from '../reports/metrics.ts';
import { useApp } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { formatNumber, formatPercent, formatTimestamp } from '../ui/format.ts';
import { AgainstGoal, goalStatus, type GoalStatus } from '../ui/goal.tsx';
import { common } from '../ui/messages.ts';
import { Timer } from '../ui/timer.tsx';
import { addAgents, staffOtherQueue } from './add-agents-dialog.tsx';
import { useAlerts, type Alerts } from './alerts.ts';
import { canStaff, useStaffingRights } from './assignments.ts';
import { askClosedUntil } from './business-hours.tsx';
import type { LastHalfHour } from './last-half-hour.ts';
import { QueueLink } from './links.tsx';
import { CardHeading, Measured, RowMenu, pageSizeOf, titleOf, useLiveCard, type RowFilter } from './live-table.tsx';
import { t } from './messages.ts';
import { t as overviewTexts } from './overview-messages.ts';
import { canControl, canSupervise } from './permissions.ts';
import { goalOf, visitsOfToday } from './queue-totals.ts';
import { t as staffingTexts } from './staffing-messages.ts';

interface QueueTableProps {
  filter: RowFilter;
  /** Null if the user may not read statistics. */
  recent: LastHalfHour | undefined | null;
  /** Shows only the figures that call for action, for a table that shares the page's width. */
  isCompact?: boolean;
}

const GOAL_URGENCY: Record<GoalStatus, number> = { met: 0, below: 1, 'far-below': 2 };

const collator = new Intl.Collator(locale, { numeric: true });

/** The totals and the alerts need all queues anyway, so this table is searched and sorted in the browser. */
export function QueueTable({ filter, recent, isCompact }: QueueTableProps): VNode {
  const [{ session, live }, alerts] = [useApp(), useAlerts()];
  const card = useLiveCard();
  const { page } = useOpenView(live, 'queues', ALL_QUEUES);
  const [figures, { isOnlyLentTo, isBorrowed, mayAddTo }] = [useQueueFigures(), useStaffingRights()];
  const count = (title: string, value: (queue: DeskQueue) => number): Column<DeskQueue> => ({ title, value, render: (queue) => formatNumber(value(queue)), numeric: true });
  const hasText = page?.queues.some(({ channel }) => isText(channel));
  const name = (queue: DeskQueue): VNode => (
    <span class="supervisor-with-channel">
      <QueueLink name={queue.name} title={titleOf(queue)} />
      {hasText && <ChannelIcon channel={queue.channel} />}
      {isCompact && !queue.open && <span class={queue.closed_until_ms ? 'badge warning' : 'badge'} title={openLabel(queue)}>{t.closed}</span>}
    </span>
  );
  const columns: (Column<DeskQueue> | false)[] = [
    { title: common.queue, value: titleOf, render: name },
    { ...count(t.waiting, (queue) => queue.waiting), render: figures.waiting },
    !isCompact && count(t.ringing, (queue) => queue.offered),
    { ...count(t.longestWait, (queue) => -queue.longest_since_ms || -Number.MAX_SAFE_INTEGER), render: figures.longestWait },
    !isCompact && count(stateLabels.talking, (queue) => queue.talking),
    { ...count(t.ready, (queue) => queue.agents_ready), render: figures.ready },
    !isCompact && count(t.offered, (queue) => visitsOfToday(queue).offered),
    !isCompact && count(t.abandoned, (queue) => visitsOfToday(queue).abandoned),
    recent !== null && {
      ...count(overviewTexts.recentLevel, (queue) => recentLevel(queue, recent) ?? NaN),
      description: overviewTexts.recentLevelHelp,
      render: (queue) => <AgainstGoal ratio={recentLevel(queue, recent)} goal={goalOf(queue)} />,
    },
    { ...count(overviewTexts.todayLevel, (queue) => liveServiceLevel(queue, serverTime()) ?? NaN), description: overviewTexts.todayLevelHelp, render: figures.serviceLevel },
    { ...count(overviewTexts.goal, goalOf), description: overviewTexts.goalHelp, render: (queue) => <span class="muted">{formatPercent(goalOf(queue))}</span> },
    !isCompact && { title: common.status, value: openLabel, render: (queue) => <span class="supervisor-open">{openLabel(queue)}</span> },
  ];

  const actions = (queue: DeskQueue): VNode => (
    <>
      {mayAddTo(queue.name) && <Button icon="plus" variant="plain" label={`${staffingTexts.addAgents}: ${titleOf(queue)}`} onClick={() => addAgents(live, queue.name)} />}
      {canControl(session) && !isOnlyLentTo(queue.name) && isBorrowed(queue.name) === false && <QueueMenu queue={queue} />}
    </>
  );

  const searched: Column<DeskQueue> = { title: '', value: (queue) => `${queue.name} ${queue.title} ${openLabel(queue)}` };
  const found = searchRows(page?.queues ?? [], [searched], filter.search).filter((queue) => !filter.onlyAlerts || alerts.queueSeverity(queue) > 0);
  return (
    <section ref={card} class="card supervisor-queues" aria-label={common.queues}>
      <CardHeading title={`${common.queues}: ${formatNumber(found.length)}`}>
        {page && canStaff(session) && session.supervised_teams.length > 0 && page.total < Object.keys(allQueueTitles(session)).length && (
          <Button icon="plus" onClick={() => staffOtherQueue(live, page.queues.map(({ name }) => name))}>{staffingTexts.staffOtherQueue}</Button>
        )}
      </CardHeading>
      <DataTable label={common.queues} rows={mostUrgentFirst(found, alerts, recent)} rowKey={(queue) => queue.name} columns={columns.filter((column) => column !== false)} pageSize={pageSizeOf(isCompact)}
        actions={canSupervise(session) ? actions : undefined} emptyText={!page ? common.loading : page.total ? common.noMatches : t.noQueues} />
    </section>
  );
}

function recentLevel({ name }: DeskQueue, recent: QueueTableProps['recent']): number | undefined {
  const counts = recent?.byQueue.get(name);
  return counts && METRICS.service_level.value(counts);
}

/** Puts trouble on the first page of even hundreds of queues, and queues without calls on the last. */
function mostUrgentFirst(queues: readonly DeskQueue[], alerts: Alerts, recent: QueueTableProps['recent']): DeskQueue[] {
  const missed = (queue: DeskQueue, level = 1): number => GOAL_URGENCY[goalStatus(level, goalOf(queue))];
  const urgencyOf = (queue: DeskQueue): number[] => [
    alerts.queueSeverity(queue), queue.waiting, Math.sign(queue.closed_until_ms),
    missed(queue, recentLevel(queue, recent)), missed(queue, liveServiceLevel(queue, serverTime())), Math.sign(queue.came),
  ];
  const ranked = queues.map((queue) => ({ queue, urgency: urgencyOf(queue) }));
  ranked.sort((one, other) => (
    other.urgency.map((value, index) => value - (one.urgency[index] ?? 0)).find(Boolean) ?? collator.compare(titleOf(one.queue), titleOf(other.queue))));
  return ranked.map(({ queue }) => queue);
}

/** Returns the functions that render the figures of a queue which have alert thresholds. */
export function useQueueFigures(): Record<'waiting' | 'longestWait' | 'ready' | 'serviceLevel', (queue: DeskQueue) => VNode> {
  const alerts = useAlerts();
  return {
    waiting: (queue) => <Measured severity={alerts.queueSeverity(queue, 'waiting')}>{formatNumber(queue.waiting)}</Measured>,
    longestWait: (queue) => <Measured severity={alerts.queueSeverity(queue, 'longest')}>{queue.longest_since_ms ? <Timer sinceMs={queue.longest_since_ms} /> : '–'}</Measured>,
    // Callers wait in vain if nobody is logged in, whatever the thresholds are.
    ready: (queue) => (
      <Measured severity={alerts.queueSeverity(queue, 'ready') || (queue.waiting && !queue.agents_logged_in && !isText(queue.channel) ? 1 : 0)}>
        {formatNumber(queue.agents_ready)} / {formatNumber(queue.agents_logged_in)}
      </Measured>
    ),
    serviceLevel: (queue) => <Measured severity={alerts.queueSeverity(queue, 'level')}><AgainstGoal ratio={liveServiceLevel(queue, serverTime())} goal={goalOf(queue)} /></Measured>,
  };
}

export function openLabel(queue: DeskQueue): string {
  return queue.closed_until_ms ? `${t.closed} ${t.untilTime} ${formatTimestamp(queue.closed_until_ms)}` : queue.open ? t.open : t.closed;
}

export function QueueMenu({ queue }: { queue: DeskQueue }): VNode {
  async function closeUntil(untilMs: number | undefined): Promise<void> {
    if (untilMs !== undefined) await withErrorToast(() => rpc('Admin/SwitchQueue', { name: queue.name, until_ms: untilMs }));
  }
  return (
    <RowMenu name={titleOf(queue)} items={() => [
      queue.closed_until_ms > 0 && { label: t.reopen, onSelect: () => closeUntil(0) },
      { label: t.closeTemporarily, onSelect: async () => closeUntil(await askClosedUntil(titleOf(queue))) },
    ]} />
  );
}

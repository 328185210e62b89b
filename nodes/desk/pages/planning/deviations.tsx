// The agents who are out of adherence now, for the Supervisor page.
import type { VNode } from 'preact';
import { reasonLabels, stateLabels } from '../agent/state-messages.ts';
import { rpc } from '../api/client.ts';
import type { AdherenceDeviation } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { routeTo } from '../shell/router.ts';
import { AgentLink } from '../supervisor/links.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { activityLabel, deviationLabels, t } from './shift-messages.ts';

const POLL_INTERVAL_MS = 5000;
/** The interval while nobody is scheduled. It equals the grace period, so a late start of the first shift is still shown in time. */
const IDLE_POLL_INTERVAL_MS = 60_000;
const PAGE_SIZE = 25;

/** Shows nothing without a history database, or while nobody is scheduled or deviates. */
export function Deviations({ search }: { search: string }): VNode | null {
  const names = useNames();
  const query = useQuery(() => rpc('Shifts/ListAdherenceDeviations'), []);
  const { deviations = [], total = 0, scheduled_agents: scheduled = 0 } = query.data ?? {};
  const isActive = scheduled + total > 0;
  useRefresh(query, isActive ? POLL_INTERVAL_MS : IDLE_POLL_INTERVAL_MS);
  if (!isActive) return null;
  if (query.error) return <section class="card" aria-label={t.outOfAdherence}><h2>{t.outOfAdherence}</h2><p class="muted">{errorMessage(query.error)}</p></section>;

  const columns: Column<AdherenceDeviation>[] = [
    { title: common.agent, value: (row) => names.agent(row.agent), render: (row) => <AgentLink name={row.agent} title={names.agent(row.agent)} /> },
    { title: t.deviation, value: (row) => labelOf(deviationLabels, row.kind), render: (row) => <span class="badge warning">{labelOf(deviationLabels, row.kind)}</span> },
    { title: t.scheduled, value: (row) => activityLabel(row.activity) || '–' },
    { title: common.status, value: ({ state, reason }) => labelOf(stateLabels, state) + (reason && reason !== 'break' ? `: ${labelOf(reasonLabels, reason)}` : '') },
    { title: common.elapsed, numeric: true, value: (row) => -row.since_ms, render: (row) => <Timer sinceMs={row.since_ms} /> },
  ];
  return (
    <section class="card" aria-label={t.outOfAdherence}>
      <div class="supervisor-heading">
        <h2>{t.outOfAdherence}: {formatNumber(total)}</h2>
        <span class="muted planning-end">{t.scheduledNow}: {formatNumber(scheduled)}</span>
        <a href={routeTo(['planning', 'adherence'])}>{t.adherenceReport}</a>
      </div>
      {total > 0 && (
        <DataTable label={t.outOfAdherence} columns={columns} rows={searchRows(deviations, columns, search)} rowKey={(row) => row.agent} pageSize={PAGE_SIZE} emptyText={common.noMatches} />
      )}
      {total > deviations.length && <p class="muted">{t.onlyLongest(formatNumber(deviations.length))}</p>}
    </section>
  );
}

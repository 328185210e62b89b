// The totals of all queues. Hundreds of queues take long to forecast, so a changed period loads only on request.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { hasImportMappings } from '../api/cluster-version.ts';
import type { ForecastList, ForecastSummary } from '../api/types.ts';
import { channelOf, t as channels } from '../contacts/channel-choice.ts';
import { channelLabels } from '../conversations/channels.tsx';
import type { ReportColumn } from '../reports/columns.ts';
import { t as reports } from '../reports/messages.ts';
import { ReportTable } from '../reports/report-table.tsx';
import { useApp } from '../shell/app-context.ts';
import { isTeamSupervisor } from '../supervisor/permissions.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { TextField } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { ERROR_COLUMNS, TOTAL_COLUMNS, sumTotals } from './columns.ts';
import { IntervalField, PeriodFields, slowRequest, useFilters, type Filters } from './filters.tsx';
import { showImport } from './import-dialog.tsx';
import { t, tabTitles } from './messages.ts';
import { withinHorizon } from './period.ts';
import { PublishButton } from './publication.tsx';
import { t as shifts } from './shift-messages.ts';

export function QueuesTab(): VNode {
  const [app, filters] = [useApp(), useFilters()];
  const [search, setSearch] = useState('');
  const [imports, setImports] = useState(0);
  const mayImport = can(app.session, 'Forecasts/ImportForecastHistory') && hasImportMappings(app.session) && !isTeamSupervisor(app.session);
  const period = withinHorizon(filters.period, filters.today);
  const wanted = JSON.stringify([period, filters.interval]);
  const [requested, setRequested] = useState(wanted);
  return (
    <>
      <section class="card" aria-label={reports.filters}>
        <div class="filters">
          <div class="planning-queue"><TextField label={common.search} type="search" value={search} onChange={setSearch} /></div>
          <PeriodFields filters={filters} />
          <IntervalField filters={filters} />
          <Button variant="primary" aria-disabled={requested === wanted} onClick={() => setRequested(wanted)}>{t.recalculate}</Button>
          <div class="buttons planning-end">
            <PublishButton filters={filters} />
            {mayImport && <Button icon="upload" onClick={async () => await showImport(app, 'history') && setImports(imports + 1)}>{t.importHistory}</Button>}
          </div>
        </div>
        <p class="muted">{t.allQueuesHelp}</p>
      </section>
      {period.days < filters.period.days && <p class="info-box" role="status">{t.horizon}</p>}
      {period.days > 0 && requested === wanted && <QueueTable key={imports} filters={{ ...filters, period }} search={search.trim().toLowerCase()} />}
    </>
  );
}

function QueueTable({ filters: { period: { date, days }, interval, forecastHref }, search }: { filters: Filters, search: string }): VNode {
  const names = useNames();
  const query = useQuery(() => rpc('Forecasts/ListForecasts', { date, days, interval }, slowRequest()), [date, days, interval]);
  const link = ({ queue, problem }: ForecastSummary): VNode => (
    <><a href={forecastHref({ queue })}>{names.queue(queue)}</a> {problem && <span class="badge" title={problem}>{t.noForecast}</span>}</>
  );
  const columns: ReportColumn<ForecastSummary>[] = [
    { title: common.queue, value: (row) => (row.queue ? names.queue(row.queue) : shifts.total), render: (row) => (row.queue ? link(row) : shifts.total) },
    { title: channels.channel, value: (row) => (row.queue ? channelLabels[channelOf(row.channel)] : '') },
    ...TOTAL_COLUMNS,
    ...ERROR_COLUMNS,
    { title: t.plannedWith, format: 'count', value: (row) => row.planned_with_count || undefined },
  ];
  return (
    <QueryResult<ForecastList> query={query}>
      {({ forecasts }) => {
        const rows = forecasts.filter(({ queue }) => `${queue} ${names.queue(queue)}`.toLowerCase().includes(search));
        return (
          <ReportTable<ForecastSummary> title={tabTitles.queues} fileName={`forecasts-${date}`} columns={columns} rowKey={(row) => row.queue} total={totalOf(rows)}
            rows={rows.toSorted((one, other) => (other.hours_understaffed ?? -1) - (one.hours_understaffed ?? -1))} />
        );
      }}
    </QueryResult>
  );
}

function totalOf(rows: readonly ForecastSummary[]): ForecastSummary {
  return { queue: '', channel: '', problem: '', planned_with: [], planned_with_count: 0, interval_calls: [], ...sumTotals(rows) };
}

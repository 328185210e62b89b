// The performance report: chosen figures of queues, agents, teams, numbers or regions, as key figures, charts and a table.
import type { VNode } from 'preact';
import { useResultSearch } from '../contacts/result-search.ts';
import { useApp } from '../shell/app-context.ts';
import { useRoute } from '../shell/router.ts';
import { QueryResult } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';
import type { NumberColumn } from './columns.ts';
import { contactsHref, figureOf, linkFigures, type SearchPeriod } from './contact-links.ts';
import { ReportFrame, useFilters, type Filters } from './filters.tsx';
import { useGoals, type GoalOf } from './goals.ts';
import { Headlines } from './headlines.tsx';
import { HeatMap } from './heat-map.tsx';
import { comparisonTitles, t } from './messages.ts';
import { metricDefinitions, metricTitles } from './metric-labels.ts';
import { METRICS, type Metric, type MetricName } from './metrics.ts';
import { PerformanceCharts } from './performance-charts.tsx';
import { PerformanceFields } from './performance-fields.tsx';
import { chartInterval, defaultInterval } from './performance-intervals.ts';
import { performance } from './performance-messages.ts';
import { PerformanceTable } from './performance-table.tsx';
import { comparedDaysAgo, formatRange, shiftRange } from './period.ts';
import { loadReport, type Report, type Row, type RowQuery } from './report-data.ts';
import { HISTORY_SUBJECTS, columnsOf, hasColumn, isPreset, readSettings, type ReportSettings } from './report-settings.ts';

/** The columns that become key figures before any other. */
const KEY_FIGURES: readonly MetricName[] = ['service_level', 'asa', 'first_reply', 'aht', 'abandonment', 'occupancy', 'fcr', 'first_response', 'repeat_rate', 'csat'];
const KEY_FIGURES_MAX = 6;

export function Performance(): VNode {
  const { path: [, tab], query } = useRoute();
  const preset = isPreset(tab) ? tab : 'performance';
  const filters = useFilters(preset);
  const settings = readSettings(preset, query, filters.channel);
  const Results = preset === 'heat-map' ? HeatMap : Figures;
  return <ReportFrame filters={filters} fields={<PerformanceFields filters={filters} settings={settings} />}><Results filters={filters} settings={settings} /></ReportFrame>;
}

function Figures({ filters, settings }: { filters: Filters, settings: ReportSettings }): VNode {
  const { subject, names, channel, by, compare } = settings;
  const period = { first: filters.period.first, last: filters.period.last };
  const interval = settings.interval === 'auto' ? defaultInterval(period) : settings.interval === 'period' ? undefined : settings.interval;
  const columns = columnsOf(settings);
  const offsetDays = comparedDaysAgo(filters.period, compare);
  const earlierPeriod = shiftRange(period, -(offsetDays || comparedDaysAgo(filters.period, 'previous')));
  const tableQuery: RowQuery = { period, subject, names, channel, by, interval, columns, isLive: settings.preset === 'statistics' };

  const step = chartInterval(period, interval);
  const chartQuery: RowQuery = { ...tableQuery, by: 'none', interval: step };
  const previousQuery: RowQuery = { ...chartQuery, interval: undefined, period: earlierPeriod };
  // Without groups, the table usually has the rows of the charts.
  const isSeparate = by !== 'none' || interval !== step;
  const byTime = useQuery(() => loadReport(chartQuery, offsetDays), [JSON.stringify(chartQuery), offsetDays]);
  const table = useQuery(async () => (isSeparate ? loadReport(tableQuery, offsetDays) : null), [JSON.stringify(tableQuery), offsetDays]);
  const previous = useQuery(async () => (offsetDays ? undefined : (await loadReport(previousQuery)).total), [JSON.stringify(previousQuery), offsetDays]).data;

  const columnsFor = useColumns(settings, useGoals(tableQuery), offsetDays > 0);
  const keyNames = keyFiguresOf(columns);
  const keyFigures = columnsFor(keyNames, 'none');
  const column = (name: MetricName): NumberColumn<Row> | undefined => (hasColumn(settings, name) ? columnsFor([name], 'none')[0] : undefined);
  const charts = byTime.data?.rows.length ? <PerformanceCharts filters={filters} step={step} report={byTime.data} keyNames={keyNames} column={column} /> : null;
  const details = (report: Report | null | undefined): VNode | null | undefined => report && (
    <>
      {!report.isComplete && <p class="warning-box" role="status">{t.incomplete}</p>}
      <PerformanceTable filters={filters} settings={settings} interval={interval} report={report} figures={columnsFor(columns, by)} />
    </>
  );
  return (
    <>
      <QueryResult query={byTime}>
        {({ total, lacksHistory }) => {
          const earlier = previous ?? { ...total, current: total.earlier };
          return (
            <>
              {lacksHistory && <p class="info-box" role="status">{performance.lacksHistory}</p>}
              <Headlines columns={keyFigures} total={total} previous={keyFigures.some(({ value }) => value(earlier)) ? earlier : undefined}
                previousTitle={offsetDays ? comparisonTitles[compare] : undefined} previousHint={formatRange(earlierPeriod)} />
            </>
          );
        }}
      </QueryResult>
      {/* The charts add up all groups, so a grouped table matters more. It can also succeed where the charts have too many rows. */}
      {by === 'none' && charts}
      {!isSeparate ? details(byTime.data) : (byTime.data || table.data || table.error?.code !== byTime.error?.code) && <QueryResult query={table}>{details}</QueryResult>}
      {by !== 'none' && charts}
    </>
  );
}

/** Returns the rates and averages among some columns, and then as many of the others as fit. A total has no moved calls. */
function keyFiguresOf(columns: MetricName[]): MetricName[] {
  const rates = KEY_FIGURES.filter((name) => columns.includes(name));
  const others = columns.filter((name) => !rates.includes(name) && name !== 'goal' && name !== 'moved');
  return [...others.slice(0, Math.max(0, KEY_FIGURES_MAX - rates.length)), ...rates.slice(0, KEY_FIGURES_MAX + 1)];
}

/** Returns a function that builds columns for rows with some grouping, with their goals and the links to their calls. */
function useColumns({ subject, names, channel }: ReportSettings, goalOf: GoalOf, isCompared: boolean): (columns: MetricName[], by: ReportSettings['by']) => NumberColumn<Row>[] {
  const { session } = useApp();
  const canSearch = useResultSearch() && HISTORY_SUBJECTS.includes(subject);
  return (columns, by) => {
    const goal = (row: Row): number | undefined => goalOf(by === 'name' ? row.name : '');
    // Contacts knows the figures of all queues, and those of one queue, agent or team.
    const searchOf = (row: Row): [SearchPeriod, Record<string, string | undefined>] | undefined => {
      const owners = by === 'name' && row.name ? [row.name] : names;
      if (!canSearch || owners.length > 1 || (!owners.length && subject !== 'queue')) return undefined;
      return [row, { [subject]: owners[0], channel: by === 'channel' && row.name ? row.name.replace('voice', '') : channel }];
    };
    const inboundHref = (row: Row): string | undefined => (by === 'none' && !names.length && !channel ? contactsHref(row, { direction: 'inbound' }) : undefined);
    return linkFigures(columns.map((name): NumberColumn<Row> => {
      const { format, value }: Metric = METRICS[name];
      return {
        title: metricTitles[name],
        definition: metricDefinitions[name],
        format: format === 'time' && (name === 'signed_in' || name.startsWith('state_')) ? 'hours' : format,
        value: (row) => value(name === 'goal' ? { ...row.current, goal: goal(row) } : row.current, subject),
        comparison: isCompared && name !== 'goal' ? (row) => value(row.earlier, subject) : undefined,
        goal: name === 'service_level' ? goal : undefined,
        href: name === 'calls' ? inboundHref : undefined,
        figure: figureOf(name, subject, session),
      };
    }), searchOf);
  };
}

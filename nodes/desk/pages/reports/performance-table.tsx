// The table of the performance report, and its exported file.
import type { VNode } from 'preact';
import { channelOf, t as channels } from '../contacts/channel-choice.ts';
import { channelLabels } from '../conversations/channels.tsx';
import { dateOf } from '../ui/days.ts';
import type { Sheet } from '../ui/export.ts';
import { formatNumber } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { toSheet, type NumberColumn, type TextColumn } from './columns.ts';
import type { Filters } from './filters.tsx';
import { comparisonTitles, groupTitles, t } from './messages.ts';
import { metricTitles, subjectTitles, totalTitle } from './metric-labels.ts';
import { OUTCOMES, visitsOf, type Figures, type MetricName } from './metrics.ts';
import { useTitleOf } from './names.ts';
import { INTERVALS, intervalKey, intervalLabel, type Interval } from './performance-intervals.ts';
import { performance, rowTitles } from './performance-messages.ts';
import { comparedDaysAgo, formatRange, periodFileName, shiftRange } from './period.ts';
import type { Report, Row } from './report-data.ts';
import { columnsOf, writeSettings, type ReportSettings } from './report-settings.ts';
import { ReportTable } from './report-table.tsx';

const VISIBLE_ROWS = 100;
/** The charts follow a grouped table, which is therefore shorter. */
const VISIBLE_GROUPED_ROWS = 25;

interface TableProps {
  filters: Filters;
  settings: ReportSettings;
  interval: Interval | undefined;
  report: Report;
  /** One for each of the settings' columns. */
  figures: NumberColumn<Row>[];
}

export function PerformanceTable({ filters, settings, interval, report: { rows: loaded, total, hasMore }, figures }: TableProps): VNode {
  const { period, zone } = filters;
  const { preset, subject, channel, by, compare } = settings;
  const names = useNames();
  const subjectTitle = useTitleOf();
  const titleOf = (name: string): string => (by === 'channel' ? channelLabels[channelOf(name)] : name ? subjectTitle(subject, name) : totalTitle);
  const hrefWith = (changes: Partial<ReportSettings>, more = {}): string => filters.hrefWith({ ...writeSettings({ ...settings, ...changes }), ...more });

  const timeColumn = (step: Interval): TextColumn<Row> => ({
    title: `${groupTitles[step]} (${zone})`,
    value: (row) => (row === total ? totalTitle : intervalKey(row.from_ms, step)),
    render: (row) => {
      if (row === total) return totalTitle;
      // A day, week or month opens with shorter intervals.
      const days = { period: undefined, from: dateOf(row.from_ms, zone), to: dateOf(Math.max(row.from_ms, Math.min(row.until_ms - 1, Date.now())), zone) };
      const label = intervalLabel(row, step, period);
      return INTERVALS[step].days < 1 ? label : <a href={hrefWith({ interval: 'auto' }, days)}>{label}</a>;
    },
  });
  // A name opens its own figures over time.
  const nameHref = ({ name }: Row): string => (
    hrefWith({ ...by === 'name' ? { names: [name] } : { channel: name.replace('voice', '') as typeof channel }, by: 'none', interval: interval ?? 'auto' }));
  const nameOf = (row: Row): string => (row === total && interval ? '' : row === total ? totalTitle : titleOf(row.name));
  const nameColumn: TextColumn<Row> = {
    title: by === 'channel' ? channels.channel : (preset === 'statistics' ? subjectTitles : rowTitles)[subject],
    value: nameOf,
    render: (row) => (row.name ? <a href={nameHref(row)}>{nameOf(row)}</a> : nameOf(row)),
  };
  const labels = [...interval ? [timeColumn(interval)] : [], ...by !== 'none' || !interval ? [nameColumn] : []];

  const columns = columnsOf(settings);
  const hasData = (row: Row): boolean => figures.some(({ value, comparison }, index) => columns[index] !== 'goal' && (value(row) || comparison?.(row)));
  const rows = loaded.filter((row) => (by === 'name' && !interval) || hasData(row));
  rows.sort((left, right) => left.from_ms - right.from_ms || titleOf(left.name).localeCompare(titleOf(right.name), undefined, { numeric: true }));
  const sheet = (): Promise<Sheet> => names.complete(() => fileOf(settings, labels, figures, rows.length > 1 ? [...rows, total] : rows));

  return (
    <ReportTable key={`${subject} ${by} ${interval} ${columns.join()}`} title={performance.details} fileName={[preset === 'statistics' ? subject : preset, channel, periodFileName(period)].filter(Boolean).join('-')}
      columns={[...labels, ...figures]} rows={rows} total={total} rowKey={(row) => `${row.from_ms} ${row.name}`} pageSize={by === 'none' ? VISIBLE_ROWS : VISIBLE_GROUPED_ROWS} sheet={sheet}>
      {hasMore && <p class="warning-box" role="status">{performance.firstRows(formatNumber(rows.length))}</p>}
      {columns.includes('offered') && <OutcomeNote columns={columns} total={total.current} hrefWith={(chosenColumns) => hrefWith({ chosenColumns })} />}
      {compare !== 'none' && <p class="field-help">{t.secondValue} {comparisonTitles[compare]} ({formatRange(shiftRange(period, -comparedDaysAgo(period, compare)))})</p>}
      {rows.length > 0 && <p class="field-help">{channel ? performance.channelNote : performance.note}</p>}
    </ReportTable>
  );
}

/** Explains why the columns do not add up to the offered calls. */
function OutcomeNote({ columns, total, hrefWith }: { columns: MetricName[], total: Figures, hrefWith: (columns: MetricName[]) => string }): VNode | null {
  const visits = visitsOf(total);
  const others = OUTCOMES.filter((name) => name !== 'answered' && name !== 'abandoned');
  const known = others.reduce((sum, name) => sum + visits[name], 0);
  if (others.some((name) => visits[name] && !columns.includes(name))) {
    const outcomes = OUTCOMES.filter((name) => name !== 'waiting' || visits.waiting);
    return <p>{performance.otherOutcomes(formatNumber(known))} <a href={hrefWith(['offered', ...outcomes, 'closed'])}>{performance.showOutcomes}</a></p>;
  }
  // Counters from before cluster version 16 have only answers and abandons.
  const unknown = visits.offered - visits.answered - visits.abandoned - known;
  return unknown > 0 && others.some((name) => columns.includes(name)) ? <p>{performance.unknownOutcomes(formatNumber(unknown))}</p> : null;
}

/** Builds the exported table. The file of the preset Resolution begins with the inbound and the answered calls, which are the same for agents. */
function fileOf(settings: ReportSettings, labels: TextColumn<Row>[], figures: NumberColumn<Row>[], rows: Row[]): Sheet {
  const at = columnsOf(settings).findIndex((name) => name.endsWith('answered'));
  const [first, answered] = [figures[0], figures[at]];
  if (settings.preset !== 'overview' || settings.chosenColumns.length || !first || !answered) return toSheet([...labels, ...figures], rows);
  return toSheet([...labels, { ...first, title: metricTitles.calls }, { ...answered, title: metricTitles.answered }, ...figures.slice(at + 1)], rows);
}

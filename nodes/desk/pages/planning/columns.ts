// The figures of forecasts, for tiles, tables and exported files.
import type { Forecast, ForecastInterval, ForecastSummary } from '../api/types.ts';
import type { NumberColumn, ReportColumn } from '../reports/columns.ts';
import { t as reports } from '../reports/messages.ts';
import { metricTitles } from '../reports/metric-labels.ts';
import { agentsNeeded, sumKnown } from './intervals.ts';
import { definitions, t } from './messages.ts';
import { t as publication } from './publication.tsx';

type Totals = Omit<ForecastSummary, 'queue' | 'channel' | 'problem' | 'planned_with' | 'planned_with_count' | 'interval_calls'>;

export const CALLS_COLUMN: NumberColumn<Totals> = { title: t.forecastCalls, format: 'count', value: ({ calls }) => calls && Math.round(calls), definition: definitions.calls };

export const HOUR_COLUMNS: NumberColumn<Totals>[] = [
  { title: t.hoursNeeded, format: 'decimal', value: (row) => row.hours_needed, definition: definitions.needed },
  { title: t.hoursPlanned, format: 'decimal', value: (row) => row.hours_planned, definition: definitions.planned },
  { title: t.hoursUnderstaffed, format: 'decimal', value: (row) => row.hours_understaffed, definition: definitions.understaffed },
];

export const TOTAL_COLUMNS = [CALLS_COLUMN, ...HOUR_COLUMNS];

export const ERROR_COLUMNS: NumberColumn<Totals>[] = [
  { title: t.forecastError, format: 'ratio', value: (row) => row.error, definition: definitions.error },
  { title: t.lastWeekError, format: 'ratio', value: (row) => row.last_week_error, definition: definitions.lastWeekError },
];

export const INTERVAL_COLUMNS: ReportColumn<ForecastInterval>[] = [
  { title: reports.start, value: (row) => row.start },
  { title: t.forecastCalls, format: 'decimal', value: (row) => row.calls },
  { title: t.rangeLow, format: 'decimal', value: (row) => row.calls_low },
  { title: t.rangeHigh, format: 'decimal', value: (row) => row.calls_high },
  { title: t.actualCalls, format: 'decimal', value: (row) => row.actual_calls },
  { title: metricTitles.aht, format: 'time', value: (row) => row.aht_seconds * 1000 },
  { title: t.agentsNeeded, format: 'decimal', value: agentsNeeded },
  { title: t.agentsPlanned, format: 'decimal', value: (row) => row.agents_planned },
  { title: metricTitles.service_level, format: 'ratio', value: (row) => row.service_level },
  { title: publication.published, format: 'decimal', value: (row) => row.published_calls },
];

/** The service level that the planned agents are expected to reach, over all calls of the planned days. */
export function serviceLevelColumn({ intervals, assumptions }: Forecast): NumberColumn<Totals> {
  const known = intervals.filter((it) => it.service_level !== undefined);
  const [calls = 0, inTime = 0] = [known.map((it) => it.calls), known.map((it) => it.calls * (it.service_level ?? 0))].map(sumKnown);
  const goal = assumptions && assumptions.service_level_goal_percent / 100;
  return { title: metricTitles.service_level, format: 'ratio', value: () => (calls ? inTime / calls : undefined), goal: () => goal, definition: definitions.serviceLevel };
}

/** Adds up the calls and the hours of days or of queues. */
export function sumTotals(rows: readonly Totals[]): Totals {
  return Object.fromEntries((['calls', 'hours_needed', 'hours_planned', 'hours_understaffed'] as const).map((field) => [field, sumKnown(rows.map((row) => row[field]))]));
}

/** Sums up a forecast. Its errors are those of forecasts for the next day. */
export function totalsOf({ days, accuracy }: Forecast): Totals {
  return { ...sumTotals(days), ...accuracy.find((entry) => entry.days_ahead === 1) };
}

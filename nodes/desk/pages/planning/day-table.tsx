// The days of a forecast, with their gaps and overrides.
import type { VNode } from 'preact';
import type { Forecast, ForecastDay } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { toSheet, type NumberColumn } from '../reports/columns.ts';
import { t as reports } from '../reports/messages.ts';
import { CardHeader, tableColumn } from '../reports/report-table.tsx';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import { formatTime } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { CALLS_COLUMN, HOUR_COLUMNS, INTERVAL_COLUMNS } from './columns.ts';
import type { Filters } from './filters.tsx';
import { dayLabel, largestGaps, type Gap } from './intervals.ts';
import { t } from './messages.ts';
import { describeOverride, formatChange, showOverrideDialog } from './overrides.tsx';
import { t as publication } from './publication.tsx';

const PAGE_SIZE = 14;
/** Gaps of fewer agent hours are not highlighted, because shared agents cause them on most days. */
const HIGHLIGHTED_HOURS_MIN = 1;
const hoursFormat = new Intl.NumberFormat(locale, { style: 'unit', unit: 'hour', maximumFractionDigits: 1 });

export function DayTable({ forecast, filters, onChange }: { forecast: Forecast, filters: Filters, onChange: (() => void) | undefined }): VNode {
  const { queue, days, intervals } = forecast;
  const gaps = largestGaps(intervals, forecast.interval_minutes);
  const columns: Column<ForecastDay>[] = [
    { title: reports.day, value: (day) => day.date, render: ({ date }) => <a href={filters.forecastHref({ queue, date, days: '1' })}>{dayLabel(date)}</a> },
    tableColumn(CALLS_COLUMN),
    ...optionalColumn(days, { title: publication.published, format: 'count', value: (day) => day.published_calls && Math.round(day.published_calls) }),
    tableColumn({ title: t.actualCalls, format: 'count', value: (day) => day.actual_calls && Math.round(day.actual_calls) }),
    ...optionalColumn(days, { title: t.forecastError, format: 'ratio', value: (day) => day.error }),
    ...HOUR_COLUMNS.map(tableColumn),
    { title: t.largestGap, render: (day) => <GapBadge gap={gaps.get(day.date)} /> },
    { title: common.note, render: (day) => <span class="planning-note">{notesOf(day)}</span> },
  ];
  const actions = onChange && ((day: ForecastDay) => {
    const isPast = day.date < filters.today;
    const action = isPast ? t.exclude : t.adjust;
    return <Button label={`${action}: ${dayLabel(day.date)}`} onClick={async () => await showOverrideDialog({ queue, day, isPast }) && onChange()}>{action}</Button>;
  });
  return (
    <section class="card planning-table" aria-label={t.days}>
      <CardHeader title={t.days}>
        <span class="muted planning-end">{t.allIntervals}</span>
        <ExportButtons name={`forecast-${queue}-${filters.period.date}`} sheet={() => toSheet(INTERVAL_COLUMNS, intervals)} />
      </CardHeader>
      <DataTable label={t.days} columns={columns} rows={days} rowKey={(day) => day.date} actions={actions} pageSize={PAGE_SIZE} />
    </section>
  );
}

/** Returns a column only if some day has a value for it. */
function optionalColumn(days: ForecastDay[], column: NumberColumn<ForecastDay>): Column<ForecastDay>[] {
  return days.some((day) => column.value(day) !== undefined) ? [tableColumn(column)] : [];
}

function GapBadge({ gap }: { gap: Gap | undefined }): VNode | null {
  if (!gap) return null;
  const times = `${formatTime(gap.startMs)}–${formatTime(gap.endMs)} · ${hoursFormat.format(gap.agentHours)}`;
  return gap.agentHours < HIGHLIGHTED_HOURS_MIN ? <span class="badge">{times}</span> : <span class="badge danger"><Icon name="warning" />{times}</span>;
}

function notesOf({ holiday, day_override: override, intraday_correction_percent: correction = 0, published_at: publishedAt }: ForecastDay): string {
  return [publishedAt && publication.publishedOn(dayLabel(publishedAt.slice(0, 10))), holiday && t.holiday, override && describeOverride(override), Math.round(correction) && t.restOfDay(formatChange(correction))].filter(Boolean).join(' · ');
}

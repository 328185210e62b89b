// The intervals of the performance report: their starts, their names, and which one suits a period.
import { locale } from '../i18n.ts';
import { INTERVAL_MS, dateOf, dateTimeOf, formatDate, formatShortDate, listDays, startOfDay, weekdayOf } from '../ui/days.ts';
import { formatTime, timeZone } from '../ui/format.ts';
import { lengthInDays, statisticsPeriod, type DateRange } from './period.ts';

/** Each interval with its name in requests and its approximate length in days, shortest first. */
export const INTERVALS = {
  quarter: { name: '15m', days: 1 / 96 },
  half: { name: '30m', days: 1 / 48 },
  hour: { name: 'hour', days: 1 / 24 },
  day: { name: 'day', days: 1 },
  week: { name: 'week', days: 7 },
  month: { name: 'month', days: 30 },
};

export type Interval = keyof typeof INTERVALS;

export const INTERVAL_KEYS = Object.keys(INTERVALS) as Interval[];
/** The most intervals that a report has unless the user asks for more. */
const DEFAULT_INTERVALS_MAX = 72;
/** The most points that a chart can show legibly. */
const CHART_POINTS_MAX = 400;

const monthFormat = new Intl.DateTimeFormat(locale, { timeZone: 'UTC', month: 'short', year: 'numeric' });

const isPartOfDay = (interval: Interval): interval is 'quarter' | 'half' | 'hour' => INTERVALS[interval].days < 1;
const countIntervals = (period: DateRange, interval: Interval): number => Math.round(lengthInDays(period) / INTERVALS[interval].days);

/** Returns 30 minutes for a day, and longer intervals for longer periods. */
export function defaultInterval(period: DateRange): Interval {
  return INTERVAL_KEYS.find((interval) => countIntervals(period, interval) <= DEFAULT_INTERVALS_MAX) ?? 'month';
}

/** Returns the chosen interval, unless a chart of it would have too many points. */
export function chartInterval(period: DateRange, chosen: Interval | undefined): Interval {
  return chosen && countIntervals(period, chosen) <= CHART_POINTS_MAX ? chosen : defaultInterval(period);
}

/** Returns the start of every interval of a period. The first week or month starts with the period. */
export function listIntervals(period: DateRange, interval: Interval): number[] {
  if (isPartOfDay(interval)) {
    const { from_ms, until_ms } = statisticsPeriod(period, timeZone());
    return Array.from({ length: Math.ceil((until_ms - from_ms) / INTERVAL_MS[interval]) }, (_, index) => from_ms + index * INTERVAL_MS[interval]);
  }
  const isStart = (date: string): boolean => ({ day: true, week: weekdayOf(date) === 0, month: date.endsWith('-01') })[interval];
  return listDays(period.first, period.last).filter((date) => date === period.first || isStart(date)).map((date) => startOfDay(date, timeZone()));
}

/** Returns an interval's start for sorting and for files, such as `2026-05-01` or `2026-05-01 14:30`. */
export function intervalKey(fromMs: number, interval: Interval): string {
  return dateTimeOf(fromMs, timeZone()).slice(0, isPartOfDay(interval) ? 16 : 10);
}

/** Names an interval on a chart's axis. Within a single day, the time is enough. */
export function shortIntervalLabel(fromMs: number, interval: Interval, period: DateRange): string {
  const date = dateOf(fromMs, timeZone());
  if (!isPartOfDay(interval)) return interval === 'month' ? monthFormat.format(Date.parse(date)) : formatShortDate(date);
  return period.first === period.last ? formatTime(fromMs) : `${formatShortDate(date)}, ${formatTime(fromMs)}`;
}

/** Names an interval in a table. */
export function intervalLabel({ from_ms, until_ms }: { from_ms: number, until_ms: number }, interval: Interval, period: DateRange): string {
  const [first = '', last = ''] = [from_ms, until_ms - 1].map((ms) => dateOf(ms, timeZone()));
  if (interval === 'day') return formatDate(first);
  if (interval === 'week') return `${formatShortDate(first)} – ${formatShortDate(last)}`;
  const start = shortIntervalLabel(from_ms, interval, period);
  return interval === 'month' ? start : `${start}–${formatTime(until_ms)}`;
}

// The period of a report. In the URL it is either a preset, such as `period=last-7-days`, or the dates `from` and `to`.
import { addDays, countDays, formatShortDate, isDate, startOfDay, weekdayOf } from '../ui/days.ts';

/** A range of dates in the tenant's time zone, including the last one. */
export interface DateRange {
  first: string;
  last: string;
}

export interface Period extends DateRange {
  /** Undefined for fixed dates. */
  preset: Preset | undefined;
}

export const EARLIEST_DATE = '2000-01-01';
/** The longest period that statistics and reports by time accept. */
export const PERIOD_DAYS_MAX = 400;

const startOfWeek = (date: string): string => addDays(date, -weekdayOf(date));
const startOfMonth = (date: string): string => `${date.slice(0, 8)}01`;

/** Each preset returns its first and last date. The "last" periods consist of complete days. */
const PRESETS = {
  today: (today) => [today, today],
  yesterday: (today) => [addDays(today, -1), addDays(today, -1)],
  'this-week': (today) => [startOfWeek(today), today],
  'last-week': (today) => [addDays(startOfWeek(today), -7), addDays(startOfWeek(today), -1)],
  'last-7-days': (today) => [addDays(today, -7), addDays(today, -1)],
  '4-weeks-to-date': (today) => [addDays(today, -27), today],
  'this-month': (today) => [startOfMonth(today), today],
  'last-month': (today) => [startOfMonth(addDays(startOfMonth(today), -1)), addDays(startOfMonth(today), -1)],
} satisfies Record<string, (today: string) => [string, string]>;

export type Preset = keyof typeof PRESETS;

export const PRESET_NAMES = Object.keys(PRESETS) as Preset[];

/** Reads the period from the URL's query. Invalid values are ignored. */
export function parsePeriod(query: URLSearchParams, today: string, fallback: Preset): Period {
  const [first, last] = [query.get('from') ?? '', query.get('to') ?? ''];
  if (isDate(first) && isDate(last) && EARLIEST_DATE <= first && first <= last && last <= addDays(today, 1)) return { preset: undefined, first, last };
  const preset = PRESET_NAMES.find((name) => name === query.get('period')) ?? fallback;
  const [presetFirst, presetLast] = PRESETS[preset](today);
  return { preset, first: presetFirst, last: presetLast };
}

export function shiftRange({ first, last }: DateRange, days: number): DateRange {
  return { first: addDays(first, days), last: addDays(last, days) };
}

export function lengthInDays({ first, last }: DateRange): number {
  return countDays(first, last);
}

/** Returns by how many days the compared period lies back. A week or a month is compared with the start of the one before, unless they would overlap. */
export function comparedDaysAgo(period: Period, comparison: 'none' | 'previous' | 'week' | '4-weeks' | 'year'): number {
  const lastMonthDays = Number(addDays(period.first, -1).slice(8));
  const previous = Math.max(lengthInDays(period), period.preset === 'this-week' ? 7 : period.preset?.endsWith('-month') ? lastMonthDays : 0);
  return { none: 0, previous, week: 7, '4-weeks': 28, year: 364 }[comparison];
}

export function formatRange({ first, last }: DateRange): string {
  return [...new Set([first, last])].map(formatShortDate).join(' – ');
}

/** Returns the period fields of a request to the `History` service. */
export function historyPeriod({ first, last }: DateRange): { from: string, until: string } {
  return { from: first, until: addDays(last, 1) };
}

/** Returns the period fields of a request for statistics. */
export function statisticsPeriod({ first, last }: DateRange, zone: string): { from_ms: number, until_ms: number } {
  return { from_ms: startOfDay(first, zone), until_ms: startOfDay(addDays(last, 1), zone) };
}

/** Returns the part of an exported file's name that identifies the period. */
export function periodFileName({ first, last }: DateRange): string {
  return first === last ? first : `${first}-to-${last}`;
}

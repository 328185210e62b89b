// Date calculations in the tenant's time zone, regardless of the browser's time zone. A date is a text such as `2026-05-01`, as in date inputs.
import { locale } from '../i18n.ts';

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

export const INTERVAL_MS = { quarter: HOUR_MS / 4, half: HOUR_MS / 2, hour: HOUR_MS, day: DAY_MS };

export type IntervalLength = keyof typeof INTERVAL_MS;

/** Formatters are cached by time zone, because creating one costs as much as using it a hundred times. */
const offsetFormats = new Map<string, Intl.DateTimeFormat>();

const dateFormat = new Intl.DateTimeFormat(locale, { timeZone: 'UTC', weekday: 'short', day: 'numeric', month: 'short', year: 'numeric' });
const shortDateFormat = new Intl.DateTimeFormat(locale, { timeZone: 'UTC', day: 'numeric', month: 'short' });

/** Returns the wall-clock time in a time zone as if it were UTC, so that the `getUTC` methods of `Date` read it. An empty zone means UTC. */
export function wallClockMs(ms: number, zone: string): number {
  const format = offsetFormats.get(zone) ?? new Intl.DateTimeFormat('en-US', {
    timeZone: zone || 'UTC', hourCycle: 'h23', year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric', second: 'numeric',
  });
  offsetFormats.set(zone, format);
  const part = Object.fromEntries(format.formatToParts(ms).map(({ type, value }) => [type, Number(value)]));
  return Date.UTC(part.year ?? 0, (part.month ?? 1) - 1, part.day, part.hour, part.minute, part.second) + ms - Math.floor(ms / 1000) * 1000;
}

/** Returns the timestamp at which a day starts in a time zone. */
export function startOfDay(date: string, zone: string): number {
  return timestampOf(`${date}T00:00`, zone);
}

/** Returns the first timestamp at which a time zone's clock has reached the value of a `datetime-local` input, such as `2026-05-01T14:00`. */
export function timestampOf(dateTime: string, zone: string): number {
  const utc = Date.parse(`${dateTime}Z`);
  // The UTC offsets of the day before and the day after differ around a daylight saving change, which can even skip midnight.
  const candidates = [utc - DAY_MS, utc + DAY_MS].map((ms) => utc - (wallClockMs(ms, zone) - ms));
  return Math.min(...candidates.filter((ms) => wallClockMs(ms, zone) >= utc));
}

/** Returns the date of a timestamp in a time zone. */
export function dateOf(ms: number, zone: string): string {
  return new Date(wallClockMs(ms, zone)).toISOString().slice(0, 10);
}

/** Returns a timestamp in a time zone as `2026-05-01 14:03:09`, which sorts correctly and which spreadsheets understand. */
export function dateTimeOf(ms: number, zone: string): string {
  return new Date(wallClockMs(ms, zone)).toISOString().slice(0, 19).replace('T', ' ');
}

/** Returns the start of the day, hour, half hour or quarter hour that contains a timestamp, such as `2026-05-01 14:00`, moved forward by `shiftDays`. */
export function intervalOf(ms: number, zone: string, length: IntervalLength, shiftDays = 0): string {
  const lengthMs = INTERVAL_MS[length];
  const start = Math.floor(wallClockMs(ms, zone) / lengthMs) * lengthMs + shiftDays * DAY_MS;
  return new Date(start).toISOString().slice(0, length === 'day' ? 10 : 16).replace('T', ' ');
}

export function addDays(date: string, days: number): string {
  return new Date(Date.parse(date) + days * DAY_MS).toISOString().slice(0, 10);
}

/** Returns the number of days in a range, including the last day. */
export function countDays(first: string, last: string): number {
  return Math.round((Date.parse(last) - Date.parse(first)) / DAY_MS) + 1;
}

/** Returns the dates of a range, including the last day. */
export function listDays(first: string, last: string): string[] {
  return Array.from({ length: countDays(first, last) }, (_, index) => addDays(first, index));
}

/** Returns the day of the week, from 0 for Monday to 6 for Sunday. */
export function weekdayOf(date: string): number {
  return (new Date(date).getUTCDay() + 6) % 7;
}

/** Returns whether a text, for example from the URL, is an existing date. */
export function isDate(text: string): boolean {
  return /^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(Date.parse(text)) && addDays(text, 0) === text;
}

/** Formats a date for the user's locale, such as "Fri, 1 May 2026". */
export function formatDate(date: string): string {
  return dateFormat.format(Date.parse(date));
}

/** Formats a date for the user's locale, such as "1 May". */
export function formatShortDate(date: string): string {
  return shortDateFormat.format(Date.parse(date));
}

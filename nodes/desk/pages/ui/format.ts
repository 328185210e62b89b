// Formats times and numbers for the user's locale. Times are in the tenant's time zone, regardless of the browser's.
import { locale } from '../i18n.ts';
import { dateOf, timestampOf, wallClockMs } from './days.ts';

// The formats are applied to the result of `wallClockMs`, so they need not change with the time zone.
const TIME = { timeZone: 'UTC', hour: '2-digit', minute: '2-digit' } as const;
const time = new Intl.DateTimeFormat(locale, TIME);
const timeWithSeconds = new Intl.DateTimeFormat(locale, { ...TIME, second: '2-digit' });
const dayAndTime = new Intl.DateTimeFormat(locale, { ...TIME, weekday: 'short', day: 'numeric', month: 'short' });
const dateAndTime = new Intl.DateTimeFormat(locale, { ...TIME, day: 'numeric', month: 'short', year: 'numeric' });
const day = new Intl.DateTimeFormat(locale, { timeZone: 'UTC', dateStyle: 'medium' });
const number = new Intl.NumberFormat(locale);
const percent = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 0 });

let zone = 'UTC';

/** Sets the time zone of all pages. An empty zone means UTC, and so does one that the browser does not know. */
export function setTimeZone(name: string): void {
  try {
    wallClockMs(0, name);
    zone = name || 'UTC';
  } catch {
    zone = 'UTC';
  }
}

/** Returns the name of the tenant's time zone, such as `Europe/Berlin`. */
export function timeZone(): string {
  return zone;
}

const local = (ms: number): number => wallClockMs(Math.round(ms), zone);

/** Formats the whole seconds of a duration as `m:ss` or `h:mm:ss`. */
export function formatDuration(ms: number): string {
  const total = Math.max(0, Math.floor(ms / 1000));
  const [hours, minutes, seconds] = [Math.floor(total / 3600), Math.floor(total / 60) % 60, total % 60];
  const pad = (part: number): string => String(part).padStart(2, '0');
  return hours ? `${hours}:${pad(minutes)}:${pad(seconds)}` : `${minutes}:${pad(seconds)}`;
}

/** Formats a duration for a report, rounded to the nearest second as in the exported files. */
export function formatRoundedDuration(ms: number): string {
  return formatDuration(ms + 500);
}

/** Formats a timestamp as a time of day, with the date unless it is today. */
export function formatTimestamp(ms: number): string {
  return (dateOf(ms, zone) === dateOf(Date.now(), zone) ? time : dayAndTime).format(local(ms));
}

/** Formats a timestamp with its full date, such as "1 May 2026, 14:03". */
export function formatDateTime(ms: number): string {
  return dateAndTime.format(local(ms));
}

/** Formats the date of a timestamp, such as "1 May 2026". */
export function formatDay(ms: number): string {
  return day.format(local(ms));
}

export function formatTime(ms: number): string {
  return time.format(local(ms));
}

export function formatTimeWithSeconds(ms: number): string {
  return timeWithSeconds.format(local(ms));
}

/** Formats a timestamp for a `datetime-local` input. */
export function formatLocalInput(ms: number): string {
  return new Date(local(ms)).toISOString().slice(0, 16);
}

/** Returns the timestamp for the value of a `datetime-local` input, or 0 if the input is empty. */
export function parseLocalInput(value: string | undefined): number {
  return value && !Number.isNaN(Date.parse(`${value}Z`)) ? timestampOf(value, zone) : 0;
}

export function formatNumber(count: number): string {
  return number.format(count);
}

/** Formats a ratio from 0 to 1. */
export function formatPercent(ratio: number): string {
  return percent.format(ratio);
}

// Formats times and numbers for the user's locale.
import { locale } from '../i18n.ts';

const time = new Intl.DateTimeFormat(locale, { hour: '2-digit', minute: '2-digit' });
const timeWithSeconds = new Intl.DateTimeFormat(locale, { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const dayAndTime = new Intl.DateTimeFormat(locale, { weekday: 'short', day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' });
const number = new Intl.NumberFormat(locale);
const percent = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 0 });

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
  const date = new Date(ms);
  return date.toDateString() === new Date().toDateString() ? time.format(date) : dayAndTime.format(date);
}

export function formatTimeWithSeconds(ms: number): string {
  return timeWithSeconds.format(new Date(ms));
}

/** Formats a timestamp for a `datetime-local` input. */
export function formatLocalInput(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

export function formatNumber(count: number): string {
  return number.format(count);
}

/** Formats a ratio from 0 to 1. */
export function formatPercent(ratio: number): string {
  return percent.format(ratio);
}

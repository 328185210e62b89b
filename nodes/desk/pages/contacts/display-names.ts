// Formats times in the tenant's time zone.
import { locale } from '../i18n.ts';
import { wallClockMs } from '../ui/days.ts';

const TIME = { timeZone: 'UTC', hour: '2-digit', minute: '2-digit' } as const;
const dateTime = new Intl.DateTimeFormat(locale, { ...TIME, day: 'numeric', month: 'short', year: 'numeric' });
const timeWithSeconds = new Intl.DateTimeFormat(locale, { ...TIME, second: '2-digit' });

/** Formats a timestamp in the tenant's time zone, which the date filters also use. */
export function formatDateTime(ms: number, zone: string): string {
  return dateTime.format(wallClockMs(Math.round(ms), zone));
}

export function formatTimeOfDay(ms: number, zone: string): string {
  return timeWithSeconds.format(wallClockMs(Math.round(ms), zone));
}

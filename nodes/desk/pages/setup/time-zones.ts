// Proposes a time zone for a country.
import { wallClockMs } from '../ui/days.ts';

/** A day in winter and a day in summer. */
const SAMPLE_TIMES_MS = [0, 6].map((month) => Date.UTC(new Date().getUTCFullYear(), month, 15));

/** Returns the time zones of a country. The list is empty in a browser that does not know them. */
export function zonesOf(country: string): string[] {
  if (!/^[a-z]{2}$/i.test(country)) return [];
  const region: Intl.Locale & { getTimeZones?: () => string[] | undefined, timeZones?: string[] } = new Intl.Locale(`und-${country}`);
  return region.getTimeZones?.() ?? region.timeZones ?? [];
}

/** Returns the zone that suits a country, given the zone chosen so far. It is empty if the country's zones have different times, so that the user chooses. */
export function proposedZone(country: string, current: string): string {
  const zones = zonesOf(country);
  if (!zones.length || zones.includes(current)) return current;
  const clocks = new Set(zones.map((zone) => SAMPLE_TIMES_MS.map((ms) => wallClockMs(ms, zone)).join()));
  return clocks.size === 1 ? zones[0] ?? '' : '';
}

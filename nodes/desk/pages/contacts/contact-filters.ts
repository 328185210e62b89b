// The filters of the contact search, as they appear in the URL.
import type { SearchContactsRequest } from '../api/types.ts';
import { addDays, isDate } from '../ui/days.ts';
import { directions, outcomes, t } from './messages.ts';

const NAMES = ['caller', 'number', 'agent', 'queue', 'disposition', 'category', 'direction', 'outcome', 'min', 'max', 'from', 'to'] as const;

/** `min` and `max` are seconds. `from` and `to` are dates, and `to` is included. */
export type Filters = Record<typeof NAMES[number], string>;

/** Reads the filters and drops malformed values. `date` is short for a range of one day. */
export function readFilters(query: URLSearchParams): Filters {
  const read = Object.fromEntries(NAMES.map((name) => [name, query.get(name)?.trim() ?? ''])) as Filters;
  const seconds = (text: string): string => (/^\d{1,7}$/.test(text) ? text : '');
  return {
    ...read,
    direction: Object.hasOwn(directions, read.direction) ? read.direction : '',
    outcome: Object.hasOwn(outcomes, read.outcome) ? read.outcome : '',
    min: seconds(read.min),
    max: seconds(read.max),
    from: readDate(read.from || query.get('date')),
    to: readDate(read.to || query.get('date')),
  };
}

/** Returns a plausible date, or empty text. A date input reports years such as 0020 while the user is typing. */
export function readDate(text: string | null): string {
  return text && isDate(text) && text >= '2000' && text < '9999' ? text : '';
}

export function filterErrors({ min, max, from, to }: Partial<Filters>): Partial<Filters> {
  return {
    ...(min && max && Number(max) < Number(min) && { max: t.maxBelowMin }),
    ...(from && to && to < from && { to: t.endBeforeStart }),
  };
}

export function searchRequest({ min, max, to, ...rest }: Filters): Partial<SearchContactsRequest> {
  // Durations are shown rounded to seconds, so the limits include what is shown as equal to them.
  return { ...rest, min_duration_ms: Math.max(0, Number(min) * 1000 - 500), max_duration_ms: max ? Number(max) * 1000 + 499 : 0, until: to && addDays(to, 1) };
}

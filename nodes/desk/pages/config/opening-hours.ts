// Converts between the opening hours in a document, such as `mon-fri 09:00-17:00`, and the inputs of the form.

export const WEEKDAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];

export interface HoursRange {
  /** Monday is 0. The hours of a specific date have no days. */
  days: number[];
  /** The values of two `time` inputs. An end of 00:00 is the end of the day. */
  from: string;
  until: string;
}

/** Parses the form in which the server prints hours. It returns undefined for the other forms that the server accepts, such as `9am-2pm`. */
export function parseHours(text: string): HoursRange | undefined {
  const match = /^(?:([a-z,-]+) )?(\d\d:\d\d)?-(\d\d:\d\d)?$/.exec(text);
  if (!match) return undefined;
  const days = new Set<number>();
  for (const part of match[1]?.split(',') ?? []) {
    const [first = -1, last = first] = part.split('-').map((day) => WEEKDAYS.indexOf(day));
    if (first < 0 || last < 0) return undefined;
    for (let step = 0; step <= (last - first + 7) % 7; step++) days.add((first + step) % 7);
  }
  return { days: [...days].sort(), from: match[2] ?? '', until: match[3] === '24:00' ? '00:00' : match[3] ?? '' };
}

export function formatHours({ days, from, until }: HoursRange): string {
  const runs: number[][] = [];
  for (const day of days.toSorted()) {
    if (runs.at(-1)?.at(-1) === day - 1) runs.at(-1)?.push(day);
    else runs.push([day]);
  }
  const names = runs.map((run) => run.map((day) => WEEKDAYS[day])).map((run) => run.length > 2 ? `${run[0]}-${run.at(-1)}` : run.join());
  return `${names.join()} ${from}-${until === '00:00' ? '24:00' : until}`.trim();
}

/** Builds the key of a date or a date range from the values of two `date` inputs. */
export function dateKey(first: string, last: string, repeatsEveryYear: boolean): string {
  return `${repeatsEveryYear ? first.slice(5) : first}${last && last !== first ? `..${last.slice(5)}` : ''}`;
}

// The rows in which a planner edits one shift. Work is one row with its breaks within it, so that moving a break changes only that break.
import type { Request } from '../api/client.ts';
import type { ShiftActivity, ShiftRow } from '../api/types.ts';
import { addDays } from '../ui/days.ts';
import { DAY_MINUTES, clockOf, kindOf, localTime, minutesOf, type Span } from './timeline-rows.ts';

export interface EditedActivity {
  activity: string;
  /** The values of `time` inputs. */
  start: string;
  end: string;
  isWork: boolean;
}

/** The shift that starts on a day. It has no activities if it is new. */
export interface DatedShift {
  date: string;
  activities: readonly ShiftActivity[];
}

const clockMinutes = (clock: string): number => Number(clock.slice(0, 2)) * 60 + Number(clock.slice(3, 5));
const lengthOf = ({ start, end }: EditedActivity): number => (clockMinutes(end) - clockMinutes(start) + DAY_MINUTES) % DAY_MINUTES || DAY_MINUTES;

/** Returns the shift that is running at the minute `now` of `date`, or else the last one that exists. */
export function likeliestShift(shifts: readonly DatedShift[], date: string, now: number): DatedShift | undefined {
  const isRunning = ({ activities }: DatedShift): boolean => activities.some((it) => minutesOf(it.start, date) <= now) && activities.some((it) => now < minutesOf(it.end, date));
  return shifts.find(isRunning) ?? shifts.findLast((it) => it.activities.length > 0) ?? shifts[0];
}

export function isSameShift(one: readonly ShiftActivity[], other: readonly ShiftActivity[]): boolean {
  const [left, right] = [one, other].map((shift) => JSON.stringify(shift.map(({ start, end, activity }) => [start, end, activity])));
  return left === right;
}

export function editedActivities(shift: readonly ShiftActivity[]): EditedActivity[] {
  const rows: EditedActivity[] = [];
  let work: EditedActivity | undefined;
  shift.forEach((it, index) => {
    const row = { activity: it.activity, start: it.start.slice(11, 16), end: it.end.slice(11, 16), isWork: kindOf(it) === 'work' };
    if (shift[index - 1]?.end !== it.start) work = undefined;
    if (row.isWork && work?.activity === row.activity) {
      work.end = row.end;
      return;
    }
    if (row.isWork) work = row;
    rows.push(row);
  });
  return rows;
}

/** A break keeps its length when its start moves. */
export function withStart(row: EditedActivity, start: string): EditedActivity {
  return row.isWork || !start || !row.start || !row.end ? { ...row, start } : { ...row, start, end: clockOf(clockMinutes(start) + lengthOf(row)) };
}

/** The first row starts on the shift's day. Each other row is on that day or the next, whichever is nearer to the first. */
function spansOf(rows: readonly EditedActivity[]): Span[] {
  const middle = rows[0] ? clockMinutes(rows[0].start) + lengthOf(rows[0]) / 2 : 0;
  return rows.map((row, index) => {
    const from = clockMinutes(row.start) + (index && middle - clockMinutes(row.start) > DAY_MINUTES / 2 ? DAY_MINUTES : 0);
    return { from, until: from + lengthOf(row) };
  });
}

/** Returns the day on which each row starts. */
export function startDates(date: string, rows: readonly EditedActivity[]): string[] {
  return spansOf(rows).map(({ from }) => addDays(date, Number(from >= DAY_MINUTES)));
}

/** Replaces the rest of the shift with an absence. */
export function absentFrom(rows: readonly EditedActivity[], clock: string, activity: string): EditedActivity[] {
  const spans = spansOf([...rows, { activity, start: clock, end: clock, isWork: false }]);
  const wanted = spans.pop()?.from ?? 0;
  const [from, until] = [Math.max(wanted, Math.min(...spans.map((it) => it.from))), Math.max(...spans.map((it) => it.until))];
  if (from >= until) return [...rows];
  const kept = rows.flatMap((row, index) => {
    const span = spans[index];
    return span && span.from < from ? [{ ...row, end: clockOf(Math.min(span.until, from)) }] : [];
  });
  return [...kept, { activity, start: clockOf(from), end: clockOf(until), isWork: false }];
}

/** A time that the stored shift has is sent as it is stored, with its seconds and its UTC offset. */
export function shiftRows(agent: string, date: string, rows: readonly EditedActivity[], stored: readonly ShiftActivity[]): Request<ShiftRow>[] {
  const exact = new Map(stored.flatMap(({ start, end }) => [start, end]).map((time) => [Math.floor(minutesOf(time, date)), time]));
  const write = (minutes: number): string => exact.get(minutes) ?? localTime(date, minutes);
  if (!rows.length) return [{ agent, start: date, activity: 'off' }];
  return spansOf(rows).map(({ from, until }, index) => ({ agent, start: write(from), end: write(until), activity: rows[index]?.activity }));
}

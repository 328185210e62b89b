// Unit tests of the Planning page's periods, labels and gaps, which need no browser.
import assert from 'node:assert/strict';
import test from 'node:test';
import { dayTicks, intervalLabels, largestGaps, sumKnown, trimUnusedHours } from '../../nodes/desk/pages/planning/intervals.ts';
import { parsePeriod, parseWhatIf, withinHorizon } from '../../nodes/desk/pages/planning/period.ts';
import { absentFrom, editedActivities, likeliestShift, shiftRows, startDates, withStart } from '../../nodes/desk/pages/planning/shift-edits.ts';
import { deviationsOf, timelineRows } from '../../nodes/desk/pages/planning/timeline-rows.ts';
import { setTimeZone } from '../../nodes/desk/pages/ui/format.ts';

/** Berlin's clocks go back during these intervals. */
const CLOCK_CHANGE = ['01:30:00+02', '02:00:00+02', '02:30:00+02', '02:00:00+01', '02:30:00+01', '03:00:00+01'].map((time) => ({ start: `2027-10-31T${time}:00` }));
/** The hours of two days. */
const HOURS = Array.from({ length: 48 }, (_, hour) => ({ hour, start: new Date(Date.UTC(2027, 2, 1, hour)).toISOString() }));

test('invalid values in the URL fall back to the defaults', () => {
  assert.deepEqual(parsePeriod(new URLSearchParams('date=2027-03-02&days=84'), '2027-01-01'), { date: '2027-03-02', days: 84 });
  for (const query of ['', 'date=2027-02-30&days=85', 'date=9999-12-31&days=0', 'date=soon&days=1.5']) {
    assert.deepEqual(parsePeriod(new URLSearchParams(query), '2027-01-01'), { date: '2027-01-01', days: 7 }, query);
  }
  assert.deepEqual(parsePeriod(new URLSearchParams('days=14'), '2027-01-14', 'until-today'), { date: '2027-01-01', days: 14 });
  assert.deepEqual(parsePeriod(new URLSearchParams(), '2027-01-01', 'from-yesterday'), { date: '2026-12-31', days: 7 });
  assert.deepEqual(parsePeriod(new URLSearchParams('days=1'), '2027-01-01', 'from-yesterday'), { date: '2027-01-01', days: 1 });
  assert.deepEqual(parseWhatIf(new URLSearchParams('patience_seconds=0&shrinkage_percent=&service_level_goal_percent=100&concurrency=x')), { patience_seconds: 0 });
});

test('a period ends twelve weeks from today', () => {
  const starts = ['2026-12-01', '2027-01-01', '2027-01-08', '2027-03-26', '2027-06-01'];
  assert.deepEqual(starts.map((date) => withinHorizon({ date, days: 84 }, '2027-01-01').days), [84, 84, 78, 1, 0]);
});

test('only the times that a clock change repeats get their UTC offset', () => {
  setTimeZone('Europe/Berlin');
  const labels = intervalLabels(CLOCK_CHANGE).map((label) => label.replace(/\sAM/, ''));
  assert.deepEqual(labels, ['01:30', '02:00 UTC+02:00', '02:30 UTC+02:00', '02:00 UTC+01:00', '02:30 UTC+01:00', '03:00']);
});

test('a gap continues through a clock change', () => {
  const gaps = largestGaps(CLOCK_CHANGE.map((interval) => ({ ...interval, agents_needed: 3, agents_planned: 1 })), 30);
  assert.deepEqual([...gaps], [['2027-10-31', { startMs: Date.parse('2027-10-30T23:30Z'), endMs: Date.parse('2027-10-31T02:30Z'), agentHours: 6 }]]);
});

test('the largest gap has the most missing hours, and ends at midnight', () => {
  const needed = new Map([[8, 2], [9, 2], [10, 2], [23, 5], [24, 2]]);
  const intervals = HOURS.map(({ start, hour }) => ({ start, agents_needed: needed.get(hour) ?? 0 }));
  const gaps = largestGaps(intervals.map((interval) => ({ ...interval, agents_planned: 1 })), 60);
  assert.deepEqual([...gaps.values()].map(({ startMs, agentHours }) => [new Date(startMs).getUTCHours(), agentHours]), [[23, 4], [0, 1]]);
  assert.equal(largestGaps(intervals, 60).size, 0, 'a day without shifts has no gap');
});

test('a rounded share of a joint need is no gap', () => {
  const intervals = HOURS.map(({ start }) => ({ start, agents_needed: 2, agents_needed_exact: 1.8, agents_planned: 1.9 }));
  assert.equal(largestGaps(intervals, 60).size, 0);
});

test('charts keep the hours that any day uses', () => {
  const shown = trimUnusedHours(HOURS, ({ hour }) => hour === 9 || hour === 35);
  assert.deepEqual(shown.map(({ hour }) => hour), [8, 9, 10, 11, 12, 32, 33, 34, 35, 36]);
  assert.deepEqual(dayTicks(shown).map(([index]) => index), [0, 5]);
  assert.deepEqual(trimUnusedHours(HOURS, () => false), HOURS);
});

test('a sum of unknown values is unknown', () => {
  assert.deepEqual([[undefined], [undefined, 0], [1, undefined, 2]].map(sumKnown), [undefined, 0, 3]);
});

/** A night shift in which the clocks go back. */
const NIGHT = [
  ['24T22:00:00+02:00', '25T02:00:00+01:00', 'work'], ['25T02:00:00+01:00', '25T02:30:00+01:00', 'break'], ['25T02:30:00+01:00', '25T06:00:00+01:00', 'work'],
].map(([start, end, kind = '']) => ({ agent: 'anna', date: '2026-10-24', start: `2026-10-${start}`, end: `2026-10-${end}`, activity: kind, kind, queues: [], channels: [] }));

test('a night shift is divided between two days, with the hour that a clock change adds', () => {
  const rows = timelineRows(['2026-10-24', '2026-10-25'], NIGHT, []);
  assert.deepEqual(rows.map((row) => row.workMs / 3_600_000), [2, 6.5]);
});

test('deviations end now, and an absence has none', () => {
  const [row] = timelineRows(['2026-10-25'], NIGHT, []);
  assert.ok(row);
  const states = [{ agent: 'anna', start: '2026-10-25T00:10:00+02:00', end: '2026-10-25T02:15:00+01:00', state: 'working', reason: '', team: '', duration_ms: 0 }];
  assert.deepEqual(deviationsOf(row, states, 180), [
    { from: 0, until: 10, kind: 'logged-out' }, { from: 120, until: 135, kind: 'working-in-break' }, { from: 150, until: 180, kind: 'logged-out' },
  ]);
  assert.deepEqual(deviationsOf({ ...row, activities: NIGHT.map((it) => ({ ...it, kind: 'absence' })) }, [], 180), []);
});

test('edits of a night shift stay in that night, and unchanged times keep their offset', () => {
  const [work, pause] = editedActivities(NIGHT);
  assert.ok(work && pause);
  const times = (/** @type {typeof work[]} */ rows) => shiftRows('anna', '2026-10-24', rows, NIGHT).map(({ start, end }) => `${start?.slice(8)} ${end?.slice(8)}`);
  assert.deepEqual(times([work, pause]), ['24T22:00:00+02:00 25T06:00:00+01:00', '25T02:00:00+01:00 25T02:30:00+01:00']);
  assert.equal(times([work, withStart(pause, '23:45')])[1], '24 23:45 25 00:15');
  assert.deepEqual(times(absentFrom([work, pause], '01:00', 'Sick')), ['24T22:00:00+02:00 25 01:00', '25 01:00 25T06:00:00+01:00']);
  assert.deepEqual(times(absentFrom([work, pause], '21:00', 'Sick')), ['24T22:00:00+02:00 25T06:00:00+01:00']);
});

test('of two night shifts, the running one is edited, and its rows show their days', () => {
  const night = (date, next) => ({ date, activities: [{ start: `${date}T22:00:00+01:00`, end: `${next}T06:00:00+01:00`, activity: 'work', kind: 'work' }] });
  const shifts = [night('2027-01-04', '2027-01-05'), night('2027-01-05', '2027-01-06')];
  assert.deepEqual([-600, 292, 720, 1380].map((now) => likeliestShift(shifts, '2027-01-05', now).date), ['2027-01-05', '2027-01-04', '2027-01-05', '2027-01-05']);
  assert.equal(likeliestShift([shifts[0], { date: '2027-01-05', activities: [] }], '2027-01-05', 720).date, '2027-01-04');
  assert.deepEqual(startDates('2027-01-04', absentFrom(editedActivities(shifts[0].activities), '04:00', 'sick')), ['2027-01-04', '2027-01-05']);
});

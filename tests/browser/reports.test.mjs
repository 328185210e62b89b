// Unit tests of report metrics, periods and exports, which need no browser.
import assert from 'node:assert/strict';
import test from 'node:test';
import { toSheet } from '../../nodes/desk/pages/reports/columns.ts';
import { heatLevel, toGrid } from '../../nodes/desk/pages/reports/heat-map-grid.ts';
import { METRICS, OUTCOMES, STATE_TIMES, asTotal, liveServiceLevel, sumCounts } from '../../nodes/desk/pages/reports/metrics.ts';
import { comparedDaysAgo, parsePeriod, shiftRange } from '../../nodes/desk/pages/reports/period.ts';
import { defaultInterval, intervalKey, listIntervals } from '../../nodes/desk/pages/reports/performance-intervals.ts';
import { reportFields } from '../../nodes/desk/pages/reports/report-document.ts';
import { PRESETS, columnsOf, readSettings, writeSettings } from '../../nodes/desk/pages/reports/report-settings.ts';
import * as days from '../../nodes/desk/pages/ui/days.ts';
import { toCsv, toXlsx } from '../../nodes/desk/pages/ui/export.ts';
import { formatLocalInput, formatTime, parseLocalInput, setTimeZone, timeZone } from '../../nodes/desk/pages/ui/format.ts';

/** Returns the sum of some visits and work, beside event counters that no rate may use. @param {object} visits @param {object} work */
const figuresOf = (visits, work = {}) => sumCounts([/** @type {any} */ ({ offered: 999, answered: 999, visits, work })]);

test('metrics match the example in docs/concepts/statistics.md', () => {
  const visits = { offered: 100, closed: 12, answered: 75, callbacks: 5, abandoned: 20, abandoned_short: 5, service_level_met: 60, service_level_excluded: 10, wait_ms: 1_125_000 };
  const total = figuresOf(visits, { handled: 2, talk_ms: 100, hold_ms: 20, consult_ms: 30, wrap_up_ms: 50, outbound_ms: 900 });
  assert.deepEqual([METRICS.offered, METRICS.answered, METRICS.service_level, METRICS.abandonment, METRICS.asa, METRICS.aht].map(({ value }) => value(total)), [100, 75, 60 / 90, 15 / 95, 15000, 100]);
  assert.equal(METRICS.answered.value(total, 'agent'), 999, 'an agent has no visits');
  assert.equal(METRICS.abandonment.value(figuresOf({ offered: 7, abandoned: 1, forwarded: 1, consulted: 1, cancelled: 1 })), 1 / 4);
  assert.equal(METRICS.service_level.value(sumCounts([total, { offered: 10, within_threshold: 10 }])), 70 / 100, 'a period can include an upgrade');
});

test('a total counts a moved call once', () => {
  const first = figuresOf({ offered: 3, answered: 1, moved: 2, moved_missed: 1, service_level_met: 1, service_level_excluded: 1 });
  const total = asTotal(sumCounts([first, figuresOf({ offered: 2, answered: 2, service_level_met: 1 })]));
  assert.deepEqual([first, total].flatMap((counts) => [METRICS.offered.value(counts), METRICS.service_level.value(counts)]), [3, 1 / 2, 3, 2 / 3]);
});

test('counters from before cluster version 16 keep the figures of their release', () => {
  const hour = days.HOUR_MS;
  const half = { offered: 50, answered: 40, within_threshold: 30, abandoned: 10, wait_ms: 600000, talk_ms: 7200000, hold_ms: 400000, wrap_up_ms: 400000 };
  const total = sumCounts([{ ...half, abandoned_short: 5 }, { ...half, state_ms: [0, hour, hour, 0, 5 * hour, hour / 6, 0, (hour * 5) / 6, 0] }]);
  assert.equal(METRICS.service_level.value(total), 60 / 95);
  assert.equal(METRICS.abandonment.value(total), 15 / 95);
  assert.equal(METRICS.asa.value(total), 15000);
  assert.equal(METRICS.aht.value(total), 200000);
  assert.equal(METRICS.occupancy.value(total), 6 / 7);
  assert.equal(METRICS.service_level.value(sumCounts([{ offered: 5, within_threshold: 3, undecided: 2 }])), 1);
  assert.equal(METRICS.missed.value(sumCounts([{ declined: 1 }])), 1);
  assert.equal(METRICS.asa.value(sumCounts([])), undefined, 'no call was answered');
});

test('occupancy matches the example in docs/guides/analysts/reports.md, and includes a chat during a break', () => {
  const minute = 60_000;
  const total = sumCounts([{ state_ms: [0, 0, 40 * minute, 0, 20 * minute] }, { conversation_ms: 20 * minute }, { conversation_ms: 5 * minute }]);
  assert.equal(METRICS.occupancy.value(total), 0.75);
  assert.equal(METRICS.occupancy.value(sumCounts([{ state_ms: [0, 2 * minute, minute] }, { conversation_ms: minute, conversation_break_ms: minute }])), 0.5);
});

test('every metric finds its counters in a sum', () => {
  /** @type {any} */
  const ones = new Proxy({}, { get: (_, name) => (name === 'state_ms' ? Array(9).fill(1) : ['visits', 'work', 'callers'].includes(String(name)) ? ones : name === 'offered' ? 5 : 1) });
  for (const [name, { value }] of Object.entries(METRICS)) assert.equal(value({ ...sumCounts([ones]), goal: 1 }), value(ones), name);
});

test('the outcomes add up to the offered calls, and the states to the logged-in time', () => {
  const visits = Object.fromEntries(OUTCOMES.map((name, index) => [name, 2 ** index]));
  const counts = { ...figuresOf({ ...visits, offered: 2 ** 12 - 1, closed: 5 }), state_ms: [9, 1, 2, 4, 8, 16, 32, 64, 128] };
  const sum = (/** @type {readonly (keyof typeof METRICS)[]} */ names) => names.reduce((total, name) => total + (METRICS[name].value(counts, 'queue') ?? 0), 0);
  assert.deepEqual([sum(OUTCOMES), sum(STATE_TIMES)], [sum(['offered']), sum(['signed_in'])]);
});

/** @param {string} address */
function settingsAt(address) {
  const [preset, text] = address.split('?');
  const query = new URLSearchParams(text);
  return readSettings(PRESETS.find((name) => name === preset) ?? 'performance', query, /** @type {any} */ (query.get('channel') ?? ''));
}

test('the addresses of the separate report pages keep their meaning, also after a change', () => {
  for (const [address, expected] of Object.entries({
    'performance': 'queue  none auto none',
    'performance?team=north&group=queue&interval=week': 'team north none week none',
    'performance?group=agent': 'agent  name period none',
    'performance?group=channel&channel=all&queue=a': 'queue a channel period none',
    'performance?group=channel': 'queue  none auto none',
    'overview': 'queue  name period none',
    'overview?group=day': 'queue  none day none',
    'overview?agent=anna&group=team': 'agent anna none day none',
    'statistics?subject=number&name=%2B4930&group=half&compare=year': 'number +4930 none half year',
    'statistics?subject=region&name=north&channel=chat': 'queue  name period none',
    'heat-map?queue=sales': 'queue sales none hour none',
  })) {
    const settings = settingsAt(address);
    assert.equal([settings.subject, settings.names, settings.by, settings.interval, settings.compare].join(' '), expected, address);
    const written = Object.entries(writeSettings(settings)).flatMap(([key, value]) => (value ? [[key, value]] : []));
    assert.deepEqual(settingsAt(`${settings.preset}?${new URLSearchParams(written)}`), settings, address);
  }
});

test('a report keeps the chosen columns that its subject has, and its e-mail gets them', () => {
  assert.deepEqual(columnsOf(settingsAt('performance?subject=agent&columns=closed,occupancy,constructor,aht')), ['occupancy', 'aht']);
  assert.deepEqual(reportFields('outcomes', new URLSearchParams('names=a,b&by=none&interval=auto&compare=4-weeks&columns=offered,closed'), '', 'month'), {
    of: 'queue', every: 'month', only: ['a', 'b'], group_by: 'none', interval: 'day', compare_with: 'four-weeks', columns: ['offered', 'closed'],
  });
  assert.deepEqual(reportFields('heat-map', new URLSearchParams('metric=wait'), '', 'week'), { of: 'queue', every: 'week', group_by: 'none', interval: 'hour-of-week', columns: ['asa'] });
  assert.deepEqual(reportFields('agents', new URLSearchParams('team=north&queue=a'), 'chat', 'day'), { list: 'agent-activity', every: 'day', for_team: 'north', channel: 'chat' });
  assert.deepEqual(reportFields('counts', new URLSearchParams('of=ivr'), '', 'day'), { list: 'ivr-steps', every: 'day' });
});

test('a waiting call counts for the service level once it is overdue', () => {
  const queue = /** @type {any} */ ({ service_level: 10000, answered_in_time: 3, service_level_calls: 3, overdue_at_ms: [1000, 2000] });
  assert.deepEqual([500, 1500, 2500].map((nowMs) => liveServiceLevel(queue, nowMs)), [1, 3 / 4, 3 / 5]);
  assert.equal(liveServiceLevel({ ...queue, service_level: 0, answered_in_time: 0, service_level_calls: 0 }, 500), undefined);
});

test('a day starts at midnight in the time zone of the tenant, including on DST changes', () => {
  assert.equal(days.startOfDay('2026-03-29', 'Europe/Berlin'), Date.parse('2026-03-28T23:00:00Z'));
  assert.equal(days.startOfDay('2026-03-30', 'Europe/Berlin'), Date.parse('2026-03-29T22:00:00Z'));
  assert.equal(days.startOfDay('2026-10-26', 'Europe/Berlin'), Date.parse('2026-10-25T23:00:00Z'));
  assert.equal(days.startOfDay('2024-09-08', 'America/Santiago'), Date.parse('2024-09-08T04:00:00Z'), 'this day starts at 01:00');
  assert.equal(days.dateOf(Date.parse('2026-05-01T22:30:00Z'), 'Europe/Berlin'), '2026-05-02');
  assert.equal(days.intervalOf(Date.parse('2026-03-23T08:20:00Z'), 'Europe/Berlin', 'quarter', 7), '2026-03-30 09:15');
  assert.deepEqual([days.addDays('2026-03-01', -1), days.countDays('2026-02-27', '2026-03-01')], ['2026-02-28', 3]);
});

test('a preset is relative to today, and invalid dates in the URL are ignored', () => {
  for (const [query, expected] of [
    ['period=last-7-days', '2026-02-22 2026-02-28'],
    ['period=this-week', '2026-02-23 2026-03-01'],
    ['period=last-week', '2026-02-16 2026-02-22'],
    ['period=last-month', '2026-02-01 2026-02-28'],
    ['period=4-weeks-to-date', '2026-02-02 2026-03-01'],
    ['from=2026-01-05&to=2026-01-06', '2026-01-05 2026-01-06'],
    ...['from=2026-02-30&to=2026-03-01', 'from=2026-01-06&to=2026-01-05', 'from=9999-12-31&to=9999-12-31', 'period=constructor'].map((invalid) => [invalid, '2026-03-01 2026-03-01']),
  ]) {
    const { first, last } = parsePeriod(new URLSearchParams(query), '2026-03-01', 'today');
    assert.equal(`${first} ${last}`, expected, query);
  }
});

test('the heat map follows the local clock across DST changes', () => {
  const interval = (/** @type {string} */ utc) => /** @type {any} */ ({ from_ms: Date.parse(utc), current: { offered: 1 } });
  // Two Mondays at 09:00 in Berlin, in summer and winter time, and both occurrences of 02:30 on the Sunday between them.
  const grid = toGrid(['2026-10-19T07:00Z', '2026-10-26T08:00Z', '2026-10-25T00:30Z', '2026-10-25T01:30Z'].map(interval), 'Europe/Berlin');
  assert.deepEqual([grid[0]?.[9]?.offered, grid[6]?.[2]?.offered], [2, 2]);
  assert.deepEqual([undefined, 0, 1, 21, 100].map((value) => heatLevel(value, 100)), [0, 0, 1, 2, 5]);
});

test('exports have durations in seconds, ratios in percent, and the comparison in further columns', () => {
  const sheet = toSheet([
    { title: 'Queue', value: () => 'sales' },
    { title: 'ASA', format: 'time', value: () => 3500, comparison: () => undefined },
    { title: 'FCR', format: 'ratio', value: () => 60 / 95 },
  ], [{}]);
  assert.deepEqual(sheet.slice(1), [['sales', 4, 63.2, undefined]]);
  assert.deepEqual([sheet[0]?.length, sheet[0]?.[2]], [4, 'FCR, %']);
});

test('queue names are never exported as formulas', async () => {
  const rows = [['=1+1', 'a "b", c', 7], ['@x', '<b>&', undefined]];
  // `text()` strips the byte order mark.
  assert.equal(await toCsv(rows, 'en-GB').text(), '\'=1+1,"a ""b"", c",7\r\n\'@x,<b>&,\r\n');
  assert.equal(await toCsv([['a;b', 0.25, 7]], 'de-AT').text(), '"a;b";0,25;7\r\n');
  assert.equal(await toCsv([['x;=6+7;\t@a', ' ＝1', 'a=b']], 'en-GB').text(), '"x;\'=6+7;\t\'@a",\' ＝1,a=b\r\n');
  assert.equal(await toCsv([['x,=1']], 'de-AT').text(), '"x,\'=1"\r\n');
  const workbook = await toXlsx(rows).text();
  assert.ok(workbook.startsWith('PK') && workbook.includes('<c t="inlineStr"><is><t xml:space="preserve">=1+1</t></is></c>'));
  assert.ok(workbook.includes('&#60;b&#62;&#38;') && !workbook.includes('<f>'));
});

test('a column of dates becomes date cells in XLSX, and a date among other texts stays text', async () => {
  const rows = [['Start', 'Note'], ['2026-05-01 12:00', 'Call on'], ['2026-05-02', '2026-05-01'], ['All', 'x']];
  const workbook = await toXlsx(rows).text();
  assert.deepEqual(workbook.match(/<c s=.*?<\/c>/g), ['<c s="2"><v>46143.5</v></c>', '<c s="1"><v>46144</v></c>']);
});

test('pages and their inputs use the time zone of the tenant, or UTC if the browser does not know it', () => {
  const ms = Date.parse('2026-05-01T22:30:00Z');
  setTimeZone('Asia/Kathmandu');
  assert.match(formatTime(ms), /^04:15/);
  assert.deepEqual([formatLocalInput(ms), parseLocalInput('2026-05-02T04:15'), parseLocalInput('')], ['2026-05-02T04:15', ms, 0]);
  setTimeZone('Mars/Olympus_Mons');
  assert.deepEqual([timeZone(), formatLocalInput(ms)], ['UTC', '2026-05-01T22:30']);
});

test('the intervals of the performance report suit the period, and follow the local clock', () => {
  setTimeZone('Europe/Berlin');
  const since = (/** @type {string} */ first) => ({ first, last: '2026-10-25' });
  assert.deepEqual(['2026-10-25', '2026-10-23', '2026-09-28', '2026-01-01'].map((first) => defaultInterval(since(first))), ['half', 'hour', 'day', 'week']);
  assert.equal(listIntervals(since('2026-10-25'), 'half').length, 50, 'daylight saving time ends on this day');
  assert.deepEqual(listIntervals(since('2026-10-10'), 'week').map((ms) => intervalKey(ms, 'week')), ['2026-10-10', '2026-10-12', '2026-10-19']);
});

test('a week or a month that has begun is compared with the start of the one before', () => {
  const firstDay = (query, today) => {
    const period = parsePeriod(new URLSearchParams(query), today, 'today');
    return shiftRange(period, -comparedDaysAgo(period, 'previous')).first;
  };
  assert.deepEqual(['this-week', 'this-month', 'today', 'last-7-days'].map((name) => firstDay(`period=${name}`, '2026-12-15')), ['2026-12-07', '2026-11-01', '2026-12-14', '2026-12-01']);
  assert.equal(firstDay('period=this-month', '2027-03-31'), '2027-01-29', 'the periods never overlap');
});

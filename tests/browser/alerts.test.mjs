// Tests the thresholds of the supervisor's alerts and of the wallboard.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AlertTracker, NO_ALERTS, agentThresholds, callThresholds, findAlerts, hasThresholds } from '../../nodes/desk/pages/supervisor/alerts.ts';
import { chosenQueues, linkFragment, readSettings } from '../../nodes/desk/pages/wallboard/wallboard-settings.ts';

const NOW_MS = 10_000_000;
const MINUTE_MS = 60_000;

/** @param {object} fields @returns {any} */
const queue = (fields) => ({
  name: 'support', title: '', open: true, waiting: 0, agents_ready: 1, longest_since_ms: 0, service_level: 0, answered_in_time: 0, service_level_calls: 0, overdue_at_ms: [], ...fields,
});

/** Returns each alert as `KEY SEVERITY THRESHOLD`. @param {object} settings @param {{ queues?: any[], agents?: any[], calls?: any[] }} rows */
function alertsOf(settings, { queues = [], agents = [], calls = [] }) {
  return findAlerts({ queues, agents, calls: new Map(calls.map((call) => [call.call, call])) }, { ...NO_ALERTS, ...settings }, NOW_MS)
    .map(({ key, severity, threshold }) => `${key} ${severity} ${threshold}`);
}

test('there are no alerts until the user sets a threshold', () => {
  assert.deepEqual(alertsOf({}, { queues: [queue({ waiting: 99, agents_ready: 0, longest_since_ms: 1 })] }), []);
  assert.equal(hasThresholds({ ...NO_ALERTS, notify: true }), false);
  assert.equal(hasThresholds({ ...NO_ALERTS, waiting: [null, 0] }), true);
});

test('queue alerts name the level that was reached, critical ones first', () => {
  const settings = { waiting: [5, 10], longest: [null, 60], level: [80, 80] };
  assert.deepEqual(alertsOf(settings, { queues: [queue({ waiting: 4, longest_since_ms: NOW_MS - 59_000, answered_in_time: 8, service_level_calls: 10 })] }), []);
  const late = queue({ waiting: 5, longest_since_ms: NOW_MS - 60_000, answered_in_time: 8, service_level_calls: 10, overdue_at_ms: [NOW_MS - 1] });
  assert.deepEqual(alertsOf(settings, { queues: [late] }), ['longest support 2 60', 'level support 2 80', 'waiting support 1 5']);
});

test('a queue without ready agents is critical only while callers wait, and never while it is closed', () => {
  const queues = [queue({ name: 'idle', agents_ready: 0 }), queue({ name: 'busy', agents_ready: 0, waiting: 1 }), queue({ agents_ready: 0, open: false })];
  assert.deepEqual(alertsOf({ noAgents: true }, { queues }), ['noAgents busy 2 0', 'noAgents idle 1 0']);
});

test('each agent state has its own threshold, and a hold does not restart the call', () => {
  const agent = (/** @type {string} */ state, /** @type {number} */ minutes) => ({ name: state, state, since_ms: NOW_MS - minutes * MINUTE_MS, calls: ['c1'] });
  const agents = [agent('held', 0), agent('wrap-up', 6), agent('not-ready', 29), agent('ready', 99), agent('logged-out', 99)];
  const calls = [{ call: 'c1', talks_since_ms: NOW_MS - 11 * MINUTE_MS }];
  assert.deepEqual(alertsOf({ call: [10, 20], wrapUp: [2, 5], break: [30, 60] }, { agents, calls }), ['wrapUp wrap-up 2 5', 'call held 1 10']);
});

test('the server is asked for the rows that have reached the lowest level of a severity', () => {
  const settings = { ...NO_ALERTS, call: [10, 20], wrapUp: [null, 0.5], break: [30, null], longest: [0, 60] };
  assert.deepEqual(agentThresholds(settings, 1), { talking_ms: 10 * MINUTE_MS, wrap_up_ms: 30_000, not_ready_ms: 30 * MINUTE_MS });
  assert.deepEqual(agentThresholds(settings, 2), { talking_ms: 20 * MINUTE_MS, wrap_up_ms: 30_000, not_ready_ms: undefined });
  assert.deepEqual(callThresholds(settings), { talking_ms: 10 * MINUTE_MS, waiting_ms: 0 });
});

test('a dismissed alert returns when it becomes critical or recurs after a minute', () => {
  const warning = /** @type {const} */ ({ key: 'waiting support', metric: 'waiting', subject: 'Support', severity: 1, threshold: 5 });
  const critical = /** @type {const} */ ({ ...warning, severity: 2 });
  const tracker = new AlertTracker();
  assert.deepEqual(tracker.update([warning], 0), [warning]);
  tracker.dismiss(warning);
  tracker.update([], 1000);
  assert.deepEqual(tracker.update([warning], 2000), []);
  assert.equal(tracker.isDismissed(warning), true);
  assert.deepEqual(tracker.update([critical], 3000), [critical]);
  assert.equal(tracker.isDismissed(critical), false);
  tracker.update([], 3001 + MINUTE_MS);
  assert.deepEqual(tracker.update([warning], 4000 + MINUTE_MS), [warning]);
  assert.equal(tracker.isDismissed(warning), false);
});

test('wallboard links and stored settings of earlier releases keep working', () => {
  const settings = { waiting: /** @type {const} */ ([1, 2]), longest: /** @type {const} */ ([3, 4]), level: /** @type {const} */ ([6, 5]), queues: 'R&D + Sales, b' };
  const json = JSON.stringify(settings);
  const link = `#tv=tv-abc&look=${encodeURIComponent(json)}`;
  assert.equal(linkFragment('tv-abc', settings), link);
  assert.deepEqual(readSettings(link, '{"queues":"other"}'), settings);
  assert.deepEqual(readSettings('#tv=tv-abc', json), settings);
  assert.deepEqual(chosenQueues({ a: 'R&D + Sales', b: '', c: '' }, settings), ['a', 'b']);
  assert.equal(chosenQueues({ c: '' }, settings).length, 2, 'queues that no longer exist must not select all queues');
});

test('damaged wallboard settings fall back to the defaults', () => {
  const defaults = readSettings('', null);
  assert.deepEqual(defaults, { waiting: [5, 10], longest: [60, 180], level: [80, 60], queues: '' });
  for (const json of ['{', 'null', '7', '{"waiting":5,"longest":["a",1],"level":[1],"queues":[]}']) assert.deepEqual(readSettings('', json), defaults, json);
  assert.deepEqual(readSettings('#tv=tv-abc&look=%E0%A4%A', null), defaults);
});

// Tests how the browser converts alert thresholds, and the thresholds that it still evaluates itself.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeBreach } from '../../nodes/desk/pages/supervisor/alert-messages.ts';
import { AlertTracker } from '../../nodes/desk/pages/supervisor/alert-tracker.ts';
import { agentBreaches, queueBreaches, viewThresholds } from '../../nodes/desk/pages/supervisor/browser-thresholds.ts';
import { ALL_METRICS, breachesOf, byUrgency, thresholdsFromApi, thresholdsToApi } from '../../nodes/desk/pages/supervisor/thresholds.ts';
import { chosenQueues, linkFragment, parseSettings, settingsInLink } from '../../nodes/desk/pages/wallboard/wallboard-settings.ts';

/** @import { Breach, Thresholds } from '../../nodes/desk/pages/supervisor/thresholds.ts' */

const NOW_MS = 10_000_000;
const MINUTE_MS = 60_000;

/** @param {Breach[]} breaches */
const described = (breaches) => breaches.map(({ metric, severity, threshold }) => `${metric} ${severity} ${threshold}`);

/** @param {Thresholds} thresholds @param {object} fields */
function ofQueue(thresholds, fields) {
  const queue = { open: true, waiting: 0, agents_ready: 1, longest_since_ms: 0, service_level: 0, answered_in_time: 0, service_level_calls: 0, overdue_at_ms: [], ...fields };
  return described(queueBreaches(/** @type {any} */ (queue), thresholds, NOW_MS));
}

test('every number of seconds survives the conversion to minutes and back', () => {
  for (let warning = 1; warning <= 600; warning++) {
    const settings = { talk_seconds: { warning, critical: 0 } };
    assert.deepEqual(thresholdsToApi(thresholdsFromApi(settings)), settings);
  }
  assert.deepEqual(thresholdsToApi({ waiting: [0, null], ready: [0, null] }), { waiting_calls: { warning: 1, critical: 0 }, ready_agents: { warning: 0, critical: 0 } });
  assert.deepEqual(described(breachesOf({ alerts: [{ metric: 'ALERT_METRIC_WRAP_UP_TIME', severity: 'ALERT_SEVERITY_CRITICAL', threshold: 90 }] })), ['wrapUp 2 1.5']);
});

test('an emergency call comes first, says where help is needed, and has no threshold to edit', () => {
  const call = { call: 'c1', number: '911', location: '233 S Wacker Dr #40', callback_number: '+13125550199', dialled_at_ms: 1 };
  const emergency = /** @type {const} */ ({ metric: 'ALERT_METRIC_EMERGENCY_CALL', severity: 'ALERT_SEVERITY_CRITICAL', threshold: 0 });
  const breaches = breachesOf({ alerts: [
    { metric: 'ALERT_METRIC_TALK_TIME', severity: 'ALERT_SEVERITY_CRITICAL', threshold: 3600 },
    { ...emergency, emergency_call: call },
    { ...emergency, emergency_call: { ...call, location: '', callback_number: '', dialled_at_ms: 2 } },
  ] });
  assert.deepEqual(breaches.sort(byUrgency).map(describeBreach), [
    'emergency call to 911 · location unknown',
    'emergency call to 911 · location: 233 S Wacker Dr #40 · callback number: +13125550199',
    'in a call for over 60 min',
  ]);
  assert.ok(!ALL_METRICS.map(String).includes('emergency'));
});

test('queue alerts name the level that was reached', () => {
  /** @type {Thresholds} */
  const thresholds = { waiting: [5, 10], longest: [null, 60], level: [80, 80] };
  assert.deepEqual(ofQueue(thresholds, { waiting: 4, longest_since_ms: NOW_MS - 59_000, answered_in_time: 8, service_level_calls: 10 }), []);
  const late = { waiting: 5, longest_since_ms: NOW_MS - 60_000, answered_in_time: 8, service_level_calls: 10, overdue_at_ms: [NOW_MS - 1] };
  assert.deepEqual(ofQueue(thresholds, late), ['waiting 1 5', 'longest 2 60', 'level 2 80']);
});

test('a queue without ready agents is critical only while callers wait, and never while it is closed', () => {
  const queues = [{ agents_ready: 0 }, { agents_ready: 0, waiting: 1 }, { agents_ready: 0, open: false }];
  assert.deepEqual(queues.map((fields) => ofQueue({ ready: [1, null] }, fields)), [['ready 1 1'], ['ready 2 1'], []]);
});

test('each agent state has its own threshold, and a hold does not restart the call', () => {
  /** @type {(state: string, minutes: number) => any} */
  const agent = (state, minutes) => ({ state, since_ms: NOW_MS - minutes * MINUTE_MS, calls: ['c1'] });
  const agents = [agent('held', 0), agent('wrap-up', 6), agent('not-ready', 29), agent('ready', 99), agent('logged-out', 99)];
  const calls = new Map([['c1', /** @type {any} */ ({ talks_since_ms: NOW_MS - 11 * MINUTE_MS })]]);
  const breaches = agents.flatMap((row) => agentBreaches(row, calls, { call: [10, 20], wrapUp: [2, 5], break: [30, 60] }, NOW_MS));
  assert.deepEqual(described(breaches), ['call 1 10', 'wrapUp 2 5']);
});

test('the server is asked for the rows that have reached the lowest level of a severity', () => {
  /** @type {Thresholds} */
  const thresholds = { call: [10, 20], wrapUp: [null, 0.5], break: [30, null], longest: [0, 60] };
  assert.deepEqual(viewThresholds(thresholds, 1), { talking_ms: 10 * MINUTE_MS, wrap_up_ms: 30_000, not_ready_ms: 30 * MINUTE_MS, waiting_ms: 0 });
  assert.deepEqual(viewThresholds(thresholds, 2), { talking_ms: 20 * MINUTE_MS, wrap_up_ms: 30_000, not_ready_ms: undefined, waiting_ms: 60_000 });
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

test('wallboard links of earlier releases keep their queues and thresholds', () => {
  const link = `#tv=tv-abc&look=${encodeURIComponent('{"waiting":[1,2],"longest":[3,4],"level":[6,5],"queues":"R&D + Sales, b"}')}`;
  const settings = settingsInLink(link);
  assert.deepEqual(settings, { queues: ['R&D + Sales', 'b'], thresholds: { waiting: [1, 2], longest: [3, 4], level: [6, 5] } });
  assert.ok(settings);
  assert.equal(linkFragment('tv-abc', settings), link);
  assert.equal(settingsInLink('#tv=tv-abc'), undefined);
  assert.deepEqual(chosenQueues({ a: 'R&D + Sales', b: '', c: '' }, settings), ['a', 'b']);
  assert.equal(chosenQueues({ c: '' }, settings).length, 2, 'queues that no longer exist must not select all queues');
});

test('wallboard settings without valid thresholds follow the alerts of the queues', () => {
  assert.deepEqual(settingsInLink(linkFragment('tv-abc', { queues: ['a'] })), { queues: ['a'] });
  for (const json of [null, '{', 'null', '7', '{"waiting":5,"longest":["a",1],"level":[1],"queues":[]}']) assert.deepEqual(parseSettings(json), { queues: [] }, String(json));
  assert.deepEqual(settingsInLink('#tv=tv-abc&look=%E0%A4%A'), { queues: [] });
});

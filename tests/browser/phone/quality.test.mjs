// Tests that audio quality problems are reported only while they last.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QualityMonitor } from '../../../nodes/desk/pages/phone/quality.js';

/** Returns the statistics at the given poll, with polls two seconds apart. All values are healthy unless `fault` overrides them. */
const statsAt = (poll, fault = {}) => [
  {
    type: 'inbound-rtp', kind: 'audio', packetsReceived: poll * 100, packetsLost: 0, jitter: 0.002, totalSamplesReceived: poll * 96_000,
    concealedSamples: poll * 1_000, silentConcealedSamples: poll * 900, ...fault.inbound,
  },
  { type: 'remote-inbound-rtp', kind: 'audio', fractionLost: 0, roundTripTime: 0.04, ...fault.remoteInbound },
  { type: 'remote-outbound-rtp', kind: 'audio', ...fault.sender },
  { type: 'media-source', kind: 'audio', totalAudioEnergy: poll * 0.01, ...fault.source },
  { type: 'candidate-pair', nominated: true, currentRoundTripTime: 0.04, ...fault.pair },
];

/**
 * Returns the verdicts of ten polls, with a fault injected from the fourth poll. The first argument of `fault` stops growing at index 6.
 */
function verdicts(fault, unmuted = true) {
  const quality = new QualityMonitor();
  return Array.from({ length: 10 }, (_, poll) => quality.evaluate(statsAt(poll, poll >= 3 ? fault(Math.min(poll, 6), poll) : {}), unmuted));
}

test('good audio reports no problem', () => {
  assert.deepEqual(new Set(verdicts(() => ({}))), new Set(['']));
});

test('packet loss, jitter and delay are reported while they last', () => {
  const expected = (problem) => ['', '', '', problem, problem, problem];
  const lost = verdicts((until) => ({ inbound: { packetsLost: (until - 2) * 10 } }));
  assert.deepEqual([lost.slice(0, 6), lost.at(-1)], [expected('packetLoss'), '']);
  const gaps = verdicts((until, poll) => ({ inbound: { concealedSamples: poll * 1_000 + (until - 2) * 9_600 } }));
  assert.deepEqual([gaps.slice(0, 6), gaps.at(-1)], [expected('jitter'), '']);
  assert.deepEqual(verdicts((until, poll) => ({ inbound: { jitter: poll > until ? 0 : 0.08 } })).slice(0, 8), [...expected('jitter'), 'jitter', '']);
  assert.equal(verdicts(() => ({ remoteInbound: { fractionLost: 0.1 } })).at(-1), 'ownNetwork', 'the gateway reports only the loss on this network');
  assert.equal(verdicts(() => ({ pair: { currentRoundTripTime: 0.7 } })).at(-1), 'highLatency');
  assert.equal(verdicts(() => ({ remoteInbound: { roundTripTime: 0.7 } })).at(-1), 'highLatency');
});

test('loss is blamed on the network on which it happened', () => {
  const lossy = (sentPerPoll) => (_, poll) => (
    { inbound: { packetsLost: poll * 10, packetsReceived: poll * 90 }, sender: { packetsSent: poll * sentPerPoll, remoteTimestamp: poll * 2_000 } });
  assert.deepEqual([verdicts(lossy(100)).at(-1), verdicts(lossy(90)).at(-1)], ['ownNetwork', 'otherNetwork']);
});

test('a microphone without input is reported as silent unless it is muted', () => {
  const silent = () => ({ source: { totalAudioEnergy: 0.02 } });
  assert.deepEqual([verdicts(silent).at(6), verdicts(silent).at(-1), verdicts(silent, false).at(-1)], ['', 'silentMicrophone', '']);
  assert.equal(verdicts(() => ({ source: { totalAudioEnergy: undefined } })).at(-1), '', 'Firefox does not report the energy');
  const quality = new QualityMonitor();
  assert.equal(Array.from({ length: 5 }, () => quality.evaluate([], true)).at(-1), 'silentMicrophone', 'no microphone is connected');
});

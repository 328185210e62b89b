// Unit tests of the call timeline, which need no browser: node --test.
import assert from 'node:assert/strict';
import test from 'node:test';
import { callTimeline } from '../../nodes/desk/pages/call-timeline.js';
import { words } from '../../nodes/desk/pages/words/en.js';

const labels = {
  w: words,
  agent: (/** @type {string} */ name) => (name === 'anna' ? 'Anna' : name),
  queue: (/** @type {string} */ name) => name,
  duration: (/** @type {number} */ ms) => `${ms / 1000}s`,
};
const cdr = { number: '5000', offered_ms: 0, ended_ms: 60000, outcome: 'CALL_OUTCOME_COMPLETED', steps: [], kept: [], parts: [] };
const lines = (/** @type {Record<string, any>[]} */ records) => callTimeline(records, labels).map(([, text]) => text);

/** @type {(kind: string, from: number, until: number, agent: string, target: string, result: string) => object} */
const segment = (kind, from, until, agent, target, result) => ({ kind: `SEGMENT_KIND_${kind}`, from_ms: from * 1000, until_ms: until * 1000, agent, target, result });

test('the timeline shows a declined offer, a hold, a consultation, a conference and who hung up', () => {
  const segments = [
    segment('QUEUE', 0, 5, 'anna', '', 'answered'),
    segment('RING', 0, 2, 'ben', '', 'declined'),
    segment('RING', 2, 5, 'anna', '', 'answered'),
    segment('TALK', 5, 60, 'anna', '', 'completed'),
    segment('HOLD', 10, 30, 'anna', '', 'completed'),
    segment('CONSULT', 10, 60, 'anna', 'clara', 'completed'),
    segment('CONFERENCE', 30, 60, 'anna', 'clara', 'completed'),
  ];
  assert.deepEqual(lines([
    { at_ms: 0, decision: { chosen: 'ben', also: [], queue: 'support' } },
    { at_ms: 2000, decision: { chosen: 'anna', also: [], queue: 'support' } },
    { at_ms: 60000, transfer: { kind: 'consult', target: 'clara', result: 'caller-left' } },
    { at_ms: 60000, call: { ...cdr, segments, parts: [{ agent: 'anna', from_ms: 5000, until_ms: 60000 }], ended_by: 'admin:petra' } },
  ]), [
    'Dialled 5000',
    'Offered to ben (support)',
    'ben: declined the call',
    'Offered to Anna (support)',
    'Connected to Anna, 55s',
    'Put on hold, 20s',
    'Consultation with clara, 50s',
    'Conference with clara, 30s',
    'Call ended: Completed (disconnected by petra)',
  ]);
});

test('a CDR without segments keeps its consultation record and shows who hung up', () => {
  assert.deepEqual(lines([
    { at_ms: 9000, transfer: { kind: 'consult', target: 'clara', result: 'no-answer' } },
    { at_ms: 60000, call: { ...cdr, ended_by: 'caller' } },
  ]), ['Dialled 5000', `${words.transferTo} clara: no answer`, 'Call ended: Completed (the caller hung up)']);
});

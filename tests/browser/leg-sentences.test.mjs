// Unit tests of the sentences that say why a call ended or sounded bad: node --test.
import assert from 'node:assert/strict';
import test from 'node:test';
import { ordinarySentences, problemSentences } from '../../nodes/desk/pages/contacts/leg-sentences.ts';

const clean = { packets: 1000, lost: 0, late: 0, mos: 4.37, worst_mos: 4.37, worst_at_ms: 0, no_audio_ms: 0, poor: false };
const leg = (fields) => ({
  role: 'agent', agent: 'anna', trunk: '', end_cause: 'ordered', drop_cause: '', problem: '', sip_status: 0, q850_cause: 0, ended_at_ms: 0, round_trip_ms: 20,
  received: clean, sent: clean, ...fields,
});
const customer = { role: 'customer', agent: '', trunk: 'carrier' };
const tell = (...legs) => [...problemSentences(legs, () => 'Anna'), ...ordinarySentences(legs, () => 'Anna')].join(' ').replace(/ at [\d:]+\s?([AP]M)?/g, '');

test('an ordinary call says who hung up last, and that it sounded good', () => {
  const transferred = leg({ end_cause: 'hangup', ended_at_ms: 1 });
  assert.equal(tell(leg({ ...customer, end_cause: 'hangup', ended_at_ms: 2 }), transferred), 'The customer (Trunk carrier) hung up. The audio was good.');
  assert.equal(tell(leg({ received: undefined, sent: undefined })), '', 'nothing is claimed about audio that was not measured');
});

test('poor audio names the party, the direction and the figures', () => {
  const lossy = { ...clean, lost: 82, mos: 3.5, worst_mos: 2.1, poor: true };
  assert.equal(tell(leg({ received: lossy })), 'Anna sounded bad because of the network on that side: MOS 3.5, worst 2.1, 8.2% lost.');
  assert.match(tell(leg({ sent: lossy })), /^Anna heard the others badly/);
  assert.equal(tell(leg({ received: { ...clean, no_audio_ms: 75_000, poor: true } })), 'Anna could not be heard for 1:15, because no audio arrived.');
});

test('a dropped or failed leg gives its cause, and is not called a hang-up', () => {
  const dropped = leg({ ...customer, problem: 'dropped', end_cause: 'hangup', drop_cause: 'network-error', q850_cause: 38, received: undefined, sent: undefined });
  assert.equal(tell(dropped), 'The customer (Trunk carrier) was cut off: that side reported a network failure (Q.850 38).');
  const refused = { ...dropped, role: 'external', problem: 'failed', end_cause: 'unreachable', drop_cause: '', sip_status: 503, q850_cause: 1 };
  assert.match(tell(refused), /could not be connected: the number does not exist or is incomplete \(SIP 503, Q\.850 1\)\.$/);
});

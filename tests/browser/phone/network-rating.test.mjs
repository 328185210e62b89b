// Tests when the phone rates its network as poor, and when it trusts it again.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NetworkRating } from '../../../nodes/desk/pages/phone/network-rating.js';

/** Returns a function that polls a rating with the same conditions several times, and returns whether the network is then poor. */
function monitor() {
  const rating = new NetworkRating();
  const inbound = { type: 'inbound-rtp', kind: 'audio', id: 'stream', packetsLost: 0, packetsReceived: 0 };
  const sender = { type: 'remote-outbound-rtp', kind: 'audio', packetsSent: 0, remoteTimestamp: 0 };
  const poll = (count, { lost = 0, relayedLoss = 0, received = 100 - lost - relayedLoss, relayedJitter = 0, ...report } = {}) => {
    for (let index = 0; index < count; index++) {
      Object.assign(inbound, { packetsLost: inbound.packetsLost + lost + relayedLoss, packetsReceived: inbound.packetsReceived + received, jitter: relayedJitter });
      Object.assign(sender, { packetsSent: sender.packetsSent + received + lost, remoteTimestamp: sender.remoteTimestamp + 2_000 });
      rating.update([inbound, sender, { type: 'remote-inbound-rtp', kind: 'audio', ...report }]);
    }
    return rating.isPoor;
  };
  poll(3);
  return poll;
}

test('lasting loss, jitter or delay makes the network poor, and bursts do not', () => {
  for (const fault of [{ fractionLost: 0.05 }, { jitter: 0.06 }, { roundTripTime: 0.5 }]) {
    const poll = monitor();
    assert.deepEqual([poll(4, fault), poll(1), poll(4, fault), poll(1, fault)], [false, false, false, true], JSON.stringify(fault));
  }
  assert.equal(monitor()(20, { relayedJitter: 0.2 }), false, 'the jitter of the other party does not count');
});

test('only the loss on the way from the gateway counts, not the loss of the other party', () => {
  assert.deepEqual([monitor()(4, { lost: 5 }), monitor()(6, { lost: 5 })], [false, true]);
  assert.equal(monitor()(50, { relayedLoss: 20 }), false);
});

test('a poor network recovers only when it is clearly good, and more slowly each time', () => {
  const poll = monitor();
  assert.equal(poll(6, { lost: 5 }), true);
  assert.equal(poll(100, { lost: 2 }), true, 'loss just below the threshold is not good enough');
  assert.equal(poll(100, { received: 0 }), true, 'silence proves nothing');
  assert.deepEqual([poll(29), poll(1)], [true, false]);
  assert.equal(poll(100, { lost: 2 }), false);
  assert.deepEqual([poll(5, { lost: 5 }), poll(59), poll(1)], [true, true, false]);
});

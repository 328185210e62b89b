// Tests the phone's changes to the browser's SDP.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { removeComfortNoise } from '../../../nodes/desk/pages/phone/sdp-edits.js';

const sdp = (/** @type {string[]} */ ...lines) => `${lines.join('\r\n')}\r\n`;

test('an offer loses comfort noise and keeps its codecs in order', () => {
  const codecs = ['a=rtpmap:111 opus/48000/2', 'a=rtpmap:0 PCMU/8000'];
  const events = 'a=rtpmap:126 telephone-event/8000';
  const offer = sdp('m=audio 9 UDP/TLS/RTP/SAVPF 111 0 105 13 126', ...codecs, 'a=rtpmap:105 CN/16000', 'a=rtpmap:13 CN/8000', events);
  assert.equal(removeComfortNoise(offer), sdp('m=audio 9 UDP/TLS/RTP/SAVPF 111 0 126', ...codecs, events));
});

// Mock gateways and browser APIs for the phone tests: fake timers, WebSockets, Web Locks and peer connections without audio.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mock } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { Message, parse } from '../../../nodes/desk/pages/phone/message.js';

mock.timers.enable({ apis: ['setTimeout', 'Date'], now: 1_700_000_000_000 });

/** @type {Map<string, MockGateway>} */
const gateways = new Map();

class MockWebSocket {
  static OPEN = 1;
  readyState = 0;

  constructor(url, protocol) {
    assert.equal(protocol, 'sip');
    this.gateway = gateways.get(url);
    setTimeout(() => {
      if (this.readyState || this.gateway?.frozen) return;
      if (!this.gateway?.up) return this.end();
      this.readyState = 1;
      this.gateway.socket = this;
      this.onopen?.();
    }, 1);
  }

  send(text) {
    if (this.readyState === 1) setTimeout(() => this.gateway.receive(text, this), 1);
  }

  close() {
    this.readyState = 3;
    if (this.gateway?.socket === this) this.gateway.socket = null;
  }

  end() {
    this.close();
    this.onclose?.();
  }
}

/** A mock gateway that handles registration. The test scripts all other behaviour. */
export class MockGateway {
  up = true;
  frozen = false;
  socket = null;
  algorithm = 'MD5';
  contact = '';
  received = [];

  constructor(url) {
    this.url = url;
    gateways.set(url, this);
  }

  crash() {
    this.up = false;
    this.socket?.end();
  }

  receive(text, socket) {
    if (this.frozen || !this.up) return;
    if (text === '\r\n\r\n') return socket.onmessage?.({ data: '\r\n' });
    const message = parse(text);
    assert.ok(message, text);
    this.received.push(message);
    if (message.method === 'OPTIONS') this.respond(message, 200);
    const isRegister = message.method === 'REGISTER';
    if ((isRegister || (message.method === 'INVITE' && !message.toTag)) && this.#authenticate(message) && isRegister) {
      const contact = message.get('contact');
      this.contact = contact.endsWith('expires=0') ? '' : /<(.*)>/.exec(contact)[1];
      this.respond(message, 200, [['contact', contact]]);
    }
  }

  #authenticate(message) {
    const params = Object.fromEntries([...message.get('authorization').matchAll(/(\w+)="?([^",]*)/g)].map(([, name, value]) => [name, value]));
    const hash = (text) => createHash(this.algorithm.replace('-', '')).update(text).digest('hex');
    const { username, realm, nonce, nc, cnonce, uri, response } = params;
    const expected = hash(`${hash(`${username}:${realm}:anna-secret`)}:${nonce}:${nc}:${cnonce}:auth:${hash(`${message.method}:${uri}`)}`);
    if (response === expected && username === 'anna~1700009999' && uri === message.uri) return true;
    this.respond(message, 401, [['www-authenticate', `Digest realm="r", nonce="${this.received.length}", algorithm=${this.algorithm}, qop="auth"`]]);
    return false;
  }

  send(message) {
    const socket = this.socket;
    setTimeout(() => socket?.onmessage?.({ data: String(message) }), 1);
  }

  respond(request, status, extraHeaders = [], body = '') {
    const copied = request.headers.filter(([name]) => ['via', 'from', 'to', 'call-id', 'cseq'].includes(name));
    const response = new Message({ status, reason: 'Test' }, [...copied, ...extraHeaders], body);
    if (!response.toTag) response.set('to', `${response.get('to')};tag=${this.tag ?? 'theirs'}`);
    this.send(response);
  }

  /** Sends a request to the phone. The third argument identifies the call by its Call-ID, To and From, and may add headers. */
  request(method, cseq, { call = 'call', to = '<sip:anna@x>', from = '"Bert" <sip:0445@x>;tag=theirs', extra = [] } = {}, body = '') {
    const message = new Message({ method, uri: this.contact }, [
      ['via', `SIP/2.0/WS gateway;branch=z9hG4bK${method}${cseq}${this.url}`], ['max-forwards', '70'], ['from', from], ['to', to],
      ['call-id', call], ['cseq', `${cseq} ${method}`], ['contact', '<sip:leg@gateway>'], ...extra,
    ], body);
    this.send(message);
  }

  /** Waits for a matching message from the phone. Returns the newest match and discards all matches. */
  async waitFor(description) {
    const matches = (message) => (message.status ? `${message.status} ${message.cseqMethod}` : message.method) === description;
    await until(() => this.received.some(matches), description);
    const found = this.received.findLast(matches);
    this.received = this.received.filter((message) => !matches(message));
    return found;
  }
}

/** Advances the fake clock until a condition holds. */
export async function until(condition, description = String(condition), ms = 60_000) {
  for (let waited = 0; !condition(); waited += 20) {
    assert.ok(waited < ms, `timed out waiting for: ${description}`);
    // Yield to the event loop, because hashing runs on other threads.
    for (let turns = 0; turns < 20; turns++) await turn();
    if (!condition()) mock.timers.tick(20);
  }
}

/** Advances the fake clock until a promise resolves. */
export async function done(promise) {
  let settled = false;
  void promise.then(() => { settled = true; });
  await until(() => settled, 'done');
}

/** Advances the fake clock by this many milliseconds. */
export async function advance(ms) {
  const end = Date.now() + ms;
  await until(() => Date.now() >= end, 'time', ms + 1_000);
}

export const sdp = (fingerprint) => `v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 0\r\na=fingerprint:sha-256 ${fingerprint}\r\n`;

/** All peer connections created so far, newest last. */
export const peers = [];

/** The simulated network: whether it blocks media, and the ICE candidates that peer connections gather in it. */
export const network = { blocked: false, candidates: '' };

class MockPeerConnection {
  signalingState = 'stable';
  connectionState = 'new';
  iceGatheringState = 'complete';
  remoteDescription = null;
  localDescription = null;
  dtmf = '';
  #audio = null;
  #offers = 0;

  constructor(configuration) {
    peers.push(this);
    this.configuration = configuration;
    this.fingerprint = `phone-${peers.length}`;
  }

  addTransceiver() {
    const peer = this;
    this.#audio = {
      direction: 'sendrecv',
      receiver: { track: { kind: 'audio' } },
      sender: { getParameters: () => ({ encodings: [{}] }), setParameters: async () => {}, dtmf: { insertDTMF: (digits) => { peer.dtmf += digits; } }, replaceTrack: async (track) => { peer.track = track; } },
    };
  }

  getTransceivers() { return this.#audio ? [this.#audio] : []; }
  getSenders() { return this.getTransceivers().map(({ sender }) => sender); }
  async getStats() { return new Map(this.stats?.() ?? []); }
  getConfiguration() { return this.configuration; }
  setConfiguration(configuration) { this.configuration = configuration; }
  restartIce() { this.#offers++; }

  async setLocalDescription({ type } = { type: this.signalingState === 'stable' ? 'offer' : 'answer' }) {
    this.signalingState = type === 'offer' ? 'have-local-offer' : 'stable';
    if (type !== 'rollback') this.localDescription = { type, sdp: `${sdp(this.fingerprint)}a=ice-ufrag:${this.#offers}\r\n${network.candidates}` };
    if (type === 'answer') this.#connect();
  }

  async setRemoteDescription({ type, sdp: text }) {
    if (!text.startsWith('v=0')) throw new Error('no SDP');
    const from = type === 'offer' ? ['stable'] : ['have-local-offer', 'have-remote-pranswer'];
    assert.ok(from.includes(this.signalingState), `${type} in ${this.signalingState}`);
    if (type === 'offer' && !this.#audio) this.addTransceiver();
    this.signalingState = { offer: 'have-remote-offer', answer: 'stable', pranswer: 'have-remote-pranswer' }[type];
    this.remoteDescription = { type, sdp: text };
    if (type === 'answer') this.#connect();
  }

  #connect() {
    if (network.blocked) return;
    if (this.connectionState === 'new') this.ontrack?.({ track: {} });
    this.connectionState = 'connected';
    this.onconnectionstatechange?.();
  }

  close() { this.connectionState = 'closed'; }
}

/** The tones that are playing, each identified by the length of its pattern in seconds. */
export const playingTones = [];

class MockAudioContext {
  state = 'running';
  currentTime = 0;
  createBuffer(_channels, length) { return { length, copyToChannel() {} }; }
  createMediaStreamDestination() { return { stream: {} }; }
  async resume() {}
}

class MockAudioSource {
  constructor(_context, { buffer }) { this.seconds = buffer.length / 8_000; }
  connect() {}
  start() { playingTones.push(this.seconds); }

  stop(at = 0) {
    const end = () => {
      if (!this.ended) playingTones.splice(playingTones.indexOf(this.seconds), 1);
      this.ended = true;
    };
    if (!at) end();
    setTimeout(() => {
      end();
      this.onended?.();
    }, at * 1_000);
  }
}

class MockAudio {
  async play() {}
  async setSinkId() {}
}

/** The open microphone tracks. */
export const tracks = new Set();

const mediaDevices = {
  addEventListener() {},
  async getUserMedia() {
    const track = { enabled: true, readyState: 'live', stop() { this.readyState = 'ended'; tracks.delete(this); } };
    tracks.add(track);
    return { getAudioTracks: () => [track] };
  },
};

class MockLockManager {
  #held = null;
  #waiting = [];

  request(_name, options, then) {
    if (!then) [options, then] = [{}, options];
    return new Promise((resolve, reject) => {
      const waiter = { then, resolve, reject };
      if (options.steal && this.#held) {
        this.#held.reject(new Error('stolen'));
        this.#held = null;
      }
      if (options.ifAvailable && this.#held) return void resolve(then(null));
      this.#waiting.unshift(waiter);
      if (this.#held) this.#waiting.push(this.#waiting.shift());
      this.#next();
    });
  }

  #next() {
    if (this.#held || !this.#waiting.length) return;
    const held = this.#held = this.#waiting.shift();
    void Promise.resolve(held.then({})).then((value) => {
      held.resolve(value);
      if (this.#held !== held) return;
      this.#held = null;
      this.#next();
    });
  }
}

const storage = new Map();
const setGlobal = (name, value) => Object.defineProperty(globalThis, name, { value, configurable: true, writable: true });
setGlobal('WebSocket', MockWebSocket);
setGlobal('RTCPeerConnection', MockPeerConnection);
setGlobal('AudioContext', MockAudioContext);
setGlobal('AudioBufferSourceNode', MockAudioSource);
setGlobal('Audio', MockAudio);
setGlobal('MediaStream', class {});
setGlobal('document', { title: 'Desk' });
setGlobal('addEventListener', () => {});
setGlobal('navigator', { locks: new MockLockManager(), mediaDevices });
setGlobal('localStorage', { getItem: (name) => storage.get(name) ?? null, setItem: (name, value) => void storage.set(name, value) });

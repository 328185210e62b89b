// A SIP WebSocket (RFC 7118) to one of several gateways. It uses the first that opens, and fails over when that one closes or stops
// responding.

import { startTimer } from './timers.js';

/** @import { TransportCallbacks } from './types.d.ts' */

/** If a gateway has not accepted the connection within this time, the next one is tried in parallel. */
const CONNECT_STAGGER_MS = 1_000;
/** The backoff after all gateways have refused the connection. It doubles up to the maximum. */
const BACKOFF_MS = 250;
const BACKOFF_MS_MAX = 4_000;
/** The keep-alive interval, and the timeout for each of the two keep-alive probes. */
const KEEP_ALIVE_INTERVAL_MS = 3_000;
const KEEP_ALIVE_TIMEOUT_MS = 2_000;

export class Transport {
  /** The URL of the current or most recent gateway. */
  url = '';
  /** @type {WebSocket | undefined} */
  #socket;
  /** The sockets that are still connecting. @type {Set<WebSocket>} */
  #connecting = new Set();
  /** The number of failed rounds of connection attempts since the last successful registration. */
  failures = 0;
  #received = false;
  #cancelTimer = () => {};

  /** @param {string[]} urls @param {TransportCallbacks} callbacks */
  constructor(urls, callbacks) {
    this.urls = urls;
    this.callbacks = callbacks;
  }

  /** Connects to a gateway. The previous gateway is tried first because it holds this phone's calls. */
  open() {
    this.close();
    const shuffled = this.urls.toSorted(() => Math.random() - 0.5);
    const candidates = [...new Set([this.url, ...shuffled])].filter((url) => this.urls.includes(url));
    const tryNext = () => {
      const url = candidates.shift();
      this.#cancelTimer();
      if (url) {
        this.#cancelTimer = startTimer(CONNECT_STAGGER_MS, tryNext);
        this.#connect(url, tryNext);
      } else if (!this.#connecting.size) {
        this.#scheduleReconnect();
      }
    };
    tryNext();
  }

  failOver() {
    this.url = this.urls[(this.urls.indexOf(this.url) + 1) % this.urls.length] ?? '';
    this.#scheduleReconnect();
  }

  close() {
    this.#cancelTimer();
    for (const socket of [...this.#connecting, this.#socket]) {
      if (!socket) continue;
      socket.onopen = socket.onclose = socket.onmessage = null;
      socket.close();
    }
    this.#connecting.clear();
    this.#socket = undefined;
  }

  /** @param {string} text */
  send(text) {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(text);
  }

  /** Checks that the gateway is alive with a CRLF keep-alive (RFC 5626 4.4.1), and then with OPTIONS if there is no reply. */
  keepAlive(probes = ['\r\n\r\n', this.callbacks.createProbe()]) {
    const [probe, ...remaining] = probes;
    if (!this.#socket) return;
    if (!probe) return this.#handleDisconnect();
    this.#received = false;
    this.send(probe);
    this.#cancelTimer();
    this.#cancelTimer = startTimer(KEEP_ALIVE_TIMEOUT_MS, () => this.#received ? this.#scheduleKeepAlive() : this.keepAlive(remaining));
  }

  #scheduleKeepAlive() {
    this.#cancelTimer = startTimer(KEEP_ALIVE_INTERVAL_MS, () => this.keepAlive());
  }

  #scheduleReconnect() {
    this.close();
    const backoffMs = Math.min(BACKOFF_MS * 2 ** this.failures++, BACKOFF_MS_MAX);
    this.#cancelTimer = startTimer(backoffMs * (0.5 + Math.random() / 2), () => this.open());
  }

  /** @param {string} url @param {() => void} tryNext */
  #connect(url, tryNext) {
    const socket = new WebSocket(url, 'sip');
    this.#connecting.add(socket);
    socket.binaryType = 'arraybuffer';
    socket.onclose = () => {
      this.#connecting.delete(socket);
      tryNext();
    };
    socket.onopen = () => {
      this.#connecting.delete(socket);
      this.close();
      this.#socket = socket;
      this.url = url;
      socket.onclose = () => this.#handleDisconnect();
      socket.onmessage = ({ data }) => {
        this.#received = true;
        const text = typeof data === 'string' ? data : new TextDecoder().decode(data);
        if (text.trim()) this.callbacks.onMessage(text);
      };
      this.#scheduleKeepAlive();
      this.callbacks.onOpen();
    };
  }

  #handleDisconnect() {
    this.close();
    this.callbacks.onClose();
    this.open();
  }
}

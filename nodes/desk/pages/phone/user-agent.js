// Maintains the connection to a gateway and the SIP registration over it (RFC 3261 section 10). This module does not handle calls.

import { request } from './dialog.js';
import { selectChallenge, authorize } from './digest.js';
import { headerParam, parse, randomToken } from './message.js';
import { startTimer } from './timers.js';
import { TransactionLayer } from './transactions.js';
import { Transport } from './transport.js';

/** @import { UserAgentCallbacks, Credentials, Message, ResponseHandler, UserAgentConfig } from './types.d.ts' */

/** The requested registration lifetime. Closing the connection ends the registration immediately. */
const EXPIRES_SECONDS = 600;
/** The REGISTER timeout, after which the phone tries another gateway. */
const REGISTER_TIMEOUT_MS = 4_000;
/** The retry delay after the credentials were rejected, unless new credentials arrive first. */
const AUTH_RETRY_MS = 30_000;

export class UserAgent {
  /** Whether the phone is registered and can make and receive calls. */
  registered = false;
  /** Whether a gateway has responded on the current connection. That is enough to continue a call. */
  connected = false;
  authFailed = false;
  #callId = randomToken();
  #tag = randomToken();
  #cseq = 0;
  /** The URL of the gateway that last responded to a REGISTER. */
  #connectedUrl = '';
  /** A counter that is used to ignore responses to superseded REGISTER requests. */
  #generation = 0;
  #cancelTimer = () => {};

  /** @param {UserAgentConfig} config @param {UserAgentCallbacks} callbacks */
  constructor({ agent, credentials, urls, url, address, isEmbedded }, callbacks) {
    this.agent = agent;
    this.credentials = credentials;
    this.callbacks = callbacks;
    this.contact = `<sip:${address}@${address}.invalid;transport=ws${isEmbedded ? ';embedded' : ''}>`;
    /** @type {Transport} */
    this.transport = new Transport(urls, {
      onOpen: () => {
        this.transactions.secure = this.transport.url.startsWith('wss:');
        void this.#register();
      },
      onClose: () => this.#setDisconnected(),
      onMessage: (text) => {
        const message = parse(text);
        if (message?.status) this.transactions.handleResponse(message);
        else if (message) this.transactions.handleRequest(message);
      },
      createProbe: () => this.transactions.serializeWithVia(this.#createRequest('OPTIONS', ++this.#cseq)),
    });
    this.#connectedUrl = this.transport.url = url;
    this.transactions = new TransactionLayer((text) => this.transport.send(text), callbacks.onRequest);
  }

  /** Replaces the credentials before they expire. @param {Credentials} credentials */
  setCredentials(credentials) {
    this.credentials = credentials;
    if (this.authFailed) void this.#register();
  }

  /** Unregisters and closes the connection. */
  async unregister() {
    if (this.registered) await this.#sendRegister(0);
    this.close();
  }

  /** Closes the connection without unregistering, because another tab now uses the same contact address. */
  close() {
    this.transport.close();
    this.#setDisconnected();
  }

  /**
   * Sends an out-of-dialog request, authenticates if challenged, and passes all other responses to `onResponse`.
   * @param {Message} request
   * @param {ResponseHandler} onResponse
   */
  sendWithAuth(request, onResponse, authAttempts = 2) {
    this.transactions.start(request, (response) => {
      const challenge = response?.status === 401 ? selectChallenge(response) : undefined;
      // Do not try the same password twice unless the nonce was stale (RFC 3261 22.3).
      if (!challenge || !authAttempts || (request.get('authorization') && challenge.stale !== 'true')) return onResponse(response);
      request.set('cseq', `${request.cseq + 1} ${request.method}`);
      void authorize(request, challenge, this.credentials).then(() => this.sendWithAuth(request, onResponse, authAttempts - 1));
    });
  }

  /** Builds the initial INVITE to a number or a name. @param {string} number @param {string} sdp */
  createInvite(number, sdp) {
    const invite = this.#createRequest('INVITE', 1, `${encodeURIComponent(number)}@`);
    invite.set('call-id', randomToken());
    invite.headers.push(['contact', this.contact]);
    invite.body = sdp;
    return invite;
  }

  /** @param {string} method @param {number} cseq @param {string} [user] the user part of the target URI, including the trailing at sign */
  #createRequest(method, cseq, user = '') {
    const { hostname } = new URL(this.transport.url);
    const addressOfRecord = `<sip:${encodeURIComponent(this.agent)}@${hostname}>`;
    return request(method, `sip:${user}${hostname}`, [
      ['from', `${addressOfRecord};tag=${this.#tag}`], ['to', method === 'REGISTER' ? addressOfRecord : `<sip:${user}${hostname}>`],
      ['call-id', this.#callId], ['cseq', `${cseq} ${method}`],
    ]);
  }

  /** Sends a REGISTER and resolves to its response, or to null on timeout. @param {number} seconds @returns {Promise<Message | null>} */
  #sendRegister(seconds) {
    const register = this.#createRequest('REGISTER', this.#cseq += 3);
    register.headers.push(['contact', `${this.contact};expires=${seconds}`]);
    return new Promise((resolve) => {
      this.sendWithAuth(register, resolve);
      startTimer(REGISTER_TIMEOUT_MS, () => resolve(null));
    });
  }

  async #register() {
    this.#cancelTimer();
    const generation = ++this.#generation;
    const response = await this.#sendRegister(EXPIRES_SECONDS);
    if (generation !== this.#generation) return;
    const status = response?.status ?? 0;
    this.authFailed = status === 401 || status === 403;
    if (response && status < 300) {
      // The response lists all of the agent's bindings, so find this phone's (RFC 3261 10.2.4).
      const binding = response.getAll('contact').find((value) => value.startsWith(this.contact)) ?? '';
      this.#cancelTimer = startTimer((+headerParam(binding, 'expires') || EXPIRES_SECONDS) * 800, () => void this.#register());
      if (this.registered) return;
      this.#setRegistered(true);
    } else if (this.authFailed) {
      this.#setRegistered(false);
      this.#cancelTimer = startTimer(AUTH_RETRY_MS, () => void this.#register());
      // A deactivated user cannot register, but their dialog needs no credentials, so their call continues on a new connection.
      if (this.connected) return;
    } else {
      this.transport.failOver();
      return this.#setDisconnected();
    }

    const sameGateway = this.#connectedUrl === this.transport.url;
    [this.connected, this.#connectedUrl, this.transport.failures] = [true, this.transport.url, 0];
    this.transactions.resendPending();
    this.callbacks.onConnected(sameGateway);
  }

  #setDisconnected() {
    this.connected = false;
    this.#setRegistered(false);
  }

  /** @param {boolean} registered */
  #setRegistered(registered) {
    if (!registered) {
      this.#generation++;
      this.#cancelTimer();
    }
    this.registered = registered;
    this.callbacks.onChange();
  }
}

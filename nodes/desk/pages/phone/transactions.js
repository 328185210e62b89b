// SIP transactions over a reliable transport (RFC 3261 section 17, RFC 6026). Requests are resent only after a reconnection. This module
// does not handle dialogs.

import { Message, randomToken } from './message.js';
import { startTimer } from './timers.js';

/** @import { ClientTransaction, HeaderList, ResponseHandler } from './types.d.ts' */

/** The transaction timeout of 64*T1, used for timers B, F, H, L and M. */
export const TRANSACTION_TIMEOUT_MS = 32_000;
/** The maximum number of incoming requests whose responses are kept for retransmission. */
const SERVER_TRANSACTIONS_MAX = 200;

/**
 * Returns the headers that a response, an ACK or a CANCEL copies from the request (RFC 3261 8.2.6, 9.1, 17.1.1.3).
 * @param {Message} message
 * @param {string[]} extraNames
 */
const copyHeaders = ({ headers }, ...extraNames) =>
  headers.filter(([name]) => ['via', 'from', 'to', 'call-id', 'cseq', ...extraNames].includes(name));

/** @param {Message} invite @param {string} method @param {string} [to] */
function requestFromInvite(invite, method, to = invite.get('to')) {
  const message = new Message({ method, uri: invite.uri }, copyHeaders(invite, 'route', 'max-forwards'));
  message.set('cseq', `${invite.cseq} ${method}`);
  message.set('to', to);
  return message;
}

/** @param {Message} message */
const transactionKey = (message) => `${message.branch} ${message.cseqMethod}`;

/** A server transaction: an incoming request and its latest response. */
export class ServerTransaction {
  status = 0;
  /** Called when the remote party cancels the request. */
  onCancel = () => {};
  /** Retransmits the latest response. */
  retransmit = () => {};

  /** @param {Message} request @param {(text: string) => void} send */
  constructor(request, send) {
    this.request = request;
    this.send = send;
    this.tag = request.toTag || randomToken();
  }

  /** @param {number} status @param {string} reason @param {HeaderList} [extraHeaders] @param {string} [body] */
  respond(status, reason, extraHeaders = [], body) {
    if (this.status >= 200) return;
    this.status = status;
    this.retransmit = () => {
      const response = new Message({ status, reason }, [...copyHeaders(this.request, 'record-route'), ...extraHeaders], body);
      if (!response.toTag) response.set('to', `${response.get('to')};tag=${this.tag}`);
      this.send(String(response));
    };
    this.retransmit();
  }
}

export class TransactionLayer {
  secure = true;
  /** A random host name for the Via header, because a browser does not know its own address (RFC 7118 5.1). */
  #host = `${randomToken()}.invalid`;
  /** @type {Map<string, ClientTransaction>} */
  #clientTransactions = new Map();
  /** @type {Map<string, ServerTransaction>} */
  #serverTransactions = new Map();

  /** @param {(text: string) => void} send @param {(transaction: ServerTransaction) => void} onRequest */
  constructor(send, onRequest) {
    this.send = send;
    this.onRequest = onRequest;
  }

  /** Gives a request a Via header with a new branch, and serializes it. @param {Message} request */
  serializeWithVia(request) {
    const via = `SIP/2.0/${this.secure ? 'WSS' : 'WS'} ${this.#host};branch=z9hG4bK${randomToken()}`;
    request.headers = [['via', via], ...request.headers.filter(([name]) => name !== 'via')];
    return String(request);
  }

  /**
   * Sends a request and resolves to its final response, or to null on timeout.
   * @param {Message} request
   * @returns {Promise<Message | null>}
   */
  request(request) {
    return new Promise((resolve) => this.start(request, (response) => {
      if (!response || response.status >= 200) resolve(response);
    }));
  }

  /**
   * Sends a request and passes every response to `onResponse`, including retransmitted 2xx responses to an INVITE, which each need an ACK.
   * @param {Message} request
   * @param {ResponseHandler} onResponse
   */
  start(request, onResponse) {
    this.#send({ request, onResponse, cancelTimer: () => {} });
  }

  /** Cancels an INVITE. The CANCEL is sent only after a provisional response has arrived (RFC 3261 9.1). @param {Message} invite */
  cancel(invite) {
    const transaction = this.#clientTransactions.get(transactionKey(invite));
    if (!transaction || transaction.accepted) return;
    transaction.cancelled = true;
    this.#restartTimeout(transaction);
    if (transaction.proceeding) void this.request(requestFromInvite(invite, 'CANCEL'));
  }

  /** Resends pending requests as new transactions after a reconnection (RFC 3263 4.3). */
  resendPending() {
    for (const transaction of [...this.#clientTransactions.values()]) {
      if (transaction.accepted) continue;
      this.#remove(transaction);
      transaction.proceeding = false;
      // Other requests are retried by their senders, and a CANCEL is sent again after its INVITE.
      if (/INVITE|BYE/.test(transaction.request.method)) this.#send(transaction);
    }
  }

  /** @param {ClientTransaction} transaction */
  #send(transaction) {
    const { request } = transaction;
    // A CANCEL keeps the Via header of its INVITE.
    const text = request.method === 'CANCEL' ? String(request) : this.serializeWithVia(request);
    this.#clientTransactions.set(transactionKey(request), transaction);
    this.#restartTimeout(transaction);
    this.send(text);
  }

  /** @param {ClientTransaction} transaction */
  #restartTimeout(transaction) {
    transaction.cancelTimer();
    transaction.cancelTimer = startTimer(TRANSACTION_TIMEOUT_MS, () => {
      this.#remove(transaction);
      if (!transaction.accepted) transaction.onResponse(null);
    });
  }

  /** @param {ClientTransaction} transaction */
  #remove(transaction) {
    transaction.cancelTimer();
    this.#clientTransactions.delete(transactionKey(transaction.request));
  }

  /** @param {Message} response */
  handleResponse(response) {
    const { status } = response;
    const transaction = this.#clientTransactions.get(transactionKey(response));
    // A response with more than one Via header is not meant for this phone (RFC 3261 8.1.3.3).
    if (!transaction || response.getAll('via').length > 1 || (transaction.accepted && (status < 200 || status >= 300))) return;
    const { request, onResponse, cancelled, proceeding } = transaction;
    const isInvite = request.method === 'INVITE';
    if (status < 200) {
      transaction.proceeding = true;
      // An INVITE has no timeout while the called phone is ringing.
      if (isInvite && !cancelled) transaction.cancelTimer();
      if (cancelled && !proceeding) void this.request(requestFromInvite(request, 'CANCEL'));
    } else if (isInvite && status < 300) {
      if (!transaction.accepted) this.#restartTimeout(transaction);
      transaction.accepted = true;
    } else {
      if (isInvite) this.send(String(requestFromInvite(request, 'ACK', response.get('to'))));
      this.#remove(transaction);
    }
    onResponse(response);
  }

  /** @param {Message} request */
  handleRequest(request) {
    const { method } = request;
    const keyPrefix = [request.callId, request.fromTag, request.cseq, ''].join(' ');
    // Match by Call-ID, From tag and CSeq instead of by branch, because another gateway may take over from a failed one.
    const invite = this.#serverTransactions.get(`${keyPrefix}INVITE`);
    const existing = this.#serverTransactions.get(keyPrefix + method);
    const transaction = new ServerTransaction(request, this.send);
    if (method === 'CANCEL') {
      transaction.respond(invite ? 200 : 481, 'Cancelled');
      if (invite && invite.status < 200) invite.onCancel();
    } else if (method === 'ACK') {
      // The ACK for an error response is absorbed by the transaction.
      if (!invite || invite.status < 300) this.onRequest(transaction);
    } else if (existing) {
      // The request was resent over a new route, so send responses along that route from now on.
      existing.request = request;
      existing.retransmit();
    } else {
      this.#serverTransactions.set(keyPrefix + method, transaction);
      const [oldest = ''] = this.#serverTransactions.keys();
      if (this.#serverTransactions.size > SERVER_TRANSACTIONS_MAX) this.#serverTransactions.delete(oldest);
      this.onRequest(transaction);
    }
  }
}

// One call: its audio and its SIP dialog, which survives a page reload and a gateway failover.

import { matchesDialog, dialogFromResponse, dialogFromInvite, refreshTarget, inDialogRequest } from './dialog.js';
import { headerParam, parseAddress, uriUser } from './message.js';
import { ALLOW, rejectUnsupported } from './methods.js';
import { QualityMonitor } from './quality.js';
import { RtcSession } from './rtc-session.js';
import { startTimer, sleep } from './timers.js';
import { TRANSACTION_TIMEOUT_MS } from './transactions.js';

/** @import { MediaFailure, OfferPurpose, QualityProblem, Dialog, CallContext, SavedCall, Message, ServerTransaction } from './types.d.ts' */

/** The retransmission timers T1 and T2 (RFC 3261 13.3.1.4). */
const T1_MS = 500;
const T2_MS = 4_000;
/** The interval at which the UPDATE that announces a new connection is repeated. */
const UPDATE_RETRY_MS = 3_000;
/** How long to wait before sending an offer, because a gateway sends its own offer after a failover. */
const REMOTE_OFFER_WAIT_MS = 1_000;
/** The texts in the Reason header of a gateway that hangs up because ICE or DTLS failed, or the audio has died. */
const NO_MEDIA_REASON = /media did not connect|media timeout/;

export class Call {
  /** @type {'ringing' | 'calling' | 'talking' | 'ended'} */
  state = 'ringing';
  caller = '';
  muted = false;
  /** @type {QualityProblem} */
  qualityProblem = '';
  /** Whether the called party's phone is ringing. */
  remoteRinging = false;
  /** The SIP status code with which an outgoing call failed. */
  failureStatus = 0;
  /** The reason why the call ended without audio, if it did. @type {MediaFailure} */
  mediaFailure = '';
  /** Whether the remote party is known to be in the call. It is initially false for a call restored from another page. */
  confirmed = true;
  /** @type {Dialog | undefined} */
  #dialog;
  /** @type {RtcSession | undefined} */
  #rtc;
  /** The initial INVITE of an incoming call. @type {ServerTransaction | undefined} */
  #incomingInvite;
  /** The text of the initial INVITE, until the remote party is known to have received its answer. @type {string | undefined} */
  #unconfirmedInvite;
  /** The initial INVITE of an outgoing call. @type {Message | undefined} */
  #outgoingInvite;
  /** @type {MediaStreamTrack | null | undefined} */
  #track;
  /** Whether an SDP offer from either side is in progress. */
  #negotiating = false;
  /** Whether the media of an earlier peer connection of this call has connected. */
  #hadMedia = false;
  /** Counters of remote offers and of reconnections, used to abandon work that a newer one has superseded. */
  #remoteOffers = 0;
  #reconnects = 0;
  #stopRetransmitting = () => {};
  #quality = new QualityMonitor();

  /** @param {CallContext} context @param {SavedCall} [saved] */
  constructor(context, saved) {
    this.context = context;
    if (!saved?.dialog) return;
    [this.#dialog, this.#unconfirmedInvite] = [saved.dialog, saved.invite];
    Object.assign(this, { state: 'talking', confirmed: false, caller: saved.caller, muted: saved.muted });
  }

  /** @returns {SavedCall | undefined} */
  get snapshot() {
    const { caller, muted, state } = this;
    if (state === 'talking') return { caller, muted, dialog: this.#dialog, invite: this.#unconfirmedInvite };
    return state === 'ringing' ? { invite: this.#unconfirmedInvite } : undefined;
  }

  /** Starts ringing for an incoming call. @param {ServerTransaction} transaction */
  ring(transaction) {
    [this.#incomingInvite, this.#unconfirmedInvite] = [transaction, String(transaction.request)];
    this.#dialog = dialogFromInvite(transaction.request, transaction.tag);
    transaction.onCancel = () => {
      transaction.respond(487, 'Cancelled');
      this.terminate();
    };
    const from = parseAddress(transaction.request.get('from'));
    this.caller = from?.name || uriUser(from?.uri ?? '');
    transaction.respond(180, 'Ringing', this.#contactHeaders);
    this.context.onChange();
  }

  /** Starts an outgoing call. @param {string} number */
  async dial(number) {
    [this.state, this.caller] = ['calling', number];
    this.context.onChange();
    const sdp = await this.#createRtc().createOffer(this.context.network.isPoor);
    if (this.#isEnded) return;
    const invite = this.#outgoingInvite = this.context.userAgent.createInvite(number, sdp);
    this.context.userAgent.sendWithAuth(invite, (response) => void this.#handleInviteResponse(response));
    await this.attachMicrophone();
  }

  async answer() {
    if (this.state !== 'ringing' || !this.#incomingInvite) return;
    this.state = 'talking';
    this.context.onChange();
    if (!await this.#acceptInvite(this.#incomingInvite)) this.terminate();
  }

  /**
   * Answers a call again whose page was unloaded while it was being answered. The first answer may have been sent, in which case the remote
   * party ignores this one, so the call is then resumed like any other.
   * @param {ServerTransaction} transaction the initial INVITE
   */
  async repeatAnswer(transaction) {
    transaction.tag = headerParam(this.#dialog?.local ?? '', 'tag');
    await this.#acceptInvite(transaction);
    this.#stopRetransmitting();
    await this.resume(true);
  }

  hangUp() {
    const { transactions } = this.context.userAgent;
    // The agent answered and gave up waiting for audio.
    if (this.#incomingInvite?.status === 200 && !this.#hadMedia && !this.#rtc?.hasConnected) this.#diagnoseMedia();
    if (this.#outgoingInvite && this.state === 'calling') transactions.cancel(this.#outgoingInvite);
    // Decline an incoming call that has not been answered yet.
    if (this.#incomingInvite && this.#incomingInvite.status < 200) this.#incomingInvite.respond(603, 'Declined');
    else if (this.#dialog && !this.#isEnded) void transactions.request(inDialogRequest(this.#dialog, 'BYE'));
    this.terminate();
  }

  /** Ends the call locally without notifying the remote party. */
  terminate() {
    this.state = 'ended';
    this.#stopRetransmitting();
    this.#rtc?.close();
    this.context.onChange();
  }

  /** @param {boolean} muted */
  mute(muted) {
    this.muted = muted;
    if (this.#track) this.#track.enabled = !muted;
    this.context.onChange();
  }

  /** @param {string} digits */
  sendDtmf(digits) {
    this.#rtc?.sendDtmf(digits);
  }

  /** Sends audio from the current microphone. */
  async attachMicrophone() {
    this.#track = await this.context.microphone();
    if (this.#track) this.#track.enabled = !this.muted;
    if (this.#isEnded) this.context.onChange();
    else await this.#rtc?.setTrack(this.#track);
  }

  /** Returns whether a request belongs to this call. @param {Message} request */
  matches(request) {
    return this.#dialog !== undefined && !this.#isEnded && matchesDialog(this.#dialog, request);
  }

  /** Handles an in-dialog request from the remote party. @param {ServerTransaction} transaction */
  async handleRequest(transaction) {
    const { request } = transaction;
    const { method, body, cseq } = request;
    if (!this.#dialog) return;
    if (method === 'ACK') {
      this.#stopRetransmitting();
      this.#unconfirmedInvite = undefined;
      this.context.onChange();
      // If the INVITE had no offer, the ACK carries the answer to ours (RFC 3261 13.2.1).
      if (body) await this.#applyAnswer(body);
      return;
    }
    // Reject requests that are out of order (RFC 3261 12.2.2).
    if (cseq < this.#dialog.theirs) return transaction.respond(500, 'Out of order');
    this.#dialog.theirs = cseq;
    if (rejectUnsupported(transaction)) return;
    if (method !== 'INVITE') transaction.respond(200, 'OK', this.#contactHeaders);
    if (method === 'BYE' && NO_MEDIA_REASON.test(request.get('reason'))) this.#diagnoseMedia();
    if (method === 'BYE') this.terminate();
    if (method !== 'INVITE') return;
    if (this.#negotiating || this.state === 'ringing') return transaction.respond(491, 'Request pending');
    refreshTarget(this.#dialog, request);
    if (await this.#acceptInvite(transaction)) [this.#remoteOffers, this.confirmed] = [this.#remoteOffers + 1, true];
    this.context.onChange();
  }

  /**
   * Resumes the call after a reconnection: sends an UPDATE to the remote party and restores the audio.
   * @param {boolean} sameGateway whether the gateway is the same as before
   */
  async resume(sameGateway) {
    // A ringing call can be answered only through the gateway that sent its INVITE.
    if (this.state === 'ringing' && !sameGateway) return this.terminate();
    if (this.state !== 'talking' || !this.#dialog) return;
    const [reconnects, remoteOffers, deadline] = [++this.#reconnects, this.#remoteOffers, Date.now() + TRANSACTION_TIMEOUT_MS];
    for (let status = 0; status < 200 || status >= 500;) {
      const pending = this.context.userAgent.transactions.request(inDialogRequest(this.#dialog, 'UPDATE', this.#contactHeaders));
      this.context.onChange();
      status = (await Promise.race([pending, sleep(UPDATE_RETRY_MS)]))?.status ?? 0;
      if (reconnects !== this.#reconnects || this.#isEnded) return;
      if (status === 481 || Date.now() > deadline) return this.terminate();
      if (status >= 500) await sleep(T1_MS);
    }
    [this.confirmed, this.#unconfirmedInvite] = [true, undefined];
    this.context.onChange();
    if (this.#rtc) await sleep(REMOTE_OFFER_WAIT_MS);
    if (reconnects === this.#reconnects && remoteOffers === this.#remoteOffers) await this.#renegotiate('connection');
  }

  /** Checks the audio quality, and renegotiates if the media connection is broken or the network needs another codec. */
  async checkQuality() {
    if (this.state !== 'talking' || !this.#rtc) return;
    const { userAgent, network, onChange } = this.context;
    const stats = await this.#rtc.stats();
    const problem = this.#quality.evaluate(stats, !this.muted);
    network.update(stats);
    const [previous, { disconnected, askedForOpus }] = [this.qualityProblem, this.#rtc];
    this.qualityProblem = disconnected || !userAgent.connected ? 'disconnected' : problem;
    if (this.qualityProblem !== previous) onChange();

    if (!userAgent.connected || !this.confirmed) return;
    if (disconnected) await this.#renegotiate('connection');
    else if (askedForOpus !== network.isPoor) await this.#renegotiate('codec');
  }

  get #isEnded() {
    return this.state === 'ended';
  }

  /** @returns {[string, string][]} */
  get #contactHeaders() {
    return [['contact', this.context.userAgent.contact], ['allow', ALLOW]];
  }

  #diagnoseMedia() {
    this.mediaFailure = this.#rtc?.diagnose() ?? 'lost';
  }

  #newRtc() {
    return new RtcSession(this.context.onTrack, this.context.iceServers, this.#rtc?.hasConnected ?? false);
  }

  #createRtc() {
    return this.#setRtc(this.#newRtc());
  }

  /** @param {RtcSession} rtc */
  #setRtc(rtc) {
    this.#hadMedia ||= this.#rtc?.hasConnected ?? false;
    if (this.#rtc && rtc !== this.#rtc) rtc.replace(this.#rtc);
    this.#quality = new QualityMonitor();
    return this.#rtc = rtc;
  }

  /**
   * Applies the answer to our offer, and hangs up if that fails because the call would have no audio.
   * @param {string} sdp
   * @param {boolean} [early]
   */
  async #applyAnswer(sdp, early) {
    await this.#rtc?.applyAnswer(sdp, early).catch(() => this.hangUp());
  }

  /**
   * Accepts an INVITE and retransmits the 200 until the ACK arrives. If negotiation fails, the previous session stays in effect.
   * @param {ServerTransaction} transaction
   */
  async #acceptInvite(transaction) {
    const { body } = transaction.request;
    // Another gateway has a different DTLS fingerprint, and some browsers cannot change it on an existing connection.
    const rtc = this.#rtc && (!body || this.#rtc.isSamePeer(body)) ? this.#rtc : this.#newRtc();
    this.#negotiating = true;
    if (!body) rtc.restartIce();
    const { isPoor } = this.context.network;
    const sdp = await (body ? rtc.createAnswer(body, isPoor) : rtc.createOffer(isPoor)).catch(() => '');
    this.#negotiating = false;
    if (!sdp || this.#isEnded) {
      if (rtc !== this.#rtc) rtc.close();
      else await rtc.rollback();
      transaction.respond(488, 'Not Acceptable Here');
      return false;
    }
    this.#setRtc(rtc);
    transaction.respond(200, 'OK', this.#contactHeaders, sdp);
    const deadline = Date.now() + TRANSACTION_TIMEOUT_MS;
    /** @param {number} delayMs */
    const scheduleRetransmit = (delayMs) => {
      this.#stopRetransmitting();
      this.#stopRetransmitting = startTimer(delayMs, () => {
        if (Date.now() > deadline) return this.hangUp();
        transaction.retransmit();
        scheduleRetransmit(Math.min(delayMs * 2, T2_MS));
      });
    };
    scheduleRetransmit(T1_MS);
    await this.attachMicrophone();
    return true;
  }

  /** Sends offers until one is accepted or the remote party has sent its own. @param {OfferPurpose} purpose */
  async #renegotiate(purpose) {
    const remoteOffers = this.#remoteOffers;
    while (!this.#negotiating && !this.#isEnded && remoteOffers === this.#remoteOffers) {
      this.#negotiating = true;
      const delayMs = await this.#sendReinvite(purpose).finally(() => { this.#negotiating = false; });
      if (!delayMs) return;
      await sleep(delayMs);
    }
  }

  /** Sends one re-INVITE. Returns the retry delay in milliseconds, or 0 if no retry is needed. @param {OfferPurpose} purpose */
  async #sendReinvite(purpose) {
    const { transactions } = this.context.userAgent;
    const [dialog, rtc] = [this.#dialog, this.#rtc ?? this.#createRtc()];
    if (purpose === 'connection') rtc.restartIce();
    const sdp = await rtc.createOffer(this.context.network.isPoor);
    if (!dialog || this.#isEnded) return 0;
    const invite = inDialogRequest(dialog, 'INVITE', this.#contactHeaders, sdp);
    this.context.onChange();
    /** @type {Message | null} */
    const response = await new Promise((resolve) => transactions.start(invite, (reply) => {
      if (reply && reply.status >= 200 && reply.status < 300) {
        refreshTarget(dialog, reply);
        this.#sendAck(dialog, invite);
      }
      if (!reply || reply.status >= 200) resolve(reply);
    }));
    const status = response?.status ?? 408;
    if (this.#isEnded) return 0;
    if (response && status < 300) {
      if (rtc.isSamePeer(response.body)) {
        await this.#applyAnswer(response.body);
        await this.attachMicrophone();
        return 0;
      }
      // A different gateway answered, so retry with a new peer connection.
      this.#createRtc();
      return 1;
    }
    await rtc.rollback();
    // A 481 means that the dialog is unknown (RFC 3261 12.2.1.2), and a 491 that the remote party has its own offer pending (14.1).
    if (status === 481) this.terminate();
    if (status !== 491 && (status < 500 || purpose === 'codec')) {
      // A call whose codec could not be changed still has audio.
      if (purpose === 'connection' && status !== 481) this.hangUp();
      return 0;
    }
    return status === 491 ? (this.#outgoingInvite ? 2_100 : 1) + Math.random() * 1_900 : T1_MS * 2;
  }

  /** Sends the ACK for a 2xx response (RFC 3261 13.2.2.4). @param {Dialog} dialog @param {Message} invite */
  #sendAck(dialog, { cseq }) {
    const { transactions } = this.context.userAgent;
    transactions.send(transactions.serializeWithVia(inDialogRequest(dialog, 'ACK', [], '', cseq)));
  }

  /** Handles a response to the INVITE of an outgoing call. @param {Message | null} response */
  async #handleInviteResponse(response) {
    const { transactions } = this.context.userAgent;
    const { status, body } = response ?? { status: 408, body: '' };
    if (response && this.#outgoingInvite && status >= 200 && status < 300) {
      const dialog = dialogFromResponse(this.#outgoingInvite, response);
      this.#sendAck(dialog, this.#outgoingInvite);
      // The user hung up while the 2xx response was in transit.
      if (this.#isEnded && !this.#dialog) void transactions.request(inDialogRequest(dialog, 'BYE'));
      if (this.#isEnded || this.#dialog) return;
      [this.#dialog, this.state] = [dialog, 'talking'];
    } else if (this.state !== 'calling') {
      return;
    } else if (status >= 300) {
      // The gateway's own 403 is about the agent's permissions.
      this.failureStatus = status === 403 && response?.get('reason').includes('by the carrier') ? 502 : status;
      return this.terminate();
    }
    this.remoteRinging = status === 180 && !body;
    this.context.onChange();
    if (body) await this.#applyAnswer(body, status < 200);
  }
}

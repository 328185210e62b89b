// A call's audio: one RTCPeerConnection to one remote party. This module does not handle SIP.

import { limitBandwidth, moveOpusFirst, removeComfortNoise } from './sdp-edits.js';
import { sleep } from './timers.js';

/** @import { MediaFailure } from './types.d.ts' */

/** The time limit for ICE gathering. The remote party learns any later candidates from their connectivity checks. */
const ICE_GATHERING_TIMEOUT_MS = 500;

export class RtcSession {
  /** Whether the media has connected at any time. */
  hasConnected = false;
  /** Whether the latest offer or answer asked for Opus. */
  askedForOpus = false;
  #connection;
  #iceServers;
  /** The session that this one replaces, and that carries the audio until this one has connected. @type {RtcSession | undefined} */
  #previous;
  /** Plays the track that has been waiting for the connection. @type {(() => void) | undefined} */
  #startPlayback;

  /**
   * @param {(track: MediaStreamTrack) => void} onTrack
   * @param {() => RTCIceServer[]} iceServers returns the TURN servers with their current credentials
   * @param {boolean} isReplacement whether another session is playing the call's audio
   */
  constructor(onTrack, iceServers, isReplacement) {
    this.#iceServers = iceServers;
    this.#connection = new RTCPeerConnection({ bundlePolicy: 'max-bundle', iceServers: iceServers() });
    this.#connection.ontrack = ({ track }) => {
      if (isReplacement && !this.hasConnected) this.#startPlayback = () => onTrack(track);
      else onTrack(track);
    };
    this.#connection.onconnectionstatechange = () => {
      if (this.hasConnected || this.#connection.connectionState !== 'connected') return;
      this.hasConnected = true;
      this.#requestDscp();
      this.#startPlayback?.();
      this.#previous?.close();
    };
  }

  /** Closes the previous session, but not before this one can carry the audio. @param {RtcSession} previous */
  replace(previous) {
    if (previous.hasConnected && !this.hasConnected) this.#previous = previous;
    else previous.close();
  }

  /** Returns the most likely reason why the media is not connected. @returns {MediaFailure} */
  diagnose() {
    const { localDescription, remoteDescription } = this.#connection;
    if (this.hasConnected) return 'lost';
    // Firefox ignores loopback addresses unless media.peerconnection.ice.loopback is set and the page may always use the microphone.
    if (/Firefox/.test(navigator.userAgent) && /^c=IN IP\d (127\.|::1\s)/m.test(remoteDescription?.sdp ?? '')) return 'firefoxLoopback';
    if (!this.#iceServers().length) return 'noTurn';
    return / typ relay/.test(localDescription?.sdp ?? '') ? 'relayBlocked' : 'turnUnreachable';
  }

  /** Whether the media connection is broken and needs an ICE restart. */
  get disconnected() {
    return ['disconnected', 'failed'].includes(this.#connection.connectionState);
  }

  /** Returns whether an SDP comes from the current remote party rather than from another gateway. @param {string} sdp */
  isSamePeer(sdp) {
    const current = this.#connection.remoteDescription?.sdp;
    return !current || fingerprint(current) === fingerprint(sdp);
  }

  /** Makes the next offer restart ICE. */
  restartIce() {
    // An ICE restart allocates new relays, and the credentials from the start of the call may have expired.
    this.#connection.setConfiguration({ ...this.#connection.getConfiguration(), iceServers: this.#iceServers() });
    this.#connection.restartIce();
  }

  /** Creates an SDP offer. @param {boolean} wantsOpus */
  async createOffer(wantsOpus) {
    if (!this.#connection.getTransceivers().length) this.#connection.addTransceiver('audio');
    this.askedForOpus = wantsOpus;
    const offer = removeComfortNoise(await this.#createLocalDescription());
    return wantsOpus ? limitBandwidth(offer) : offer;
  }

  /**
   * Applies the answer to our offer. An early (provisional) answer may be followed by another.
   * @param {string} sdp
   * @param {boolean} [early]
   */
  async applyAnswer(sdp, early) {
    if (this.#connection.signalingState === 'stable') return;
    await this.#connection.setRemoteDescription({ type: early ? 'pranswer' : 'answer', sdp });
  }

  /** Applies a remote offer and returns the SDP answer. @param {string} sdp @param {boolean} wantsOpus */
  async createAnswer(sdp, wantsOpus) {
    await this.#connection.setRemoteDescription({ type: 'offer', sdp: wantsOpus ? moveOpusFirst(sdp) : sdp });
    this.askedForOpus = wantsOpus;
    for (const transceiver of this.#connection.getTransceivers()) transceiver.direction = 'sendrecv';
    return this.#createLocalDescription();
  }

  /** Rolls back a failed offer from either side, so that the previous session stays in effect. */
  async rollback() {
    if (this.#connection.signalingState !== 'stable') await this.#connection.setLocalDescription({ type: 'rollback' });
  }

  /** Sets the audio track that is sent to the remote party. @param {MediaStreamTrack | null} track */
  async setTrack(track) {
    await this.#connection.getSenders()[0]?.replaceTrack(track);
  }

  /** Sends DTMF digits (RFC 4733). @param {string} digits */
  sendDtmf(digits) {
    this.#connection.getSenders()[0]?.dtmf?.insertDTMF(digits);
  }

  async stats() {
    return [...(await this.#connection.getStats()).values()];
  }

  close() {
    this.#previous?.close();
    this.#connection.ontrack = null;
    this.#connection.close();
  }

  /** Asks the browser to mark its audio as expedited forwarding (RFC 8837). Not every browser and system does. */
  #requestDscp() {
    const sender = this.#connection.getSenders()[0];
    const parameters = sender?.getParameters();
    if (!sender || !parameters) return;
    for (const encoding of parameters.encodings) encoding.networkPriority = 'high';
    sender.setParameters(parameters).catch(() => undefined);
  }

  async #createLocalDescription() {
    await this.#connection.setLocalDescription();
    for (let waited = 0; waited < ICE_GATHERING_TIMEOUT_MS && this.#connection.iceGatheringState !== 'complete'; waited += 10) await sleep(10);
    return this.#connection.localDescription?.sdp ?? '';
  }
}

/** Returns the DTLS fingerprint that identifies the remote party (RFC 8122). @param {string} sdp */
const fingerprint = (sdp) => /^a=fingerprint:(.*)$/m.exec(sdp)?.[1]?.trim().toUpperCase();

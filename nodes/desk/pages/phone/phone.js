// The agent's browser phone. Its calls survive page reloads, gateway failovers and network changes.

import { Call } from './call.js';
import { Devices } from './devices.js';
import { UserAgent } from './user-agent.js';
import { autoAnswerSeconds, parse, randomToken } from './message.js';
import { rejectUnsupported } from './methods.js';
import { NetworkRating } from './network-rating.js';
import { TabLock } from './tab-lock.js';
import { startTimer } from './timers.js';
import { Tones } from './tones.js';
import { ServerTransaction } from './transactions.js';

const STORAGE_KEY = 'cordboard-phone';
const QUALITY_POLL_MS = 2_000;
/** The delay before the connection-lost alarm sounds, so that a quick failover stays silent. */
const ALARM_DELAY_MS = 1_000;
/** A phone that has not connected to a gateway within this time is reported as lost. */
const CONNECT_TIMEOUT_MS = 5_000;
/** A new registration makes a phone active. For this long, live updates may still name the previous one. */
const ACTIVATION_MS = 1_500;

/** @import { DeviceSelection, MediaFailure, SavedCall, PhoneLogin, SavedPhone, PhoneState } from './types.d.ts' */

/**
 * The browser phone. It emits `change` when its visible state changes, `callfailed` with the number and SIP status when an outgoing
 * call fails, and `mediafailed` when a call ends because its audio did not connect.
 */
export class Phone extends EventTarget {
  /** @type {PhoneState} */
  state = 'off';
  /** The reason why the last call had no audio. It is cleared when the next call is answered. @type {MediaFailure} */
  mediaFailure = '';
  /** The TURN servers. @type {RTCIceServer[]} */
  #iceServers;
  /** @type {Call | null} */
  #call = null;
  /** @type {UserAgent | null} */
  #userAgent = null;
  #address = '';
  #isEmbedded;
  /** The contact of the agent's active browser phone, as the cluster reports it. */
  #activeContact = '';
  #isActivating = false;
  /** Whether the user has answered a call that is still ringing in another tab. */
  #answersAfterMove = false;
  /** Whether the phone has connected before or its initial connection timeout has passed. */
  #startupOver = false;
  #alarmOn = false;
  #network = new NetworkRating();
  #devices = new Devices(() => void this.#call?.attachMicrophone());
  #tones = new Tones(this.#devices);
  #tabLock = new TabLock((held) => held ? this.#open() : this.#close('elsewhere'));
  #stopRemoteAudio = () => {};
  #stopAlert = () => {};

  /** @param {{ agent: string, urls: string[], isEmbedded?: boolean } & PhoneLogin} config */
  constructor({ agent, user, password, ice_servers = [], urls, isEmbedded = false }) {
    super();
    this.agent = agent;
    this.urls = urls;
    this.credentials = { user, password };
    this.#iceServers = ice_servers;
    this.#isEmbedded = isEmbedded;
    // Browsers allow audio playback and notification permission requests only after a user gesture.
    const onGesture = () => {
      this.enableAudio();
      if (!isEmbedded && globalThis.Notification?.permission === 'default') void Notification.requestPermission();
    };
    for (const event of ['pointerdown', 'keydown']) addEventListener(event, onGesture, { once: true });
    addEventListener('online', () => { if (this.#userAgent?.connected) this.#userAgent.transport.keepAlive(); });
    addEventListener('storage', ({ key }) => { if (key === STORAGE_KEY && !this.#userAgent) this.#update(); });
  }

  /** The current call, or null. */
  get call() {
    const call = this.#call;
    return call?.confirmed
      ? { caller: call.caller, muted: call.muted, qualityProblem: call.qualityProblem, answered: call.state === 'talking' }
      : null;
  }

  /** Whether stopping the phone would hang up on someone. A call that only rings would be offered to another agent. */
  get isInCall() {
    return this.#call !== null && this.#call.state !== 'ringing';
  }

  /** Whether this tab runs the phone for all tabs of its origin. Another origin or browser may still have the active phone. */
  get hasTabLock() {
    return this.#userAgent !== null;
  }

  /** Whether a call rings in this tab, or in another tab from which `answer` can take it. */
  get canAnswer() {
    if (this.hasTabLock || this.state === 'off') return this.state === 'ringing';
    const { call } = this.#load();
    return Boolean(call?.invite && !call.dialog);
  }

  /** Whether the ringtone is blocked until the user interacts with the page. */
  get autoplayBlocked() {
    return this.#tones.context.state !== 'running';
  }

  /** @param {{ take?: boolean }} [options] `take` moves the phone and its call here from another tab */
  start({ take = false } = {}) {
    if (!this.hasTabLock) {
      if (this.state === 'off' || take) void this.#tabLock.acquire(take);
    } else if (take && !this.#call) {
      // The cluster makes the phone active that connected last.
      this.#close('connecting');
      this.#open();
    }
  }

  /** Allows the ringtone to play. Call it after a user gesture. */
  enableAudio() {
    void this.#tones.context.resume().then(() => this.#update());
  }

  /** Records which of the agent's browser phones receives calls. Any other one is `elsewhere`. @param {string} contact */
  setActiveContact(contact) {
    if (contact === this.#activeContact) return;
    this.#activeContact = contact;
    this.#update();
  }

  async stop() {
    this.#call?.hangUp();
    const userAgent = this.#userAgent;
    this.#userAgent = null;
    await userAgent?.unregister();
    this.#close('off');
    this.#tabLock.release();
  }

  /** Whether a gateway has refused the current SIP credentials. */
  get isRefused() {
    return Boolean(this.#userAgent?.authFailed);
  }

  /** Replaces the SIP and TURN credentials before they expire. @param {PhoneLogin} login */
  setCredentials({ user, password, ice_servers = [] }) {
    this.credentials = { user, password };
    this.#iceServers = ice_servers;
    this.#userAgent?.setCredentials(this.credentials);
  }

  answer() {
    if (this.hasTabLock || !this.canAnswer) return void this.#call?.answer();
    this.#answersAfterMove = true;
    this.start({ take: true });
  }

  hangUp() { this.#call?.hangUp(); }
  /** @param {boolean} muted */
  mute(muted) { this.#call?.mute(muted); }
  /** @param {string} digits */
  sendDtmf(digits) { this.#call?.sendDtmf(digits); }

  /** Dials a number, a colleague, a queue or a feature code. @param {string} number */
  dial(number) {
    if (this.state === 'ready') void this.#newCall()?.dial(number);
  }

  listDevices() { return this.#devices.list().finally(() => this.#update()); }
  /** @param {Partial<DeviceSelection>} selection */
  selectDevices(selection) { this.#devices.select(selection); }
  /** Reports the microphone level, from 0 to 1, until the returned function is called. @param {(level: number) => void} onLevel */
  testMicrophone(onLevel) { return this.#devices.monitorLevel(onLevel).finally(() => this.#update()); }
  testSpeaker() { this.#tones.play('test'); }

  /** Returns the saved state, without the call of another agent. */
  #load() {
    /** @type {SavedPhone} */
    const { agent, address = randomToken(), url = '', call } = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? '{}');
    return { address, url, call: agent === this.agent ? call : undefined };
  }

  #open() {
    const { address, url, call: saved } = this.#load();
    const answers = this.#answersAfterMove;
    [this.#address, this.#answersAfterMove] = [address, false];
    // The INVITE that was ringing, or was being answered, before the page was reloaded.
    let pendingInvite = parse(saved?.invite ?? '');
    const userAgent = this.#userAgent = new UserAgent({ ...this, url, address, isEmbedded: this.#isEmbedded }, {
      onChange: () => this.#update(),
      onConnected: (sameGateway) => {
        const invite = sameGateway ? pendingInvite : null;
        pendingInvite = null;
        if (userAgent.registered) this.#activate();
        if (invite && saved?.dialog) return void this.#call?.repeatAnswer(new ServerTransaction(invite, userAgent.transactions.send));
        if (invite) userAgent.transactions.handleRequest(invite);
        void this.#call?.resume(sameGateway);
        if (invite && answers) this.answer();
      },
      onRequest: (transaction) => this.#handleRequest(transaction),
    });
    // The microphone opens while the phone connects, which shortens the gap in the audio.
    if (saved?.dialog) void this.#newCall(saved)?.attachMicrophone();
    userAgent.transport.open();
    startTimer(CONNECT_TIMEOUT_MS, () => {
      if (this.#userAgent !== userAgent || this.#startupOver) return;
      this.#startupOver = true;
      this.#update();
    });
    this.#update();
  }

  #activate() {
    this.#isActivating = true;
    this.#update();
    startTimer(ACTIVATION_MS, () => {
      this.#isActivating = false;
      if (this.#activeContact) this.#update();
    });
  }

  /** @param {PhoneState} state */
  #close(state) {
    const [userAgent, call] = [this.#userAgent, this.#call];
    this.#userAgent = this.#call = null;
    this.#startupOver = false;
    this.#update(state);
    userAgent?.close();
    // Drop the call only locally, because the tab that now has the phone continues it.
    call?.terminate();
  }

  /** @param {SavedCall} [saved] */
  #newCall(saved) {
    if (!this.#userAgent) return null;
    const call = this.#call = new Call({
      userAgent: this.#userAgent,
      network: this.#network,
      microphone: () => this.#devices.microphone(),
      iceServers: () => this.#iceServers,
      onChange: () => this.#update(),
      onTrack: (track) => {
        this.#stopRemoteAudio();
        this.#stopRemoteAudio = this.#devices.play(new MediaStream([track]), 'speaker');
      },
    }, saved);
    const poll = () => {
      if (call.state === 'ended') return;
      void call.checkQuality();
      startTimer(QUALITY_POLL_MS, poll);
    };
    poll();
    return call;
  }

  /** Handles an incoming request. @param {ServerTransaction} transaction */
  #handleRequest(transaction) {
    const { request } = transaction;
    if (this.#call?.matches(request)) return void this.#call.handleRequest(transaction);
    if (request.method === 'ACK') return;
    if (rejectUnsupported(transaction)) return;
    if (request.toTag || request.method === 'BYE') return transaction.respond(481, 'No such call');
    if (request.method === 'INVITE') {
      // A new INVITE replaces a call that is still ringing.
      if (this.#call?.state === 'ringing') this.#call.hangUp();
      return this.#call ? transaction.respond(486, 'Busy') : this.#ring(transaction);
    }
    transaction.respond(200, 'OK');
  }

  /** Rings for an incoming call, and answers it if the INVITE asks for that, as those of campaigns do. @param {ServerTransaction} transaction */
  #ring(transaction) {
    const [call, seconds] = [this.#newCall(), autoAnswerSeconds(transaction.request)];
    call?.ring(transaction);
    // While the browser blocks audio, the agent would not notice that the microphone is on.
    if (!call || seconds === undefined || this.autoplayBlocked) return;
    const answer = () => {
      if (call.state !== 'ringing') return;
      void call.answer();
      this.#tones.play('autoAnswer');
    };
    if (seconds) startTimer(seconds * 1000, answer);
    else answer();
  }

  /** @returns {PhoneState} */
  #currentState() {
    const [call, userAgent] = [this.#call, this.#userAgent];
    if (!userAgent) return this.state;
    if (call?.confirmed) return call.state === 'ringing' ? 'ringing' : 'talking';
    const isStandby = !this.#isActivating && this.#activeContact !== '' && `<${this.#activeContact}>` !== userAgent.contact;
    if (userAgent.registered) return call ? 'connecting' : isStandby ? 'elsewhere' : 'ready';
    return this.#startupOver || userAgent.authFailed ? 'lost' : 'connecting';
  }

  /** @param {PhoneState} [state] the state to report when the phone is not running in this tab */
  #update(state) {
    const [previousState, call, userAgent] = [this.state, this.#call, this.#userAgent];
    if (call?.state === 'ended') this.#call = null;
    if (call?.state === 'talking' || call?.mediaFailure) this.mediaFailure = call.mediaFailure;
    if (!this.#call) {
      this.#stopRemoteAudio();
      this.#devices.close();
    }
    this.#startupOver ||= userAgent?.registered ?? false;
    this.state = state ?? this.#currentState();
    if (userAgent) {
      const saved = { agent: this.agent, address: this.#address, url: userAgent.transport.url, call: this.#call?.snapshot };
      localStorage.setItem(STORAGE_KEY, JSON.stringify(saved));
    }
    if (this.state !== previousState) {
      this.#stopAlert();
      this.#alarmOn = false;
      this.#stopAlert = this.state === 'ringing' ? notifyIncomingCall(call?.caller ?? '')
        : this.state !== 'lost' ? () => {} : startTimer(ALARM_DELAY_MS, () => {
          this.#alarmOn = true;
          this.#update();
        });
    }
    this.#tones.play(this.state === 'ringing' ? 'ring' : this.#call?.remoteRinging ? 'ringback'
      : call?.failureStatus ? 'busy' : this.#alarmOn ? 'lost' : '');
    if (call?.failureStatus) {
      this.dispatchEvent(new CustomEvent('callfailed', { detail: { number: call.caller, status: call.failureStatus } }));
    }
    if (call?.mediaFailure) this.dispatchEvent(new Event('mediafailed'));
    this.dispatchEvent(new Event('change'));
  }
}

/** Shows the caller in the tab title and in a desktop notification. Returns a function that removes both. @param {string} caller */
function notifyIncomingCall(caller) {
  const [previousTitle, title] = [document.title, `\u{1F4DE} ${caller}`];
  document.title = title;
  const notification = globalThis.Notification?.permission === 'granted'
    ? new Notification(title, { tag: STORAGE_KEY, requireInteraction: true }) : null;
  if (notification) notification.onclick = () => window.focus();
  return () => {
    notification?.close();
    if (document.title === title) document.title = previousTitle;
  };
}

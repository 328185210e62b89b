// Types of the browser phone in this folder, used only by the type checker.
//
// The Content Security Policy must include `trusted-types phone`, because the phone runs its timers in a worker to avoid the throttling of
// hidden tabs.

export type { Devices } from './devices.js';
export type { UserAgent } from './user-agent.js';
export type { Message } from './message.js';
export type { ServerTransaction } from './transactions.js';
export type { PhoneLogin } from '../api/types.ts';
import type { NetworkRating } from './network-rating.js';
import type { UserAgent } from './user-agent.js';
import type { Message } from './message.js';
import type { ServerTransaction } from './transactions.js';

/** SIP headers, with lower-case names. */
export type HeaderList = [name: string, value: string][];

/** The start line of a SIP message: a request's method and URI, or a response's status and reason. */
export interface StartLine {
  method?: string;
  uri?: string;
  status?: number;
  reason?: string;
}

/** A callback that receives a response, or null on timeout. */
export type ResponseHandler = (response: Message | null) => void;

/** A client transaction: an outgoing request that awaits its response. */
export interface ClientTransaction {
  request: Message;
  onResponse: ResponseHandler;
  cancelTimer: () => void;
  /** Whether a provisional response has arrived. */
  proceeding?: boolean;
  cancelled?: boolean;
  /** Whether the INVITE has received a 2xx response, which may be retransmitted. */
  accepted?: boolean;
}

export interface Dialog {
  callId: string;
  /** The From and To headers of outgoing requests, including their tags. */
  local: string;
  remote: string;
  /** The latest local and remote CSeq numbers. */
  cseq: number;
  /** This name is part of the format in local storage. */
  theirs: number;
  routes: string[];
  target: string;
}

/** Credentials for digest authentication only. For a browser phone, `user` includes the expiry time. */
export interface Credentials {
  user: string;
  password: string;
}

export type Challenge = Record<'realm' | 'nonce' | 'algorithm' | 'qop' | 'opaque' | 'stale', string>;

/** The callbacks of a gateway connection. */
export interface TransportCallbacks {
  onOpen: () => void;
  onClose: () => void;
  onMessage: (text: string) => void;
  /** Returns the request to send when the gateway does not answer a keep-alive. */
  createProbe: () => string;
}

/** The settings for a SIP registration. */
export interface UserAgentConfig {
  agent: string;
  credentials: Credentials;
  urls: string[];
  /** The URL of the most recently used gateway. */
  url: string;
  /** The identifier by which gateways recognize this phone across connections. */
  address: string;
  /** Marks the contact, so that the cluster never rings it together with another browser phone. */
  isEmbedded: boolean;
}

export interface UserAgentCallbacks {
  onChange: () => void;
  /** Called when the phone becomes registered, or is refused on a new connection. `sameGateway` is true if the gateway is the same as before. */
  onConnected: (sameGateway: boolean) => void;
  onRequest: (transaction: ServerTransaction) => void;
}

/** The services that the phone provides to a call. */
export interface CallContext {
  userAgent: UserAgent;
  network: NetworkRating;
  microphone: () => Promise<MediaStreamTrack | null>;
  /** Returns the TURN servers with their current credentials. */
  iceServers: () => RTCIceServer[];
  onChange: () => void;
  onTrack: (track: MediaStreamTrack) => void;
}

/** Why the phone sends a re-INVITE: to restore the media connection with an ICE restart, or only to change the codec. */
export type OfferPurpose = 'connection' | 'codec';

/** The call state that is saved across a reload: the dialog, the INVITE of a ringing call, or both until the answer is acknowledged. */
export interface SavedCall {
  caller?: string;
  muted?: boolean;
  dialog?: Dialog | undefined;
  invite?: string | undefined;
}

/** The phone state that is saved in local storage. */
export interface SavedPhone {
  agent?: string;
  address?: string;
  url?: string;
  call?: SavedCall;
}

/** The selected device IDs; empty means the browser's default. The ringer is a second output for the ringtone; empty means none. */
export interface DeviceSelection {
  microphone: string;
  speaker: string;
  ringer: string;
}

/** The total duration in seconds, followed by the repeating pattern as pairs of frequency and duration. A frequency of 0 is silence. */
export type Tone = [number, ...[hertz: number, seconds: number][]];

/** A call's audio quality problem, or an empty string if there is none. */
export type QualityProblem = '' | 'disconnected' | 'silentMicrophone' | 'packetLoss' | 'ownNetwork' | 'otherNetwork' | 'jitter' | 'highLatency';

/** The reason why a call's media is not connected, or an empty string if it has not failed. */
export type MediaFailure = '' | 'noTurn' | 'turnUnreachable' | 'relayBlocked' | 'firefoxLoopback' | 'lost';

export type PhoneState = 'off' | 'elsewhere' | 'connecting' | 'ready' | 'ringing' | 'talking' | 'lost';

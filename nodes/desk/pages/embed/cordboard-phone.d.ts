// The types of /embed/cordboard-phone.js, the script that embeds Cordboard's phone in a web application and controls it.

export interface PhoneOptions {
  /** The tenant whose agents log in. The default is `main`. */
  tenant?: string;
  /** The name or the `login_name` of the agent who is logged in to your application. The phone then refuses the session of any other user. */
  user?: string;
}

export interface Agent {
  name: string;
  /** The display name. */
  title: string;
  /** The agent's state, such as `logged-out`, `ready`, `not-ready`, `reserved`, `talking`, `held` or `wrap-up`. */
  status: string;
  /** The reason of the current or the next break. */
  reason: string;
  /** The break reasons that the agent can choose. If the list is empty, any reason is accepted. */
  breakReasons: string[];
}

export interface Call {
  /** The call's ID, as in the REST API, in webhooks and in the history. */
  callId: string;
  direction: 'inbound' | 'outbound' | 'internal';
  /** A call is `ringing` until the agent answers it, and `dialling` until the called party does. */
  state: 'ringing' | 'dialling' | 'connected' | 'held';
  /** The other party's phone number. It is empty if the caller withholds it. */
  number: string;
  /** The other party's name, if it is known. */
  name: string;
  /** The name of the call's queue, if it has one. */
  queue: string;
  /** The name of the campaign that placed the call, if one did. */
  campaign: string;
  /** The call variables that are not secret. */
  variables: Record<string, string>;
}

export interface PhoneState {
  /** The logged-in agent, or null if nobody is logged in. */
  agent: Agent | null;
  /**
   * The browser phone of this tab. It is `elsewhere` if another tab or the desk has the active phone, `off` if the agent uses an external
   * phone or is not logged in, and `lost` if no gateway is reachable.
   */
  phone: 'off' | 'elsewhere' | 'connecting' | 'ready' | 'ringing' | 'talking' | 'lost';
  muted: boolean;
  calls: Call[];
}

/** The events of a call fire once, in one tab, and not again after a page load. Their listeners may therefore navigate or open a tab. */
export interface PhoneEvents {
  /** Fires in every tab, after each page load and after each change. */
  state: PhoneState;
  /** A call has reached the agent, or the agent has placed one. */
  call: Call;
  /** The agent is connected with the other party. */
  connected: Call;
  /** The call has ended for this agent, or has been transferred. */
  ended: Call;
  /** The phone did not load. The script keeps trying. */
  error: PhoneError;
}

export type TransferTarget = { agent: string } | { queue: string } | { number: string };

/** The reason why a method has failed. */
export class PhoneError extends Error {
  /** The name of a gRPC status code, such as `Unauthenticated`, `InvalidArgument`, `FailedPrecondition` or `Unavailable`. */
  readonly code: string;
}

/** The embedded phone. Its methods wait until it has loaded, and reject with a `PhoneError`. */
export class CordboardPhone {
  /** Adds the phone's frame to `container`, which it fills. It needs about 360 by 600 pixels. */
  constructor(container: Element, options?: PhoneOptions);

  /** The latest state, or null until the phone has loaded. */
  readonly state: PhoneState | null;

  /** Adds a listener, and returns a function that removes it. */
  on<Name extends keyof PhoneEvents>(name: Name, listener: (detail: PhoneEvents[Name]) => void): () => void;

  /** Changes the agent's status. `reason` is the break reason for `not-ready`. */
  setStatus(status: 'ready' | 'not-ready' | 'logged-out', reason?: string): Promise<void>;
  /** Places a call from the agent's active phone, and returns its ID. */
  dial(number: string, variables?: Record<string, string>): Promise<string>;
  /** Answers the ringing call. If it rings in another tab of this application, the phone moves to this tab. */
  answer(): Promise<void>;
  /** Ends the current call, or declines it while it rings. */
  hangUp(): Promise<void>;
  /** Puts the current call on hold, or resumes it with `false`. */
  hold(isHeld?: boolean): Promise<void>;
  /** Mutes the microphone, or unmutes it with `false`. */
  mute(isMuted?: boolean): Promise<void>;
  /** Sends DTMF digits to the other party. */
  sendDtmf(digits: string): Promise<void>;
  /** Transfers the current call without a consultation (a blind transfer). */
  transfer(target: TransferTarget): Promise<void>;
  /** Adds call variables to the current call, or changes them. */
  setVariables(variables: Record<string, string>): Promise<void>;
  /** Sets the disposition and the note of a call. The default is the agent's current or latest call. */
  setDisposition(disposition: string, options?: { note?: string, callId?: string }): Promise<void>;
  /** Logs the agent out of the queues, and ends the login of the phone and the desk in this browser. A call in progress continues. */
  logOut(): Promise<void>;
  /** Removes the frame. A call continues as it does after a page load, if a new phone is created in time. */
  destroy(): void;
}

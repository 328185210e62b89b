// The script that a web application imports to embed the phone. `cordboard-phone.d.ts` documents it. It is served as one file, so it imports
// only types.
//
// Browsers may deny storage and Web Locks to a frame of another site. The script therefore lends the frame those of the application.
import type * as Api from './cordboard-phone.d.ts';
import type { Commands, FrameMessage, Hello, HostMessage, StorageArea, Welcome } from './protocol.ts';

const DESK_ORIGIN = new URL(import.meta.url).origin;
/** How long the frame may take to start before it is loaded again. */
const LOAD_TIMEOUT_MS = 10_000;
/** How long a tab that loads its next page keeps its claim to the phone. The other tabs wait longer than that in `tab-lock.js`. */
const RESERVATION_MS = 4_000;
/** The storage key for the time at which the tab with the phone left its page. */
const RESERVATION_KEY = 'left-at';

export class PhoneError extends Error implements Api.PhoneError {
  constructor(readonly code: string, message: string) {
    super(message);
  }
}

interface PendingCommand {
  message: HostMessage;
  resolve: (value: never) => void;
  reject: (error: PhoneError) => void;
}

export class CordboardPhone implements Api.CordboardPhone {
  state: Api.PhoneState | null = null;

  readonly #container: Element;
  readonly #url: string;
  /** The prefix of the storage keys, and the name of the Web Lock. */
  readonly #prefix: string;
  readonly #events = new EventTarget();
  readonly #lifetime = new AbortController();
  readonly #commands = new Map<number, PendingCommand>();
  /** The functions that release the frame's locks, by request ID. */
  readonly #locks = new Map<number, () => void>();
  #lastCommand = 0;
  #frame: HTMLIFrameElement | undefined;
  #port: MessagePort | undefined;
  #loadTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(container: Element, { tenant = 'main', user }: Api.PhoneOptions = {}) {
    if (!isSecureContext) throw new PhoneError('FailedPrecondition', 'the phone cannot be embedded in an insecure page; serve the page over HTTPS');
    this.#container = container;
    this.#url = `${DESK_ORIGIN}/embed?${new URLSearchParams({ tenant, ...user && { user } })}`;
    this.#prefix = `cordboard ${DESK_ORIGIN} ${tenant} `;

    const options = { signal: this.#lifetime.signal, capture: true };
    addEventListener('message', ({ source, origin, data }) => {
      if (source === this.#frame?.contentWindow && origin === DESK_ORIGIN && data === 'cordboard-hello' satisfies Hello) this.#connect();
    }, options);
    addEventListener('storage', ({ storageArea, key, newValue }) => {
      if (storageArea === localStorage && key?.startsWith(this.#prefix)) this.#post({ type: 'storage', key: key.slice(this.#prefix.length), value: newValue });
    }, options);
    for (const gesture of ['click', 'keydown']) addEventListener(gesture, () => this.#post({ type: 'gesture' }), options);
    // A page in the back/forward cache must not keep the phone.
    addEventListener('pagehide', () => this.#unload(), options);
    addEventListener('pageshow', ({ persisted }) => persisted && this.#load(), options);
    this.#load();
  }

  on<Name extends keyof Api.PhoneEvents>(name: Name, listener: (detail: Api.PhoneEvents[Name]) => void): () => void {
    const handle = (event: Event): void => listener((event as CustomEvent).detail);
    this.#events.addEventListener(name, handle);
    return () => this.#events.removeEventListener(name, handle);
  }

  readonly setStatus = this.#command('setStatus');
  readonly dial = this.#command('dial');
  readonly answer = this.#command('answer');
  readonly hangUp = this.#command('hangUp');
  readonly hold = this.#command('hold');
  readonly mute = this.#command('mute');
  readonly sendDtmf = this.#command('sendDtmf');
  readonly transfer = this.#command('transfer');
  readonly setVariables = this.#command('setVariables');
  readonly setDisposition = this.#command('setDisposition');
  readonly logOut = this.#command('logOut');

  destroy(): void {
    this.#lifetime.abort();
    this.#unload();
    this.#rejectCommands(new PhoneError('Cancelled', 'the phone was destroyed'));
  }

  #command<Name extends keyof Commands>(name: Name): Commands[Name] {
    const send = (...values: unknown[]): Promise<never> => new Promise((resolve, reject) => {
      if (this.#lifetime.signal.aborted) throw new PhoneError('Cancelled', 'the phone was destroyed');
      // A method that is used as an event listener receives an event, which cannot be posted.
      const message: HostMessage = { type: 'command', id: ++this.#lastCommand, name, values: structuredClone(values.filter((it) => !(it instanceof Event))) };
      this.#commands.set(message.id, { message, resolve, reject });
      this.#post(message);
    });
    return send;
  }

  #load(): void {
    this.#unload();
    const frame = this.#frame = Object.assign(document.createElement('iframe'), { src: this.#url, title: 'Cordboard', allow: 'microphone; autoplay; speaker-selection; hid' });
    Object.assign(frame.style, { display: 'block', width: '100%', height: '100%', border: '0' });
    this.#container.append(frame);

    // Browsers do not tell a page why its frame was refused.
    this.#loadTimer = setTimeout(() => {
      const error = new PhoneError('Unavailable', `the phone did not load; check that ${DESK_ORIGIN} is reachable and that embed_origins lists ${location.origin}`);
      this.#rejectCommands(error);
      this.#events.dispatchEvent(new CustomEvent('error', { detail: error }));
      if (this.#frame === frame) this.#load();
    }, LOAD_TIMEOUT_MS);
  }

  #unload(): void {
    clearTimeout(this.#loadTimer);
    this.#disconnect();
    this.#frame?.remove();
    this.#frame = undefined;
  }

  #connect(): void {
    clearTimeout(this.#loadTimer);
    this.#disconnect();
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    port1.onmessage = ({ data }) => this.#receive(data, port1);

    const welcome: Welcome = { type: 'cordboard-welcome', storage: { localStorage: this.#items('localStorage'), sessionStorage: this.#items('sessionStorage') } };
    this.#frame?.contentWindow?.postMessage(welcome, DESK_ORIGIN, [port2]);
    for (const { message } of this.#commands.values()) this.#post(message);
  }

  #disconnect(): void {
    if (!this.#port) return;
    this.#port.close();
    [this.#port, this.state] = [undefined, null];
    // The frame may have executed them, so they must not be sent again.
    this.#rejectCommands(new PhoneError('Unavailable', 'the phone was unloaded before it replied'));

    const now = String(Date.now());
    if (this.#locks.size) for (const storage of [localStorage, sessionStorage]) storage.setItem(this.#prefix + RESERVATION_KEY, now);
    for (const release of this.#locks.values()) release();
    this.#locks.clear();
  }

  #receive(message: FrameMessage, port: MessagePort): void {
    switch (message.type) {
      case 'result': {
        const command = this.#commands.get(message.id);
        this.#commands.delete(message.id);
        return message.error ? command?.reject(new PhoneError(message.error.code, message.error.message)) : command?.resolve(message.value as never);
      }
      case 'event':
        if (message.name === 'state') this.state = message.detail as Api.PhoneState;
        return void this.#events.dispatchEvent(new CustomEvent(message.name, { detail: message.detail }));
      case 'store': {
        const [storage, key] = [window[message.area], this.#prefix + message.key];
        return message.value === null ? storage.removeItem(key) : storage.setItem(key, message.value);
      }
      case 'lock': return this.#requestLock(message.id, message.options, port);
      case 'unlock':
        this.#locks.get(message.id)?.();
        return void this.#locks.delete(message.id);
    }
  }

  /** Requests the phone's lock. While the tab that had it is between two pages, only that tab gets it, unless the user moves the phone. */
  #requestLock(id: number, options: LockOptions, port: MessagePort): void {
    const reply = (outcome: 'granted' | 'unavailable' | 'stolen'): void => port.postMessage({ type: 'lock', id, outcome } satisfies HostMessage);
    const key = this.#prefix + RESERVATION_KEY;
    const leftAt = localStorage.getItem(key);
    const isReserved = Boolean(options.ifAvailable) && Math.abs(Date.now() - Number(leftAt)) < RESERVATION_MS;
    if (isReserved && sessionStorage.getItem(key) !== leftAt) return reply('unavailable');

    // A request without options only waits until the lock is free.
    const keepsLock = options.ifAvailable || options.steal;
    // Another tab may have got the lock before it saw the reservation.
    const steals = isReserved || options.steal;
    if (steals) localStorage.removeItem(key);
    navigator.locks.request(this.#prefix, steals ? { steal: true } : options, (lock) => {
      if (port !== this.#port) return undefined;
      reply(lock ? 'granted' : 'unavailable');
      return lock && keepsLock ? new Promise<void>((release) => this.#locks.set(id, release)) : undefined;
    }).catch(() => {
      if (port === this.#port) this.#locks.delete(id);
      reply('stolen');
    });
  }

  #items(area: StorageArea): Record<string, string> {
    const own = Object.entries<string>(window[area]).filter(([key]) => key.startsWith(this.#prefix));
    return Object.fromEntries(own.map(([key, value]) => [key.slice(this.#prefix.length), value]));
  }

  #rejectCommands(error: PhoneError): void {
    for (const { reject } of this.#commands.values()) reject(error);
    this.#commands.clear();
  }

  #post(message: HostMessage): void {
    this.#port?.postMessage(message);
  }
}

// The WebSocket for live updates. It reconnects at random times, so that the tabs of a failed desk server do not all return at once.
import { ApiError, openSocket } from './client.ts';
import { loadSession } from './session-activity.ts';
import type { DeskUpdate, ViewUpdate } from './types.ts';

/** A message from the desk server. Both lists are empty in a heartbeat. */
export interface LiveMessage {
  at_ms: number;
  /** The period over which this server's tabs should spread their reconnects. It grows with their number. */
  reconnect_ms: number;
  /** Changes to the user's own rows. */
  updates: DeskUpdate[];
  views: ViewUpdate[];
}

interface ConnectionHandlers {
  /** A desk server of the previous release sends a bare `DeskUpdate`, with every row that the user may see. */
  onMessage: (message: LiveMessage | DeskUpdate) => void;
  onSessionEnded: () => void;
}

/** A socket that is silent for this long is replaced. No close event arrives after the computer sleeps or changes networks. */
const SOCKET_TIMEOUT_MS = 12_000;
const RECONNECT_MS_DEFAULT = 1000;
/** The longest delays after the first failed attempt, and after any number of them. */
const BACKOFF_FIRST_MS = 1000;
const BACKOFF_MAX_MS = 5000;

const CLOSE_INVALID_VIEWS = 4400;
const CLOSE_SESSION_ENDED = 4401;
/** The shortest delay after these close codes. A password change ends the session shortly before its response sets a new cookie. */
const CLOSE_DELAYS_MS: Record<number, number> = { [CLOSE_INVALID_VIEWS]: 5000, [CLOSE_SESSION_ENDED]: 200 };

export class LiveConnection {
  #socket: WebSocket | undefined;
  /** The timeout of a silent socket or, while there is no socket, the time of the next attempt. */
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Counts the calls of `close`, so that a late session check has no effect after a new login. */
  #generation = 0;
  #isOpen = false;
  #reconnectMs = RECONNECT_MS_DEFAULT;
  #failedAttempts = 0;
  /** Whether the server has answered on this socket, and whether it accepts views. */
  #protocol: 'unknown' | 'views' | 'released' = 'unknown';
  #sentViews = '';

  /** `allCalls` asks a desk server of the previous release for the calls that no agent is handling. */
  constructor(private readonly allCalls: boolean, private readonly handlers: ConnectionHandlers) {}

  open(): void {
    this.#isOpen = true;
    this.#connect();
  }

  close(): void {
    this.#isOpen = false;
    this.#generation += 1;
    this.#disconnect();
  }

  /** Skips the wait before the first attempt to reconnect. */
  reconnectNow(): void {
    if (this.#isOpen && !this.#socket && !this.#failedAttempts) this.#connect();
  }

  /** Sends the list of views, unless the server already has it or cannot use it. */
  sendViews(json: string): void {
    if (this.#protocol !== 'views' || json === this.#sentViews) return;
    this.#sentViews = json;
    this.#socket?.send(json);
  }

  #connect(path = '/live?v=2'): void {
    this.#disconnect();
    const socket = openSocket(path);
    this.#socket = socket;
    this.#restartTimeout();

    socket.addEventListener('message', (event) => this.#socket === socket && this.#receive(JSON.parse(event.data), path));
    socket.addEventListener('close', (event) => this.#socket === socket && this.#scheduleReconnect(event.code));
  }

  #disconnect(): void {
    clearTimeout(this.#timer);
    const socket = this.#socket;
    this.#socket = undefined;
    this.#protocol = 'unknown';
    this.#sentViews = JSON.stringify({ views: [] });
    socket?.close();
  }

  #restartTimeout(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#scheduleReconnect(0), SOCKET_TIMEOUT_MS);
  }

  #receive(message: LiveMessage | DeskUpdate, path: string): void {
    const hasViews = 'updates' in message;
    // The previous release recognises only this exact address.
    const allCallsPath = '/live?calls=true';
    if (!hasViews && this.allCalls && path !== allCallsPath) return this.#connect(allCallsPath);

    this.#protocol = hasViews ? 'views' : 'released';
    this.#reconnectMs = hasViews ? message.reconnect_ms : RECONNECT_MS_DEFAULT;
    this.#failedAttempts = 0;
    this.#restartTimeout();
    this.handlers.onMessage(message);
  }

  #scheduleReconnect(closeCode: number): void {
    const hasFailed = this.#protocol === 'unknown';
    const hasSessionEnded = closeCode === CLOSE_SESSION_ENDED;
    this.#disconnect();

    if (hasFailed) this.#failedAttempts += 1;
    const backoffMs = Math.min(BACKOFF_MAX_MS, BACKOFF_FIRST_MS * 2 ** (this.#failedAttempts - 1));
    // The end of a session concerns one user, who should not wait for the other tabs.
    const spreadMs = hasSessionEnded ? CLOSE_DELAYS_MS[CLOSE_SESSION_ENDED] ?? 0 : this.#reconnectMs;
    const periodMs = hasFailed ? Math.max(backoffMs, spreadMs) : spreadMs;

    // Browsers do not report why a WebSocket was refused. A reconnect that succeeds needs no such request.
    if (hasFailed && !hasSessionEnded) void this.#checkSession();
    this.#timer = setTimeout(() => {
      if (hasSessionEnded) void this.#checkSession();
      this.#connect();
    }, (CLOSE_DELAYS_MS[closeCode] ?? 0) + Math.random() * periodMs);
  }

  async #checkSession(): Promise<void> {
    const generation = this.#generation;
    try {
      await loadSession();
    } catch (error) {
      if (error instanceof ApiError && error.code === 'Unauthenticated' && generation === this.#generation) this.handlers.onSessionEnded();
    }
  }
}

// The frame's connection to the host. It replaces the frame's storage and Web Locks with the host's, so that the desk's phone and components
// work unchanged where the browser denies both to a frame of another site.
import type { FrameMessage, Hello, HostMessage, StorageArea, Welcome } from './protocol.ts';

type SimpleStorage = Pick<Storage, 'getItem' | 'setItem' | 'removeItem'>;
type MessageOf<Type> = Extract<HostMessage, { type: Type }>;

/** Waits for the host's script. The browser has loaded this frame only if the tenant lists the origins of all its ancestors. */
export function connectToHost(): Promise<HostConnection> {
  return new Promise((resolve) => {
    addEventListener('message', function onMessage({ source, origin, data, ports: [port] }: MessageEvent<Welcome | undefined>) {
      if (source !== parent || data?.type !== 'cordboard-welcome' || !port) return;
      removeEventListener('message', onMessage);
      resolve(new HostConnection(origin, port, data.storage));
    });
    parent.postMessage('cordboard-hello' satisfies Hello, '*');
  });
}

export class HostConnection {
  /** The frame's own storage, which the host cannot read, or else the host's. */
  readonly tokenStorage: SimpleStorage;
  readonly #messages = new EventTarget();
  #lastLock = 0;

  constructor(readonly origin: string, private readonly port: MessagePort, items: Welcome['storage']) {
    const ownStorage = ownLocalStorage();
    for (const area of ['localStorage', 'sessionStorage'] as const) Object.defineProperty(window, area, { value: this.#borrowStorage(area, items[area]) });
    Object.defineProperty(navigator, 'locks', { value: { request: this.#requestLock } });
    this.tokenStorage = ownStorage ?? localStorage;
    port.addEventListener('message', ({ data }: MessageEvent<HostMessage>) => this.#messages.dispatchEvent(new CustomEvent(data.type, { detail: data })));
  }

  /** Begins to deliver the host's messages, including those that have been waiting. */
  start(): void {
    this.port.start();
  }

  post(message: FrameMessage): void {
    this.port.postMessage(message);
  }

  /** Adds a listener, and returns a function that removes it. */
  on<Type extends HostMessage['type']>(type: Type, listener: (message: MessageOf<Type>) => void): () => void {
    const handle = (event: Event): void => listener((event as CustomEvent).detail);
    this.#messages.addEventListener(type, handle);
    return () => this.#messages.removeEventListener(type, handle);
  }

  #borrowStorage(area: StorageArea, initial: Record<string, string>): SimpleStorage {
    const items = new Map<string, string | null>(Object.entries(initial));
    const store = (key: string, value: string | null): void => {
      items.set(key, value);
      this.post({ type: 'store', area, key, value });
    };
    if (area === 'localStorage') {
      this.on('storage', ({ key, value }) => {
        items.set(key, value);
        dispatchEvent(new StorageEvent('storage', { key, newValue: value }));
      });
    }
    return { getItem: (key) => items.get(key) ?? null, setItem: store, removeItem: (key) => store(key, null) };
  }

  /** Works like `navigator.locks.request`, for the phone's one lock. */
  readonly #requestLock = (_name: string, ...rest: [LockOptions, LockGrantedCallback<unknown>] | [LockGrantedCallback<unknown>]): Promise<unknown> => {
    const [options, callback] = rest.length === 1 ? [{}, rest[0]] : rest;
    const id = ++this.#lastLock;
    const { promise, resolve, reject } = Promise.withResolvers();
    const stopListening = this.on('lock', (message) => {
      if (message.id !== id) return;
      if (message.outcome === 'stolen') reject(new DOMException('another tab has taken the lock', 'AbortError'));
      else void Promise.resolve(callback(message.outcome === 'granted' ? { name: '', mode: 'exclusive' } : null)).then(resolve);
    });
    this.post({ type: 'lock', id, options });
    return promise.finally(() => {
      stopListening();
      this.post({ type: 'unlock', id });
    });
  };
}

function ownLocalStorage(): Storage | undefined {
  try {
    return window.localStorage;
  } catch {
    return undefined;
  }
}

// The frame's login. A pop-up logs the user in with the desk's cookie, and posts the frame a session that has only the agent role.
import { ApiError, rpc, setBearerToken } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import type { HostConnection } from './host-connection.ts';

export const LOGIN_PATH = '/embed/login';
export const POPUP_FEATURES = 'popup,width=440,height=620';
/** The tenant whose phone is embedded. */
export const tenant = new URLSearchParams(location.search).get('tenant') || 'main';

/** The average retry interval while no node responds. It is short, because a call may be waiting for its audio. */
const RETRY_MS = 1000;

/** It emits `change` when the session changes. All tabs of the host share the token. */
export class EmbedLogin extends EventTarget {
  /** It is undefined until the stored token has been checked, and null if nobody is logged in. */
  session: Session | null | undefined;
  /** True if the latest check of the stored token found no node. */
  isUnreachable = false;
  readonly #key: string;
  #token = '';
  #popup: Window | null = null;

  constructor(private readonly host: HostConnection) {
    super();
    this.#key = `token ${tenant} ${host.origin}`;
    addEventListener('storage', ({ key, newValue }) => key === this.#key && newValue && this.#resume(newValue));
    addEventListener('message', ({ source, origin, data }: MessageEvent<Session>) => {
      if (source && source === this.#popup && origin === location.origin) this.accept(data);
    });
    const token = host.tokenStorage.getItem(this.#key);
    if (token) void this.#resume(token);
    else this.session = null;
  }

  /** Returns false if the browser has blocked the pop-up. */
  openPopup(): boolean {
    this.#popup = open(`${LOGIN_PATH}?${new URLSearchParams({ tenant, origin: this.host.origin })}`, '_blank', POPUP_FEATURES);
    return this.#popup !== null;
  }

  /** Uses a new or renewed session, if it was issued for this host and this tenant. */
  readonly accept = (session: Session): void => {
    if (session.embed_origin !== this.host.origin || (session.tenant || 'main') !== tenant) return this.end();
    if (session.token) {
      this.#useToken(session.token);
      this.host.tokenStorage.setItem(this.#key, session.token);
    }
    this.#setSession(session);
  };

  /** Forgets a session that has ended. */
  readonly end = (): void => {
    // Another tab may already have stored the token of the next login.
    if (this.host.tokenStorage.getItem(this.#key) === this.#token) this.host.tokenStorage.removeItem(this.#key);
    this.#token = '';
    this.#setSession(null);
  };

  async #resume(token: string): Promise<void> {
    this.#useToken(token);
    while (this.#token === token) {
      try {
        const session = await rpc('Desk/GetSession');
        return this.#token === token ? this.accept(session) : undefined;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (error.code === 'Unauthenticated' && this.#token === token) return this.end();
      }
      this.isUnreachable = true;
      this.dispatchEvent(new Event('change'));
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS * (0.5 + Math.random())));
    }
  }

  #useToken(token: string): void {
    this.#token = token;
    setBearerToken(token);
  }

  #setSession(session: Session | null): void {
    [this.session, this.isUnreachable] = [session, false];
    this.dispatchEvent(new Event('change'));
  }
}

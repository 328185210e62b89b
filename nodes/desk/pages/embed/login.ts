// The frame's login. A pop-up logs the user in with the desk's cookie, and posts the frame a session that has only the agent role.
import { ApiError, setBearerToken } from '../api/client.ts';
import { loadSession } from '../api/session-activity.ts';
import type { Session } from '../api/types.ts';
import { loginName } from '../shell/app-context.ts';
import { LOGIN_PATH, POPUP_FEATURES } from '../shell/sso.ts';
import type { HostConnection } from './host-connection.ts';

/** The tenant whose phone is embedded. */
export const tenant = new URLSearchParams(location.search).get('tenant') || 'main';
/** The only user who may log in, if the host names one. */
export const expectedUser = new URLSearchParams(location.search).get('user') ?? '';

/** The average retry interval while no node responds. It is short, because a call may be waiting for its audio. */
const RETRY_MS = 1000;

export function isExpectedUser(session: Session): boolean {
  return !expectedUser || [session.name, loginName(session), session.login_name].some((name) => name.toLowerCase() === expectedUser.toLowerCase());
}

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
    // Each expected user has their own token, so that a login in another tab cannot replace the phone during a call.
    this.#key = `token ${tenant} ${host.origin} ${expectedUser.toLowerCase()}`.trim();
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
    // A session that has ended is kept only during a call, which another user's login would end.
    const user = this.session?.name ?? expectedUser;
    this.#popup = open(`${LOGIN_PATH}?${new URLSearchParams({ tenant, user, origin: this.host.origin })}`, '_blank', POPUP_FEATURES);
    return this.#popup !== null;
  }

  /** Uses a new or renewed session, if it was issued for this host, this tenant and the expected user. */
  readonly accept = (session: Session): void => {
    if (session.embed_origin !== this.host.origin || (session.tenant || 'main') !== tenant || !isExpectedUser(session)) return this.end();
    if (session.token) {
      this.#useToken(session.token);
      this.host.tokenStorage.setItem(this.#key, session.token);
    }
    this.#setSession(session);
  };

  /** Forgets a session that has ended. */
  readonly end = (): void => {
    this.forgetToken();
    this.#setSession(null);
  };

  /** Keeps the next page load from resuming the session. */
  forgetToken(): void {
    // Another tab may already have stored the token of the next login.
    if (this.host.tokenStorage.getItem(this.#key) === this.#token) this.host.tokenStorage.removeItem(this.#key);
    this.#token = '';
  }

  async #resume(token: string): Promise<void> {
    this.#useToken(token);
    while (this.#token === token) {
      try {
        const session = await loadSession();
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

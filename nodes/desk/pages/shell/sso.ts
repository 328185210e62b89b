// SSO (OIDC) login: the redirect to the provider and the return. The proof that this browser started the login is in a cookie that scripts
// cannot read.
import { ApiError, rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { t } from './messages.ts';
import { replaceRoute } from './router.ts';

/** The path of the OIDC redirect URI. */
const REDIRECT_PATH = '/log-in';
/** The storage key for the page that the user requested before logging in. */
const RETURN_PAGE_KEY = 'wanted';
/** The page to which an SSO login in a separate window returns, and the name of the channel on which it reports its success. */
export const SSO_WINDOW_HASH = '#sso-window';
/** The page of the windows in which users log in. */
export const LOGIN_PATH = '/embed/login';
export const POPUP_FEATURES = 'popup,width=440,height=620';

/** Returns the tenant to log in to. The browser remembers it after one visit with `?tenant=acme`. */
export function loginTenant(): string {
  const fromUrl = new URLSearchParams(location.search).get('tenant');
  if (fromUrl !== null) localStorage.setItem('tenant', fromUrl);
  return localStorage.getItem('tenant') ?? '';
}

/** Redirects the browser to the SSO provider. */
export async function startSsoLogin(): Promise<void> {
  const { url } = await rpc('Desk/BeginLogIn', { tenant: loginTenant() });
  sessionStorage.setItem(RETURN_PAGE_KEY, location.hash);
  location.assign(url);
}

/** Runs the SSO login in another window, for a page that must stay open. */
export function openSsoWindow(tenant: string): Promise<void> {
  const ssoWindow = open(`${LOGIN_PATH}?${new URLSearchParams({ tenant })}${SSO_WINDOW_HASH}`, '_blank', POPUP_FEATURES);
  return ssoWindow ? Promise.resolve() : Promise.reject(new ApiError('Aborted', t.popupBlocked));
}

/** Calls `listener` whenever such a window has logged in, until the returned function is called. */
export function onSsoWindowLogin(listener: () => void): () => void {
  const channel = new BroadcastChannel(SSO_WINDOW_HASH);
  channel.onmessage = listener;
  return () => channel.close();
}

/** Completes the login of a user whom the SSO provider has redirected back. It returns undefined if this page load is not such a redirect. */
export function completeSsoLogin(): Promise<Session> | undefined {
  const parameters = new URLSearchParams(location.search);
  if (location.pathname !== REDIRECT_PATH) return undefined;
  // Remove the single-use authorization code from the URL so that it is not bookmarked.
  replaceRoute(`/${sessionStorage.getItem(RETURN_PAGE_KEY) ?? ''}`);
  const [code, state, issuer] = ['code', 'state', 'iss'].map((name) => parameters.get(name) ?? '');
  if (code) return rpc('Desk/EndLogIn', { code, state, issuer });
  // Do not show the error text from the URL, because anyone could have written it.
  return parameters.has('error') ? Promise.reject(new ApiError('Unauthenticated', '')) : undefined;
}

/** Returns the message to show for a failed SSO login. */
export function ssoErrorMessage({ code, message }: ApiError): string {
  if (code === 'NotFound') return `${t.ssoUnknownUser} ${/"(.*)"$/.exec(message)?.[1] ?? ''}`;
  if (message.startsWith('SSO is not set up completely')) return t.ssoIncomplete;
  const messages: Record<string, string> = {
    Unauthenticated: t.ssoFailed, FailedPrecondition: t.ssoInterrupted, Unknown: t.ssoInterrupted, ResourceExhausted: t.tooManyLogins, Unavailable: t.ssoUnreachable,
  };
  return messages[code] ?? message;
}

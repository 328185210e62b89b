// The entry point: finds the user's session, and shows the application or the login page.
import { render, type VNode } from 'preact';
import { useCallback, useState } from 'preact/hooks';
import { ApiError, rpc, setBearerToken } from './api/client.ts';
import type { Session } from './api/types.ts';
import { language } from './i18n.ts';
import { LoggedInApp } from './shell/logged-in-app.tsx';
import { LoginForm } from './shell/login-form.tsx';
import { t } from './shell/messages.ts';
import { applyTheme } from './shell/preferences.ts';
import { replaceRoute, useRoute } from './shell/router.ts';
import { completeSsoLogin, SSO_WINDOW_HASH, ssoErrorMessage } from './shell/sso.ts';
import { Toasts } from './ui/errors.tsx';
import { useQuery } from './ui/hooks.ts';
import { lazy } from './ui/lazy.tsx';
import { common } from './ui/messages.ts';
import { handleShortcut } from './ui/shortcuts.ts';

/** The average retry interval while no node responds. Retries are automatic because a caller may be waiting and wallboard displays are unattended. */
const RETRY_MS = 2000;
const ICON_URL = new URL('./icon.svg', import.meta.url).href;

const SsoWindowDone = lazy(() => import('./embed/sso-window-done.tsx'));

const wallboardToken = /^#tv=([\w-]+)/.exec(location.hash)?.[1];
/** Returns the token if the address is that of an invitation or a password reset link. */
const passwordToken = (): string | undefined => /^#password=([\w.-]*)/.exec(location.hash)?.[1];
const initialPasswordToken = passwordToken();

/** A session, or the message to show on the login page. */
type Login = Session | string;

function MessagePage({ text }: { text: string }): VNode {
  return <main class="centred-page"><p class="error-box" role="alert">{text}</p></main>;
}

function PasswordLink({ token, onLogin }: { token: string, onLogin: (login: Login) => void }): VNode | undefined {
  const Form = useQuery(() => import('./passwords/password-link-form.tsx'), []).data?.PasswordLinkForm;
  return Form && <Form token={token} onDone={(session) => { replaceRoute(''); onLogin(session ?? ''); }} />;
}

function Root({ initial }: { initial: Login }): VNode {
  const [login, setLogin] = useState(initial);
  const onEnded = useCallback((hasExpired: boolean) => {
    document.title = 'Cordboard';
    setLogin(hasExpired ? common.sessionExpired : '');
  }, []);
  useRoute();
  if (typeof login !== 'string' && location.hash === SSO_WINDOW_HASH) return <SsoWindowDone />;
  // A link that is pasted into a logged-in tab must not end its call.
  const token = typeof login === 'string' || passwordToken() === initialPasswordToken ? passwordToken() : undefined;
  if (typeof login !== 'string' && token === undefined) return <LoggedInApp key={`${login.name}@${login.tenant}`} session={login} onSession={setLogin} onEnded={onEnded} />;
  if (wallboardToken) return <MessagePage text={t.linkRevoked} />;
  return (
    <main class="centred-page">
      <div class="login-card">
        <h1><img src={ICON_URL} alt="" width={32} height={32} />Cordboard</h1>
        {token === undefined ? <LoginForm message={typeof login === 'string' ? login : ''} onLogin={setLogin} /> : <PasswordLink token={token} onLogin={setLogin} />}
      </div>
    </main>
  );
}

async function findSession(onRetry: () => void): Promise<Login> {
  const ssoSession = completeSsoLogin();
  for (;;) {
    try {
      return await (ssoSession ?? rpc('Desk/GetSession'));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (ssoSession) return ssoErrorMessage(error);
      if (error.code === 'Unauthenticated') return '';
    }
    onRetry();
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS * (0.5 + Math.random())));
  }
}

document.documentElement.lang = language;
applyTheme();
document.addEventListener('keydown', handleShortcut);
if (wallboardToken) setBearerToken(wallboardToken);
const container = document.body.appendChild(document.createElement('div'));
void findSession(() => render(<MessagePage text={t.retrying} />, container))
  .then((login) => render(<><Root initial={login} /><Toasts /></>, container));

// The pop-up in which a user logs in to the embedded phone. It is a top-level page, so the desk's session cookie works here.
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import { LoginForm } from '../shell/login-form.tsx';
import { t as shell } from '../shell/messages.ts';
import { SSO_WINDOW_HASH, onSsoWindowLogin, openSsoWindow, ssoErrorMessage, startSsoLogin } from '../shell/sso.ts';
import { errorMessage } from '../ui/errors.tsx';
import { common } from '../ui/messages.ts';
import { expectedUser, isExpectedUser, tenant } from './login.ts';
import { t } from './messages.ts';

/** The origin of the host. The frame refuses a session for any other origin. */
const origin = new URLSearchParams(location.search).get('origin') ?? '';

/** Posts a session to the frame and closes the pop-up. Otherwise, it returns the message for the login form. */
async function finishLogin(): Promise<string | undefined> {
  try {
    if (expectedUser && !isExpectedUser(await rpc('Desk/GetSession'))) return shell.otherUser(expectedUser);
    // Only a page of the desk can receive the message.
    opener.postMessage(await rpc('Desk/CreateEmbedSession', { tenant, origin }), location.origin);
    close();
    return undefined;
  } catch (error) {
    const code = error instanceof ApiError ? error.code : '';
    return code === 'Unauthenticated' ? '' : code === 'PermissionDenied' ? t.wrongAccount : errorMessage(error);
  }
}

export function LoginPopup(): VNode {
  return (
    <main class="centred-page">
      <div class="login-card">
        <h1>Cordboard</h1>
        {location.hash === SSO_WINDOW_HASH ? <SsoRedirect /> : opener ? <PopupForm /> : <p class="error-box" role="alert">{t.noOpener}</p>}
      </div>
    </main>
  );
}

function PopupForm(): VNode {
  const [message, setMessage] = useState<string>();
  const finish = (): void => {
    setMessage(undefined);
    void finishLogin().then(setMessage);
  };
  useEffect(() => {
    // A user who is logged in to the desk needs no form.
    finish();
    return onSsoWindowLogin(finish);
  }, []);
  if (message === undefined) return <p class="muted" role="status">{common.loading}</p>;
  // SSO runs in a further window, because a provider's Cross-Origin-Opener-Policy would separate this pop-up from the frame.
  return <><p class="muted embed-origin">{t.phoneIn(origin)}</p><LoginForm message={message} onLogin={finish} onSso={() => openSsoWindow(tenant)} /></>;
}

function SsoRedirect(): VNode {
  const [error, setError] = useState('');
  useEffect(() => {
    // The provider must not be able to navigate the pop-up.
    window.opener = null;
    startSsoLogin().catch((failure: ApiError) => setError(ssoErrorMessage(failure)));
  }, []);
  return error ? <p class="error-box" role="alert">{error}</p> : <p class="muted" role="status">{common.loading}</p>;
}

// The last page of the window in which a user has logged in to the embedded phone with SSO.
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { SSO_WINDOW_HASH } from '../shell/sso.ts';
import { t } from './messages.ts';

export default function SsoWindowDone(): VNode {
  useEffect(() => {
    // The login pop-up now has the session cookie too, and completes the login.
    new BroadcastChannel(SSO_WINDOW_HASH).postMessage('');
    close();
  }, []);
  return <main class="centred-page"><p class="info-box" role="status">{t.closeWindow}</p></main>;
}

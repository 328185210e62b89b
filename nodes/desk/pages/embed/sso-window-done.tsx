// The last page of the window in which a user has logged in with SSO, for the embedded phone or for a page that had to stay open.
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { SSO_WINDOW_HASH } from '../shell/sso.ts';
import { t } from './messages.ts';

export default function SsoWindowDone(): VNode {
  useEffect(() => {
    // The page that waits now has the session cookie too, and completes the login.
    new BroadcastChannel(SSO_WINDOW_HASH).postMessage('');
    close();
  }, []);
  return <main class="centred-page"><p class="info-box" role="status">{t.closeWindow}</p></main>;
}

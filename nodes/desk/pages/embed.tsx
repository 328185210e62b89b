// The entry point of the embedded phone's frame, and of its login pop-up.
import { render } from 'preact';
import { EmbeddedPhone } from './embed/embedded-phone.tsx';
import { connectToHost } from './embed/host-connection.ts';
import { t } from './embed/messages.ts';
import { language } from './i18n.ts';
import { LOGIN_PATH } from './shell/sso.ts';
import { Toasts } from './ui/errors.tsx';
import { handleShortcut } from './ui/shortcuts.ts';

document.documentElement.lang = language;
const container = document.body.appendChild(document.createElement('div'));

if (location.pathname === LOGIN_PATH) {
  void import('./embed/login-popup.tsx').then(({ LoginPopup }) => render(<LoginPopup />, container));
} else if (parent === window) {
  render(<main class="centred-page"><p class="info-box">{t.notEmbedded}</p></main>, container);
} else {
  void connectToHost().then((host) => {
    document.addEventListener('keydown', handleShortcut);
    render(<><EmbeddedPhone host={host} /><Toasts /></>, container);
  });
}

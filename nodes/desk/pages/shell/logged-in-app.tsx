// Owns what lasts as long as a login: the live updates, the browser phone and the renewal of the session.
import type { VNode } from 'preact';
import { useCallback, useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { startSoftphone } from '../agent/softphone.ts';
import { ApiError, rpc } from '../api/client.ts';
import { LiveState } from '../api/live-state.ts';
import type { Session } from '../api/types.ts';
import { Dialog } from '../ui/dialog.tsx';
import { common } from '../ui/messages.ts';
import { AppContext } from './app-context.ts';
import { LoginForm } from './login-form.tsx';
import { t } from './messages.ts';
import { canMonitor } from './sections.ts';
import { startRenewal } from './session-renewal.ts';
import { Shell } from './shell.tsx';
import { hasUnsavedChanges } from './unsaved-changes.ts';

interface LoggedInAppProps {
  /** It may change only to another session of the same user. */
  session: Session;
  onSession: (session: Session) => void;
  onEnded: (hasExpired: boolean) => void;
}

export function LoggedInApp({ session, onSession, onEnded }: LoggedInAppProps): VNode {
  const [live] = useState(() => new LiveState(canMonitor(session)));
  const [phone] = useState(() => startSoftphone(session));
  // If the session expires while there is unsaved work, the page stays, and the user logs in again on top of it.
  const [isLocked, setLocked] = useState(false);
  // GetSession renews a session once half of its lifetime has passed, and always returns new TURN credentials.
  const refreshSession = useCallback(async () => {
    try {
      onSession(await rpc('Desk/GetSession'));
    } catch (error) {
      if (error instanceof ApiError && error.code === 'Unauthenticated') live.end();
      throw error;
    }
  }, [live, onSession]);
  const app = useMemo(() => ({ session, live, phone, refreshSession }), [session, live, phone, refreshSession]);

  useLayoutEffect(() => {
    if (isLocked) return undefined;
    const onExpired = (): void => hasUnsavedChanges() ? setLocked(true) : onEnded(true);
    live.addEventListener('ended', onExpired);
    live.open();
    const stopRenewal = startRenewal(refreshSession);
    return () => {
      stopRenewal();
      live.close();
      live.removeEventListener('ended', onExpired);
    };
  }, [live, isLocked, onEnded, refreshSession]);
  useEffect(() => {
    if (session.phone) phone?.setCredentials(session.phone);
  }, [phone, session.phone]);
  useLayoutEffect(() => () => void phone?.stop(), [phone]);

  return (
    <AppContext.Provider value={app}>
      <div hidden={isLocked}><Shell onLoggedOut={() => onEnded(false)} /></div>
      {isLocked && (
        <Dialog title={t.logIn} onClose={() => undefined}>
          <LoginForm message={common.sessionExpired} onLogin={(next) => { onSession(next); setLocked(false); }} />
        </Dialog>
      )}
    </AppContext.Provider>
  );
}

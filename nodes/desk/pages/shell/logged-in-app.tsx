// Owns what lasts as long as a login: the live updates, the browser phone and the renewal of the session.
import type { VNode } from 'preact';
import { useCallback, useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { startSoftphone } from '../agent/softphone.ts';
import { ApiError, rpc } from '../api/client.ts';
import { LiveState } from '../api/live-state.ts';
import type { Session } from '../api/types.ts';
import { setTimeZone } from '../ui/format.ts';
import { AppContext, loginName } from './app-context.ts';
import { canMonitor } from './sections.ts';
import { SessionEndedDialog } from './session-ended-dialog.tsx';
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
  setTimeZone(session.zone);
  const [live] = useState(() => new LiveState(canMonitor(session)));
  const [phone] = useState(() => startSoftphone(session));
  // If the session ends during a call or while there is unsaved work, the page stays, and the user logs in again on top of it.
  const [isLocked, setLocked] = useState(false);
  const user = loginName(session);
  // GetSession renews a session once half of its lifetime has passed, and always returns new TURN credentials.
  const refreshSession = useCallback(async () => {
    try {
      const next = await rpc('Desk/GetSession');
      // Another user may have logged in on another tab. Switching to that session would end the call.
      if (phone?.isInCall && loginName(next) !== user) live.end();
      else onSession(next);
    } catch (error) {
      if (error instanceof ApiError && error.code === 'Unauthenticated') live.end();
      throw error;
    }
  }, [live, onSession, phone, user]);
  const app = useMemo(() => ({ session, live, phone, refreshSession }), [session, live, phone, refreshSession]);

  useLayoutEffect(() => {
    if (isLocked) return undefined;
    const onExpired = (): void => phone?.isInCall || hasUnsavedChanges() ? setLocked(true) : onEnded(true);
    live.addEventListener('ended', onExpired);
    live.open();
    const stopRenewal = startRenewal(refreshSession);
    return () => {
      stopRenewal();
      live.close();
      live.removeEventListener('ended', onExpired);
    };
  }, [live, isLocked, onEnded, phone, refreshSession]);
  useEffect(() => {
    // If this fails, the next renewal brings the queues.
    const refresh = (): void => void refreshSession().catch(() => undefined);
    addEventListener('queueschange', refresh);
    return () => removeEventListener('queueschange', refresh);
  }, [refreshSession]);
  useEffect(() => {
    if (session.phone) phone?.setCredentials(session.phone);
  }, [phone, session.phone]);
  useLayoutEffect(() => {
    // An agent whose phone rings needs the call's details before the other tabs of a failed desk server have had their turn.
    const reconnectIfRinging = (): void => { if (phone?.state === 'ringing') live.reconnectNow(); };
    phone?.addEventListener('change', reconnectIfRinging);
    return () => phone?.removeEventListener('change', reconnectIfRinging);
  }, [live, phone]);
  useLayoutEffect(() => () => void phone?.stop(), [phone]);

  return (
    <AppContext.Provider value={app}>
      <div hidden={isLocked}><Shell onLoggedOut={() => onEnded(false)} /></div>
      {isLocked && <SessionEndedDialog onLogin={(next) => { onSession(next); setLocked(false); }} onNothingToKeep={() => onEnded(true)} />}
    </AppContext.Provider>
  );
}

// Owns what lasts as long as a login: the live updates, the browser phone and the renewal of the session.
import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { startSoftphone } from '../agent/softphone.ts';
import { ApiError } from '../api/client.ts';
import { LiveState } from '../api/live-state.ts';
import { loadSession, trackActivity } from '../api/session-activity.ts';
import type { DeskAgent, Session } from '../api/types.ts';
import { setTimeZone } from '../ui/format.ts';
import { loginName, type App } from './app-context.ts';
import { renewalIntervalMs, startRenewal } from './session-renewal.ts';
import { hasUnsavedChanges } from './unsaved-changes.ts';

export interface LoginProps {
  /** It may change only to another session of the same user. */
  session: Session;
  onSession: (session: Session) => void;
  onEnded: (hasExpired: boolean) => void;
}

interface LoginLifetime {
  app: App;
  /** True if the session has ended during a call or with unsaved work. The page then stays, and the user logs in again on top of it. */
  isLocked: boolean;
  unlock: (session: Session) => void;
}

/** `allCalls` is for users who see the calls that no agent is handling. */
export function useLoginLifetime({ session, onSession, onEnded }: LoginProps, allCalls: boolean): LoginLifetime {
  setTimeZone(session.zone);
  const [live] = useState(() => new LiveState(allCalls));
  const [phone] = useState(() => startSoftphone(session));
  const [isLocked, setLocked] = useState(false);
  const user = loginName(session);
  // GetSession renews a session when that is due, and always returns new TURN credentials.
  const refreshSession = useCallback(async () => {
    try {
      const next = await loadSession();
      // Another user may have logged in on another tab. Switching to that session would end the call.
      if (phone?.isInCall && loginName(next) !== user) live.end();
      else onSession(next);
    } catch (error) {
      if (error instanceof ApiError && error.code === 'Unauthenticated') live.end();
      throw error;
    }
  }, [live, onSession, phone, user]);
  const app = useMemo(() => ({ session, live, phone, refreshSession }), [session, live, phone, refreshSession]);
  const latestSession = useRef(session);
  latestSession.current = session;

  const tracksActivity = Boolean(session.idle_timeout_minutes) && !isLocked;
  useLayoutEffect(() => tracksActivity ? trackActivity(() => isWorking(live.agents.get(session.name), phone)) : undefined, [live, phone, session.name, tracksActivity]);
  useLayoutEffect(() => {
    if (isLocked) return undefined;
    const onExpired = (): void => phone?.isInCall || hasUnsavedChanges() ? setLocked(true) : onEnded(true);
    live.addEventListener('ended', onExpired);
    live.open();
    const stopRenewal = startRenewal(refreshSession, () => renewalIntervalMs(latestSession.current));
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
  useEffect(() => {
    // A password change in another tab has ended the phone's credentials, and the session has new ones.
    let wasRefused = false;
    const refreshIfRefused = (): void => {
      if (phone?.isRefused && !wasRefused) void refreshSession().catch(() => undefined);
      wasRefused = Boolean(phone?.isRefused);
    };
    phone?.addEventListener('change', refreshIfRefused);
    return () => phone?.removeEventListener('change', refreshIfRefused);
  }, [phone, refreshSession]);
  useLayoutEffect(() => {
    // An agent whose phone rings needs the call's details before the other tabs of a failed desk server have had their turn.
    const reconnectIfRinging = (): void => { if (phone?.state === 'ringing') live.reconnectNow(); };
    phone?.addEventListener('change', reconnectIfRinging);
    return () => phone?.removeEventListener('change', reconnectIfRinging);
  }, [live, phone]);
  useLayoutEffect(() => {
    const update = (): void => phone?.setActiveContact(live.agents.get(session.name)?.active_browser_phone ?? '');
    live.addEventListener('change', update);
    return () => live.removeEventListener('change', update);
  }, [live, phone, session.name]);
  useLayoutEffect(() => () => void phone?.stop(), [phone]);

  const unlock = (next: Session): void => {
    onSession(next);
    setLocked(false);
  };
  return { app, isLocked, unlock };
}

/** Returns whether the user serves a customer, or waits for one on this page's phone. Neither needs any input. */
function isWorking(agent: DeskAgent | undefined, phone: App['phone']): boolean {
  if (phone?.call || agent?.calls.length || agent?.conversations?.length || agent?.state === 'wrap-up') return true;
  return agent?.state === 'ready' && Boolean(phone?.hasTabLock);
}

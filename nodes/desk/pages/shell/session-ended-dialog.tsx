// Covers the page when the session ends during a call or with unsaved work, so that the user can log in again and lose neither.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { startUnlessExternal } from '../agent/softphone.ts';
import { rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { Dialog } from '../ui/dialog.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { common } from '../ui/messages.ts';
import { loginName, useApp, usePhone } from './app-context.ts';
import { ContinuingCall } from './continuing-call.tsx';
import { LoginForm } from './login-form.tsx';
import { t } from './messages.ts';
import { loginTenant, onSsoWindowLogin, openSsoWindow } from './sso.ts';
import { hasUnsavedChanges } from './unsaved-changes.ts';

interface SessionEndedDialogProps {
  onLogin: (session: Session) => void;
  /** Called when the call has ended and there is no unsaved work. */
  onNothingToKeep: () => void;
}

export function SessionEndedDialog({ onLogin, onNothingToKeep }: SessionEndedDialogProps): VNode {
  const [{ session }, phone] = [useApp(), usePhone()];
  const isInCall = Boolean(phone?.isInCall);
  const phoneStopped = useRef<Promise<void> | undefined>(undefined);
  const [message, setMessage] = useState(common.sessionExpired);

  // A user without a session may finish the current call, but must not be offered another one.
  useLayoutEffect(() => {
    if (isInCall) return;
    if (hasUnsavedChanges()) phoneStopped.current ??= phone?.stop();
    else onNothingToKeep();
  }, [isInCall, onNothingToKeep, phone]);

  function logIn(next: Session): void {
    if (phone && next.phone && loginName(next) === loginName(session)) {
      phone.setCredentials(next.phone);
      void phoneStopped.current?.then(() => startUnlessExternal(phone));
    }
    onLogin(next);
  }

  // A redirect to the SSO provider would unload the call and the unsaved work, so that login has its own window.
  useLayoutEffect(() => onSsoWindowLogin(() => void rpc('Desk/GetSession').then(
    (next) => isInCall && loginName(next) !== loginName(session) ? setMessage(t.otherUser(loginName(session))) : logIn(next),
    (error: unknown) => setMessage(errorMessage(error)),
  )));

  return (
    <Dialog title={t.logIn} onClose={() => undefined}>
      <div class="stack">
        {phone && isInCall && <ContinuingCall phone={phone} />}
        {/* Another user's login would replace the phone, and so end the call. */}
        <LoginForm key={message} message={message} fixedName={isInCall ? loginName(session) : undefined} onLogin={logIn} onSso={() => openSsoWindow(loginTenant())} />
      </div>
    </Dialog>
  );
}

// The pages of a logged-in user, and the dialog that covers them when the session ends.
import type { VNode } from 'preact';
import { AppContext } from './app-context.ts';
import { useLoginLifetime, type LoginProps } from './login-lifetime.ts';
import { canMonitor } from './sections.ts';
import { SessionEndedDialog } from './session-ended-dialog.tsx';
import { Shell } from './shell.tsx';

export function LoggedInApp(props: LoginProps): VNode {
  const { app, isLocked, unlock } = useLoginLifetime(props, canMonitor(props.session));
  return (
    <AppContext.Provider value={app}>
      <div hidden={isLocked}><Shell onLoggedOut={() => props.onEnded(false)} /></div>
      {isLocked && <SessionEndedDialog onLogin={unlock} onNothingToKeep={() => props.onEnded(true)} />}
    </AppContext.Provider>
  );
}

// The page in the frame: the login button, or the agent's call, conversations, disposition, status and dial pad.
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { ActiveCall } from '../agent/call-card.tsx';
import { callsOf } from '../agent/call-details.ts';
import { DialPad } from '../agent/dial-pad.tsx';
import { Directory, useHandover } from '../agent/directory.tsx';
import { DispositionForms } from '../agent/disposition-forms.tsx';
import { isInThisTab, useMicrophoneDenied } from '../agent/microphone-permission.ts';
import { PhoneStatus } from '../agent/phone-status.tsx';
import { StatusCard } from '../agent/status-card.tsx';
import { servesText, worksWithText } from '../api/agent-states.ts';
import { AppContext, loginName, useApp, useLiveState, usePhone } from '../shell/app-context.ts';
import { ContinuingCall } from '../shell/continuing-call.tsx';
import { logOut } from '../shell/log-out.ts';
import { useLoginLifetime, type LoginProps } from '../shell/login-lifetime.ts';
import { t as shellTexts } from '../shell/messages.ts';
import { SessionWarning } from '../shell/session-warning.tsx';
import { Button } from '../ui/button.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { formatTimeWithSeconds } from '../ui/format.ts';
import { useChanges } from '../ui/hooks.ts';
import { lazy } from '../ui/lazy.tsx';
import { common } from '../ui/messages.ts';
import { dialFromKeypad } from './commands.ts';
import { HostApi } from './host-api.ts';
import type { HostConnection } from './host-connection.ts';
import { EmbedLogin } from './login.ts';
import { t } from './messages.ts';

const AgentConversations = lazy(() => import('../conversations/agent-conversations.tsx'));
const ConversationBanner = lazy(() => import('../conversations/conversation-banner.tsx'));

export function EmbeddedPhone({ host }: { host: HostConnection }): VNode {
  const [[login, api]] = useState(() => {
    const embedLogin = new EmbedLogin(host);
    return [embedLogin, new HostApi(host, embedLogin)] as const;
  });
  useChanges(login);
  const { session } = login;
  useLayoutEffect(() => {
    if (session === null) api.setApp(null);
  }, [api, session]);

  if (session) return <LoggedInPhone key={loginName(session)} session={session} onSession={login.accept} onEnded={login.end} login={login} api={api} />;
  return (
    <main class="centred-page">
      {session === null
        ? <div class="login-card"><h1>Cordboard</h1><p class="muted">{t.logInToCall}</p><LoginButton login={login} /></div>
        : <p class="muted" role="status">{login.isUnreachable ? shellTexts.retrying : common.loading}</p>}
    </main>
  );
}

function LoginButton({ login }: { login: EmbedLogin }): VNode {
  return <Button variant="primary" onClick={() => login.openPopup() || showError(shellTexts.popupBlocked)}>{shellTexts.logIn}</Button>;
}

function LoggedInPhone({ login, api, ...props }: LoginProps & { login: EmbedLogin, api: HostApi }): VNode {
  const { app, isLocked, unlock } = useLoginLifetime(props, false);
  const { phone } = app;
  useChanges(phone);
  useLayoutEffect(() => isLocked ? api.setApp(null, app.phone) : api.setApp(app), [api, app, isLocked]);

  // After the session has ended, the agent may finish the current call, or log in again.
  const hasNothingToKeep = isLocked && !phone?.isInCall;
  useLayoutEffect(() => {
    if (hasNothingToKeep) login.end();
  }, [hasNothingToKeep, login]);
  useLayoutEffect(() => {
    const onLogin = (): void => void (isLocked && login.session && unlock(login.session));
    login.addEventListener('change', onLogin, { once: true });
    return () => login.removeEventListener('change', onLogin);
  });

  return (
    <AppContext.Provider value={app}>
      <main class="stack embed-phone">
        {isLocked && phone ? <div class="card"><ContinuingCall phone={phone} /><LoginButton login={login} /></div> : <AgentCards onLoggedOut={login.end} />}
      </main>
    </AppContext.Provider>
  );
}

function AgentCards({ onLoggedOut }: { onLoggedOut: () => void }): VNode {
  const [app, live, phone, isMicrophoneDenied] = [useApp(), useLiveState(), usePhone(), useMicrophoneDenied()];
  const { name, title } = app.session;
  const [agent, calls] = [live.agents.get(name), callsOf(name, live)];
  const { startHandover, ...directory } = useHandover(agent);
  useLayoutEffect(() => directory.searchField.current?.focus(), [directory.handover, directory.searchField]);
  const campaignStage = calls.map((call) => call.campaign?.stage).find((stage) => stage && stage !== 'answered');
  // The phone's card is usually below the visible part of the frame.
  const needsAttention = isMicrophoneDenied || Boolean(phone && (['lost', 'elsewhere'].includes(phone.state) || phone.mediaFailure));
  return (
    <>
      <header><h1>{title || name}</h1><Button icon="power" variant="plain" label={shellTexts.logOut} onClick={() => logOut(app, onLoggedOut)} /></header>
      {!live.isFresh && live.updatedAtMs > 0 && <p class="banner" role="alert">{shellTexts.connectionLost} {formatTimeWithSeconds(live.updatedAtMs)}</p>}
      <SessionWarning />
      {worksWithText(agent) && <ConversationBanner isDeskShown />}
      {needsAttention && <PhoneStatus />}
      {directory.handover && <Directory agent={agent} {...directory} />}
      {agent && calls.map((call) => <ActiveCall key={call.call} call={call} agent={agent} onHandover={startHandover} />)}
      {agent && worksWithText(agent) && <AgentConversations agent={agent} />}
      {agent && <StatusCard agent={agent} campaignStage={campaignStage} canBecomeReady={(!isMicrophoneDenied || servesText(agent)) && !agent.disposition_due} />}
      {agent && <DispositionForms agent={agent} calls={calls} recentCalls={[]} />}
      {isInThisTab(phone) && <DialPad phone={phone} isHidden={calls.length > 0} onDial={(number) => withErrorToast(() => dialFromKeypad(app, number))} />}
      {!needsAttention && <PhoneStatus />}
    </>
  );
}

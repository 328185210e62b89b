// The agent's page: status, active calls, conversations, dispositions, callbacks, voicemail, call history, dial pad and directory.
import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { servesCalls, servesText, worksWithText } from '../api/agent-states.ts';
import { can } from '../api/client.ts';
import { hasAgentAssist } from '../api/cluster-version.ts';
import { textQueues } from '../api/session-queues.ts';
import type { DeskAgent } from '../api/types.ts';
import { useApp, useLiveState, usePhone } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { lazy } from '../ui/lazy.tsx';
import { common } from '../ui/messages.ts';
import { CAN_PICK_UP } from './agent-state.tsx';
import { ActiveCall } from './call-card.tsx';
import { callsOf, isRingingFor, otherParty } from './call-details.ts';
import { campaignStageLabels } from './campaign-messages.ts';
import { DialPad } from './dial-pad.tsx';
import { Directory, useHandover } from './directory.tsx';
import { DispositionForms } from './disposition-forms.tsx';
import { Callbacks, Voicemails } from './inbox.tsx';
import { t } from './messages.ts';
import { isInThisTab, useMicrophoneDenied } from './microphone-permission.ts';
import { MyQueues } from './my-queues.tsx';
import { PhoneStatus } from './phone-status.tsx';
import { RecentCalls, useRecentCalls } from './recent-calls.tsx';
import { StatusCard } from './status-card.tsx';
import { TodayCard } from './today-card.tsx';

const AgentConversations = lazy(() => import('../conversations/agent-conversations.tsx'));
const CallAssist = lazy(() => import('../assist/call-assist.tsx'));
const WriteButton = lazy(async () => ({ default: (await import('../conversations/write-dialog.tsx')).WriteButton }));
const ForwardingCard = lazy(() => import('./forwarding-card.tsx'));

export default function DeskPage(): VNode {
  const live = useLiveState();
  return (
    <div class="page agent-desk">
      <h1 class="visually-hidden">{sectionTitles.desk}</h1>
      {live.updatedAtMs ? <Desk /> : <p class="muted" role="status">{common.loading}</p>}
    </div>
  );
}

function Desk(): VNode {
  const [{ session }, live, phone, isMicrophoneDenied] = [useApp(), useLiveState(), usePhone(), useMicrophoneDenied()];
  const agent = live.agents.get(session.name);
  const calls = callsOf(session.name, live);
  const recentCalls = useRecentCalls(calls.length, `${agent?.state} ${phone?.state === 'ready'}`);
  const canWork = can(session, 'Admin/ChangeAgent');
  const canBecomeReady = canWork && (!isMicrophoneDenied || servesText(agent ?? {})) && !agent?.disposition_due;
  const canPickUp = canBecomeReady && !isMicrophoneDenied && CAN_PICK_UP.includes(agent?.state ?? '');
  const hasText = worksWithText(agent);
  const mayRead = hasAgentAssist(session) && can(session, 'Assist/GetLiveTranscript');
  const transcribedCalls = calls.filter((call) => mayRead && call.recording_state && agent && !isRingingFor(call, agent));

  const { startHandover, ...directory } = useHandover(agent);

  const campaignStage = calls.map((call) => call.campaign?.stage).find((stage) => stage && stage !== 'answered');
  const offeredCall = agent && calls.find((call) => isRingingFor(call, agent) || call.campaign?.stage === 'preview');
  useOfferTitle(offeredCall && `${campaignStage === 'preview' ? campaignStageLabels.preview : t.ringing}: ${otherParty(offeredCall, session.name, live, session.destinations).name}`);

  return (
    <>
      <div class="stack">
        {agent && <StatusCard agent={agent} campaignStage={campaignStage} canBecomeReady={canBecomeReady} />}
        <PhoneStatus />
        {agent && <MyQueues agent={agent} canPickUp={canPickUp} />}
        {agent && servesCalls(agent) && can(session, 'Admin/GetStats') && <TodayCard agent={agent} />}
        {can(session, 'Agents/SetMobileForwarding') && <ForwardingCard />}
      </div>
      <div class="stack">
        {agent && calls.length ? (
          <>
            {calls.map((call) => <ActiveCall key={call.call} call={call} agent={agent} onHandover={startHandover} />)}
            {transcribedCalls.map((call) => <CallAssist key={call.call} call={call} isOwn />)}
          </>
        ) : !hasText && <NoActiveCall agent={agent} />}
        {canWork && <DispositionForms agent={agent} calls={calls} recentCalls={recentCalls.data ?? []} />}
        {agent && hasText && <AgentConversations agent={agent} />}
        {agent && <Callbacks agent={agent} canPickUp={canPickUp} />}
        {agent && canWork && <Voicemails agent={agent} />}
        {can(session, 'Desk/ListRecentCalls') && <RecentCalls query={recentCalls} />}
      </div>
      <div class="stack">
        {!hasText && textQueues(session).length > 0 && <WriteButton />}
        {isInThisTab(phone) && <DialPad phone={phone} isHidden={calls.length > 0} />}
        <Directory agent={agent} {...directory} />
      </div>
    </>
  );
}

function NoActiveCall({ agent }: { agent: DeskAgent | undefined }): VNode {
  return (
    <section class="card agent-idle">
      <h2>{t.noActiveCall}</h2>
      <p class="muted">{agent?.state === 'ready' ? t.waitingForCall : agent?.state === 'wrap-up' ? t.finishWrapUp : t.setReady}</p>
    </section>
  );
}

/** Replaces the tab's title while a call rings or a contact waits in preview. */
function useOfferTitle(title: string | undefined): void {
  useLayoutEffect(() => {
    if (!title) return undefined;
    document.title = title;
    // The browser phone changes the title too, so the previous title may be out of date.
    return () => { document.title = `${sectionTitles.desk} – Cordboard`; };
  }, [title]);
}

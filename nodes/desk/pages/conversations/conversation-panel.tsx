// One conversation with its transcript and its actions, for the agent who has it or for a supervisor who reads along.
import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { t as agentTexts } from '../agent/messages.ts';
import { can } from '../api/client.ts';
import { hasAgentAssist } from '../api/cluster-version.ts';
import { HandoverSummary } from '../assist/summary-views.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { channelLabels } from './channels.tsx';
import { Composer } from './composer.tsx';
import { Actions, MessageMenu, TakeButton } from './conversation-actions.tsx';
import { describeState } from './conversation-state.ts';
import { customerName } from './customer-name.ts';
import { DispositionForm } from './disposition-form.tsx';
import type { OutgoingMessage } from './drafts.ts';
import { deliveryStates, t } from './messages.ts';
import { defaultRecipients } from './recipients.ts';
import { MessageText, NoteBadge, Transcript } from './transcript.tsx';
import { isVoicemail } from './voicemail.tsx';
import { actOn, useConversations, useOutboundInboxes, useWorkspace } from './workspace.ts';

const STATES_WITH_AGENT = ['CONVERSATION_STATE_ACTIVE', 'CONVERSATION_STATE_WAITING_FOR_CUSTOMER', 'CONVERSATION_STATE_WRAP_UP'];

export function ConversationPanel({ id }: { id: string }): VNode {
  const [{ session }, names, { feed, drafts, outbox }, [view]] = [useApp(), useNames(), useWorkspace(), useConversations([id])];
  const { conversation, live, messages = [] } = view ?? {};
  const isOwn = live?.agent === session.name && STATES_WITH_AGENT.includes(live.state);
  const inboxes = useOutboundInboxes();
  const lastMessage = messages.at(-1)?.number ?? 0;
  useLayoutEffect(() => void outbox.flush(id), [outbox, id]);
  // The feed restarts when the tab becomes visible, which renders this component again.
  useLayoutEffect(() => { if (isOwn && !document.hidden && drafts.get(id).seen < lastMessage) drafts.edit(id, { seen: lastMessage }); });

  const warning = feed.error && <p class="warning-box" role="alert">{t.reconnecting} {feed.error.code !== 'Unavailable' && errorMessage(feed.error)}</p>;
  if (!view || !conversation) return warning || <p class={view ? 'info-box' : 'muted'} role="status">{view ? t.gone : common.loading}</p>;

  const { channel, customer, subject } = conversation;
  const { queue, agent } = live ?? conversation;
  const state = live?.state ?? conversation.state;
  const isOwnOffer = agent === session.name && state === 'CONVERSATION_STATE_OFFERED';
  const canWrite = live && !isOwnOffer && state !== 'CONVERSATION_STATE_WRAP_UP' && can(session, 'Conversations/SendConversationMessage');
  const pending = drafts.get(id).outbox.filter((message) => !messages.some((stored) => stored.id === message.id));
  // Only a mailbox gives an e-mail a sender or recipients. A ticket from an API inbox has just a subject.
  const hasMailbox = messages.some(({ email }) => email?.from || email?.to.length);
  const replyToAll = hasMailbox ? defaultRecipients(customer, messages, inboxes.find(({ name }) => name === conversation.inbox)?.addresses ?? []) : undefined;
  const hasVoicemail = messages.some(isVoicemail);
  const canReopen = (!live || state === 'CONVERSATION_STATE_WRAP_UP') && channel !== 'CHANNEL_CHAT' && can(session, 'Conversations/ActOnConversation');
  const isAssisted = isOwn && hasAgentAssist(session) && can(session, 'Assist/SuggestSummary');
  const lastRequest = messages.findLast(({ kind }) => kind === 'CONVERSATION_MESSAGE_KIND_CUSTOMER')?.number;
  // A removal deletes the summaries, which may repeat the removed text.
  const lastRemoval = messages.findLast(({ event }) => event === 'CONVERSATION_NOTE_EVENT_CONTENT_REMOVED')?.number;
  const typist = view.isCustomerTyping ? customerName(customer) : view.isAgentTyping && !isOwn && names.agent(agent);
  return (
    <div class="conversation-panel">
      <header class="conversation-header">
        <div>
          <h2><bdi>{subject || customerName(customer)}</bdi></h2>
          <p class="muted">
            {[hasVoicemail ? agentTexts.voicemail : channelLabels[channel], names.queue(queue), !isOwn && names.agent(agent), describeState(live ?? conversation, names)].filter(Boolean).join(' · ')}{' '}
            {live && <Timer sinceMs={live.since_ms} untilMs={state === 'CONVERSATION_STATE_WRAP_UP' ? live.until_ms : 0} />}
            {live?.follow_up_ms ? <> <span class="badge info">{t.followUpAt(formatTimestamp(live.follow_up_ms))}</span></> : null}
            {live?.customer_away && !live.customer_left && <> <span class="badge warning" role="status">{t.visitorAway}</span></>}
          </p>
        </div>
        {canWrite && <Actions conversation={conversation} live={live} isOwn={isOwn} hasMailbox={hasMailbox} hasVoicemail={hasVoicemail} lastMessage={lastMessage} />}
        {canReopen && <TakeButton id={id} action="REOPEN" />}
      </header>
      {warning}
      {isAssisted && live.transferred_by && <HandoverSummary key={lastRemoval} source={{ conversation_id: id }} />}
      <Transcript conversation={id} customer={customer} messages={messages} isLive
        menu={(message) => <MessageMenu conversation={id} message={message} canForward={Boolean(canWrite) && isOwn && hasMailbox} />}>
        {pending.map((message) => <Pending key={message.id} conversation={id} message={message} />)}
      </Transcript>
      <p class="conversation-typing">{typist && t.isTyping(typist)}</p>
      {canWrite && (
        <Composer conversation={id} channel={channel} queue={queue} canReply={isOwn && !hasVoicemail} replyToAll={replyToAll} request={isAssisted ? lastRequest : undefined}
          beforeReply={state === 'CONVERSATION_STATE_WAITING_FOR_CUSTOMER' ? () => actOn(id, 'ACCEPT') : undefined} />
      )}
      {isOwn && <DispositionForm conversation={live} messages={messages} isAssisted={isAssisted} lastRemoval={lastRemoval} />}
    </div>
  );
}

function Pending({ conversation, message }: { conversation: string, message: OutgoingMessage }): VNode {
  const { outbox } = useWorkspace();
  return (
    <li data-side={message.isNote ? 'note' : 'reply'}>
      <p class="conversation-byline">{message.isNote && <NoteBadge />}{!message.error && <span class="badge">{deliveryStates.MESSAGE_DELIVERY_STATE_SENDING}</span>}</p>
      <MessageText>{[message.text, ...message.fileNames].filter(Boolean).join('\n')}</MessageText>
      {message.error && (
        <p class="error-box">
          <span>{t.notSent} {message.error}</span>
          <span class="buttons">
            <Button onClick={() => outbox.retry(conversation, message)}>{common.retry}</Button>
            <Button onClick={() => outbox.edit(conversation, message)}>{t.edit}</Button>
          </span>
        </p>
      )}
    </li>
  );
}

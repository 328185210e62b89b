// One conversation with its transcript and its actions, for the agent who has it or for a supervisor who reads along.
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { changeAgent } from '../agent/agent-state.tsx';
import { ApiError, can } from '../api/client.ts';
import type { LiveConversation } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction } from '../ui/dialog.tsx';
import { errorMessage, withErrorToast } from '../ui/errors.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { Timer } from '../ui/timer.tsx';
import { channelLabels } from './channels.tsx';
import { Composer } from './composer.tsx';
import { customerName } from './customer-name.ts';
import { DispositionForm } from './disposition-form.tsx';
import type { OutgoingMessage } from './drafts.ts';
import { conversationStates, deliveryStates, t } from './messages.ts';
import { MessageText, NoteBadge, Transcript } from './transcript.tsx';
import { TransferDialog } from './transfer-dialog.tsx';
import { actOn, useConversations, useWorkspace } from './workspace.ts';

const STATES_WITH_AGENT = ['CONVERSATION_STATE_ACTIVE', 'CONVERSATION_STATE_WAITING_FOR_CUSTOMER', 'CONVERSATION_STATE_WRAP_UP'];

export function ConversationPanel({ id }: { id: string }): VNode {
  const [{ session }, names, { feed, drafts, outbox }, [view]] = [useApp(), useNames(), useWorkspace(), useConversations([id])];
  const { conversation, live, messages = [] } = view ?? {};
  const isOwn = live?.agent === session.name && STATES_WITH_AGENT.includes(live.state);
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
  const typist = view.isCustomerTyping ? customerName(customer) : view.isAgentTyping && !isOwn && names.agent(agent);
  return (
    <div class="conversation-panel">
      <header class="conversation-header">
        <div>
          <h2><bdi>{subject || customerName(customer)}</bdi></h2>
          <p class="muted">
            {[channelLabels[channel], names.queue(queue), !isOwn && names.agent(agent), conversationStates[state]].filter(Boolean).join(' · ')}{' '}
            {live && <Timer sinceMs={live.since_ms} untilMs={state === 'CONVERSATION_STATE_WRAP_UP' ? live.until_ms : 0} />}
          </p>
        </div>
        {canWrite && <Actions conversation={live} isOwn={isOwn} lastMessage={lastMessage} />}
      </header>
      {warning}
      <Transcript conversation={id} customer={customer} messages={messages} isLive>
        {pending.map((message) => <Pending key={message.id} conversation={id} message={message} />)}
      </Transcript>
      <p class="conversation-typing">{typist && t.isTyping(typist)}</p>
      {canWrite && (
        <Composer conversation={id} channel={channel} queue={queue} canReply={isOwn}
          beforeReply={state === 'CONVERSATION_STATE_WAITING_FOR_CUSTOMER' ? () => actOn(id, 'ACCEPT') : undefined} />
      )}
      {isOwn && state !== 'CONVERSATION_STATE_WAITING_FOR_CUSTOMER' && <DispositionForm conversation={live} />}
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

function Actions({ conversation, isOwn, lastMessage }: { conversation: LiveConversation, isOwn: boolean, lastMessage: number }): VNode {
  const [{ session, live }, workspace, id] = [useApp(), useWorkspace(), String(conversation.id)];
  const [isTransferring, setTransferring] = useState(false);
  const { drafts, feed } = workspace;
  const confirmDiscard = async (action: string): Promise<boolean> => (
    !drafts.hasUnsentText(id) || confirmAction({ title: t.unsentTitle, text: t.unsentText, action, danger: true }));

  /** Ends the user's turn, unless the customer has written something that the user has not seen. */
  const finish = (action: 'CLOSE' | 'WAIT'): Promise<true | undefined> => withErrorToast(() => (
    actOn(id, action, { last_message: lastMessage }).catch((error: unknown) => {
      const hasWritten = (feed.get(id)?.live?.last_customer_message ?? 0) > lastMessage;
      throw error instanceof ApiError && hasWritten ? new ApiError(error.code, t.newerMessage) : error;
    })));

  async function close(): Promise<void> {
    if (await confirmDiscard(t.close) && await finish('CLOSE')) drafts.remove(id);
  }

  async function wait(): Promise<void> {
    if (await finish('WAIT')) workspace.closeTab(id);
  }

  async function takeOver(): Promise<void> {
    if (live.agents.get(session.name)?.state === 'logged-out') await changeAgent(session.name, 'LOG_IN');
    await actOn(id, 'TAKE_OVER');
    workspace.select(id, { focus: true });
  }

  function endTransfer(isTransferred: boolean): void {
    setTransferring(false);
    if (isTransferred) drafts.remove(id);
  }

  return (
    <div class="buttons">
      {!isOwn && can(session, 'Admin/MonitorCall') && <Button icon="headset" onClick={() => withErrorToast(takeOver)}>{t.takeOver}</Button>}
      <Button icon="forward" onClick={async () => setTransferring(await confirmDiscard(t.transfer))}>{t.transfer}</Button>
      {isOwn && conversation.state === 'CONVERSATION_STATE_ACTIVE' && !conversation.customer_left && <Button icon="clock" onClick={wait}>{t.waitForCustomer}</Button>}
      <Button icon="check" onClick={close}>{t.close}</Button>
      {isTransferring && <TransferDialog conversation={conversation} onClose={endTransfer} />}
    </div>
  );
}

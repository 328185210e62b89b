// The buttons above a conversation, and the menu of each message.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { changeAgent } from '../agent/agent-state.tsx';
import { ApiError, can, hasWholeRole, rpc } from '../api/client.ts';
import type { Conversation, ConversationMessage, LiveConversation } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { formatLocalInput, parseLocalInput } from '../ui/format.ts';
import { MenuButton, type MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { newMessageId } from './outbox.ts';
import { parseAddresses } from './recipients.ts';
import { TransferDialog } from './transfer-dialog.tsx';
import { CallBackButton } from './voicemail.tsx';
import { actOn, useWorkspace } from './workspace.ts';

const DAY_MS = 86_400_000;

interface ActionsProps {
  conversation: Conversation;
  live: LiveConversation;
  isOwn: boolean;
  /** True if the conversation's e-mails come from a mailbox, and not from an API inbox. */
  hasMailbox: boolean;
  /** True if the customer has left a voicemail, and can be answered only by phone. */
  hasVoicemail: boolean;
  lastMessage: number;
}

export function Actions({ conversation, live, isOwn, hasMailbox, hasVoicemail, lastMessage }: ActionsProps): VNode {
  const [{ session, live: liveState }, workspace, id] = [useApp(), useWorkspace(), String(live.id)];
  const [isTransferring, setTransferring] = useState(false);
  const { drafts, feed } = workspace;
  const confirmDiscard = async (action: string): Promise<boolean> => (
    !drafts.hasUnsentText(id) || confirmAction({ title: t.unsentTitle, text: t.unsentText, action, danger: true }));

  /** Ends the user's turn, unless the customer has written something that the user has not seen. */
  const finish = (action: 'CLOSE' | 'WAIT' | 'FOLLOW_UP', follow_up_at?: string): Promise<true | undefined> => withErrorToast(() => (
    actOn(id, action, { last_message: lastMessage, follow_up_at }).catch((error: unknown) => {
      const hasWritten = (feed.get(id)?.live?.last_customer_message ?? 0) > lastMessage;
      throw error instanceof ApiError && hasWritten ? new ApiError(error.code, t.newerMessage) : error;
    })));

  async function close(): Promise<void> {
    if (await confirmDiscard(t.close) && await finish('CLOSE')) drafts.remove(id);
  }

  // A conversation that waits may close by itself, without a wrap-up.
  async function wait(): Promise<void> {
    if (live.disposition_required && !live.disposition && !live.unanswered_since_ms) showError(t.dispositionFirst);
    else if (await finish('WAIT')) workspace.closeTab(id);
  }

  async function followUp(): Promise<void> {
    const value = formatLocalInput(live.follow_up_ms || Date.now() + DAY_MS);
    const form = await showForm({ title: t.followUpTitle, text: t.followUpText, action: t.followUp, fields: [{ name: 'at', label: common.time, type: 'datetime-local', value }] });
    if (form && await finish('FOLLOW_UP', new Date(parseLocalInput(form.at)).toISOString())) workspace.closeTab(id);
  }

  async function takeOver(): Promise<void> {
    if (liveState.agents.get(session.name)?.state === 'logged-out') await changeAgent(session.name, 'LOG_IN');
    await actOn(id, 'TAKE_OVER');
    workspace.select(id, { focus: true });
  }

  async function changeCustomer(): Promise<void> {
    const { name, email } = conversation.customer ?? {};
    const fields = [{ name: 'customer_email', label: t.email, value: email }, { name: 'customer_name', label: t.name, value: name, optional: true }];
    const form = await showForm({ title: t.changeCustomer, text: t.changeCustomerText, action: common.save, fields });
    if (form && await actOn(id, 'CHANGE_CUSTOMER', form)) drafts.edit(id, { recipients: undefined });
  }

  async function block(): Promise<void> {
    if (await confirmAction({ title: t.blockSender, text: t.blockSenderText, action: t.blockSender, danger: true }) && await actOn(id, 'BLOCK_SENDER')) drafts.remove(id);
  }

  function endTransfer(isTransferred: boolean): void {
    setTransferring(false);
    if (isTransferred) drafts.remove(id);
  }

  const canWait = isOwn && !live.customer_left;
  return (
    <div class="buttons">
      {isOwn && hasVoicemail && conversation.customer?.phone && <CallBackButton number={conversation.customer.phone} />}
      {!isOwn && can(session, 'Admin/MonitorCall') && <Button icon="headset" onClick={() => withErrorToast(takeOver)}>{t.takeOver}</Button>}
      <Button icon="forward" onClick={async () => setTransferring(await confirmDiscard(t.transfer))}>{t.transfer}</Button>
      {canWait && !hasVoicemail && live.state === 'CONVERSATION_STATE_ACTIVE' && <Button icon="clock" onClick={wait}>{t.waitForCustomer}</Button>}
      {canWait && live.channel !== 'CHANNEL_CHAT' && <Button icon="alarm" onClick={followUp}>{t.followUp}</Button>}
      <Button icon="check" onClick={close}>{t.close}</Button>
      <MenuButton icon="more" label={t.moreActions} items={() => [
        canWait && live.channel === 'CHANNEL_CHAT' && { label: t.followUp, onSelect: followUp },
        hasMailbox && { label: t.changeCustomer, onSelect: () => withErrorToast(changeCustomer) },
        { label: t.blockSender, onSelect: () => withErrorToast(block) },
      ]} />
      {isTransferring && <TransferDialog conversation={live} onClose={endTransfer} />}
    </div>
  );
}

/** Gives a queued conversation to the user, or reopens a closed one for them, and shows it on their desk. */
export function TakeButton({ id, action, onTaken }: { id: string, action: 'PICK' | 'REOPEN', onTaken?: () => void }): VNode {
  const workspace = useWorkspace();
  async function take(): Promise<void> {
    await actOn(id, action);
    workspace.select(id, { focus: true });
    onTaken?.();
  }
  return <Button icon={action === 'PICK' ? 'inbound' : 'undo'} onClick={() => withErrorToast(take)}>{action === 'PICK' ? t.pick : t.reopen}</Button>;
}

export function EraseButton({ id }: { id: string }): VNode | null {
  const { session } = useApp();
  async function erase(): Promise<void> {
    if (!await confirmAction({ title: t.erase, text: t.eraseText, action: t.erase, danger: true })) return;
    if (!(await rpc('Erasure/EraseConversation', { conversation_id: id })).complete) showError(t.eraseIncomplete);
  }
  const isAllowed = can(session, 'Erasure/EraseConversation') && hasWholeRole(session) && !session.supervised_teams.length;
  return isAllowed ? <Button icon="trash" variant="plain" onClick={() => withErrorToast(erase)}>{t.erase}</Button> : null;
}

/** It is empty if the user can do nothing with the message. */
export function MessageMenu({ conversation: conversation_id, message, canForward }: { conversation: string, message: ConversationMessage, canForward: boolean }): VNode | null {
  const [{ session }, { number }] = [useApp(), message];
  async function forward(): Promise<void> {
    const form = await showForm({ title: t.forward, text: t.forwardText, action: t.send, fields: [{ name: 'to', label: t.to }, { name: 'text', label: t.message, optional: true }] });
    if (form) await rpc('Conversations/SendConversationMessage', { conversation_id, id: newMessageId(), forward: number, to: parseAddresses(form.to ?? ''), text: form.text });
  }
  const removal = (label: string, attachment?: number): MenuItem => ({
    label,
    onSelect: () => withErrorToast(async () => (
      await confirmAction({ title: label, text: t.removeText, action: t.remove, danger: true }) && rpc('Conversations/RemoveMessageContent', { conversation_id, number, attachment }))),
  });

  const items: MenuItem[] = [];
  if (canForward && message.kind !== 'CONVERSATION_MESSAGE_KIND_NOTE') items.push({ label: t.forward, onSelect: () => withErrorToast(forward) });
  if (can(session, 'Conversations/RemoveMessageContent')) {
    items.push(removal(t.removeMessage), ...message.attachments.flatMap((file, index) => file.removed ? [] : [removal(`${t.remove}: ${file.name}`, index)]));
  }
  return items.length && !message.removed ? <MenuButton icon="more" variant="plain" class="conversation-message-menu" label={t.messageActions(number)} items={() => items} /> : null;
}

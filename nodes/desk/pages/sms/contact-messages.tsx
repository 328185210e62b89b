// The card with the text messages of an ended call.
import type { VNode } from 'preact';
import { can } from '../api/client.ts';
import type { ContactRecord } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { common } from '../ui/messages.ts';
import { showConversationDialog } from './conversation.tsx';
import { MessageList } from './message-list.tsx';
import { t } from './messages.ts';
import { isExternalNumber } from './recipients.ts';

export function ContactMessages({ contact, onChanged }: { contact: ContactRecord, onChanged: () => void }): VNode | null {
  const { session } = useApp();
  const { sms_messages: messages, direction, call_id: callId } = contact;
  const number = messages[0]?.number || (direction === 'outbound' ? contact.number : contact.caller);
  const canOpen = can(session, 'Sms/ListSms') && direction !== 'internal' && isExternalNumber(number);
  if (!messages.length && !(canOpen && session.has_sms_provider)) return null;
  const open = (): Promise<void> => showConversationDialog(session, { number, callId, variables: Object.entries(contact.variables) }).then(onChanged);
  return (
    <section class="card" aria-label={t.messages}>
      <h2>{t.messages}</h2>
      {messages.length ? <MessageList messages={messages} /> : <p class="muted">{common.none}</p>}
      {canOpen && <p><Button icon="talk" class="sms-open" onClick={open}>{t.openConversation}</Button></p>}
    </section>
  );
}

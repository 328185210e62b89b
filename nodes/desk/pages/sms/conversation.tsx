// The dialog with the text messages to and from one phone number.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { MessageForm, type Recipient } from './message-form.tsx';
import { MessageList } from './message-list.tsx';
import { t } from './messages.ts';

/** The interval at which delivery receipts and replies appear. */
const REFRESH_MS = 3000;
const MESSAGES_SHOWN_MAX = 50;

export function showConversationDialog(session: Session, recipient: Recipient): Promise<unknown> {
  return showDialog((close) => <ConversationDialog session={session} recipient={recipient} onClose={() => close()} />);
}

function ConversationDialog({ session, recipient, onClose }: { session: Session, recipient: Recipient, onClose: () => void }): VNode {
  const query = useQuery(() => rpc('Sms/ListSms', { number: recipient.number, page_size: MESSAGES_SHOWN_MAX }), [recipient.number]);
  useRefresh(query, REFRESH_MS);
  const closeButton = <Button onClick={onClose}>{common.close}</Button>;
  return (
    <Dialog title={`SMS: ${recipient.number}`} onClose={onClose}>
      <div class="stack">
        <div class="sms-history" role="log" aria-label={t.messages} tabIndex={0}>
          <div class="stack">
            <QueryResult query={query}>
              {({ messages, next_page_token: hasOlder }) => (
                <>
                  {hasOlder && <p class="muted">{t.olderHidden}</p>}
                  {messages.length ? <MessageList messages={messages.toReversed()} /> : <p class="muted">{t.noMessages}</p>}
                </>
              )}
            </QueryResult>
          </div>
        </div>
        {session.has_sms_provider && can(session, 'Sms/SendSms')
          ? <MessageForm recipient={recipient} onSent={query.reload}>{closeButton}</MessageForm>
          : <footer>{closeButton}</footer>}
      </div>
    </Dialog>
  );
}

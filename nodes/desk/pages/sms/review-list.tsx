// The replies that may be opt-outs, and the buttons that decide about them.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import type { SmsMessage } from '../api/types.ts';
import { t as campaigns } from '../campaigns/messages.ts';
import { NumberFilter, PagedTable } from '../campaigns/paged-table.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { dateTimeOf } from '../ui/days.ts';
import { showToast, withErrorToast } from '../ui/errors.tsx';
import type { Sheet } from '../ui/export.ts';
import { formatDateTime } from '../ui/format.ts';
import { showConversationDialog } from './conversation.tsx';
import { t } from './messages.ts';

async function decide({ id }: SmsMessage, decision: 'opt-out' | 'dismiss'): Promise<void> {
  await rpc('Sms/ReviewSms', { id, decision });
  showToast(decision === 'opt-out' ? t.optedOut : t.dismissed);
}

function toSheet(replies: SmsMessage[], zone: string): Sheet {
  return [[t.receivedAt, campaigns.number, t.text], ...replies.map(({ created_at_ms, number, text }) => [dateTimeOf(created_at_ms, zone), number, text])];
}

export function ReviewList(): VNode {
  const { session } = useApp();
  const [number, setNumber] = useState('');
  const actions = (reply: SmsMessage, reload: () => void): VNode => (
    <>
      <Button variant="plain" label={`SMS: ${reply.number}`} onClick={() => showConversationDialog(session, { number: reply.number })}>SMS</Button>
      {can(session, 'Sms/ReviewSms') && (
        <>
          <Button label={`${t.optOut}: ${reply.number}`} onClick={() => withErrorToast(() => decide(reply, 'opt-out')).then(reload)}>{t.optOut}</Button>
          <Button label={`${t.dismiss}: ${reply.number}`} onClick={() => withErrorToast(() => decide(reply, 'dismiss')).then(reload)}>{t.dismiss}</Button>
        </>
      )}
    </>
  );
  return (
    <>
      <p class="muted">{t.reviewHelp}</p>
      <PagedTable<SmsMessage> label={t.reviewList} search={number} rowKey={(reply) => String(reply.id)}
        fileName="possible-opt-outs" toSheet={(rows) => toSheet(rows, session.zone)} actions={actions}
        loadPage={(page) => rpc('Sms/ListSms', { review: 'pending', number, ...page }).then((list) => [list.messages, list.next_page_token])}
        columns={[
          { title: t.receivedAt, render: (reply) => formatDateTime(reply.created_at_ms) },
          { title: campaigns.number, render: (reply) => reply.number },
          { title: t.text, render: (reply) => <span class="sms-text" dir="auto">{reply.text}</span> },
        ]}>
        <NumberFilter onSearch={setNumber} />
      </PagedTable>
    </>
  );
}

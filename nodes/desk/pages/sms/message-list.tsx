// Shows sent and received text messages as a conversation.
import type { VNode } from 'preact';
import type { SmsMessage } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { formatDateTime } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { messageStates, t } from './messages.ts';

const STATE_BADGES: Record<string, string> = {
  'delivered': 'badge success', 'received': 'badge info', 'undelivered': 'badge danger', 'failed': 'badge danger', 'blocked': 'badge warning', 'unknown': 'badge warning', 'opt-out': 'badge warning',
};

/** `messages` are ordered oldest first. */
export function MessageList({ messages }: { messages: readonly SmsMessage[] }): VNode {
  const names = useNames();
  return (
    <ol class="sms-messages">
      {messages.map(({ id, direction, text, template, state, review, error, segments, sent_by, campaign, created_at_ms }) => (
        <li key={id} data-direction={direction}>
          <p class="sms-text" dir="auto">{text || `${t.template}: ${names.of('SmsTemplate', template)}`}</p>
          <p class="sms-details muted">
            <span>{[formatDateTime(created_at_ms), direction === 'outbound' && (names.agent(sent_by) || names.of('Campaign', campaign)), segments > 1 && t.segments(segments)].filter(Boolean).join(' · ')}</span>
            <span class={STATE_BADGES[state] ?? 'badge'}>{labelOf(messageStates, state)}</span>
            {review === 'pending' && <span class="badge warning">{t.needsReview}</span>}
          </p>
          {(error || state === 'unknown') && <p class="sms-details muted">{state === 'unknown' && t.unknownHelp} {error}</p>}
        </li>
      ))}
    </ol>
  );
}

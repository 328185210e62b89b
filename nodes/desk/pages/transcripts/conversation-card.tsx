// The categories, talk share, silence and interruptions of a transcribed call.
import type { VNode } from 'preact';
import type { ContactRecord, ConversationMetrics } from '../api/types.ts';
import { routeTo } from '../shell/router.ts';
import { formatNumber, formatPercent, formatRoundedDuration } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { t } from './messages.ts';

export function ConversationCard({ contact: { categories, conversation } }: { contact: ContactRecord }): VNode | null {
  const names = useNames();
  const metrics = conversation?.conversation_ms ? conversation : undefined;
  if (!categories.length && !metrics) return null;
  return (
    <section class="card" aria-label={t.conversation}>
      <h2>{t.conversation}</h2>
      <dl class="details contacts-details">
        {categories.length > 0 && (
          <>
            <dt>{t.categories}</dt>
            <dd class="buttons">{categories.map((category) => <a key={category} class="badge info transcripts-category" href={routeTo(['contacts'], { category })}>{names.of('Category', category)}</a>)}</dd>
          </>
        )}
        {metrics && <Metrics metrics={metrics} />}
      </dl>
    </section>
  );
}

function Metrics({ metrics }: { metrics: ConversationMetrics }): VNode {
  const withShare = (ms: number, share: number): string => `${formatPercent(share)} (${formatRoundedDuration(ms)})`;
  const agentShare = metrics.agent_talk_share;
  return (
    <>
      {agentShare !== undefined && (
        <>
          <dt>{t.agentTalkShare}</dt><dd>{withShare(metrics.agent_talk_ms, agentShare)}</dd>
          <dt>{t.customerTalkShare}</dt><dd>{withShare(metrics.customer_talk_ms, 1 - agentShare)}</dd>
        </>
      )}
      <dt>{t.silence}</dt><dd>{withShare(metrics.silence_ms, metrics.silence_ms / metrics.conversation_ms)}</dd>
      <dt>{t.agentInterruptions}</dt><dd>{formatNumber(metrics.agent_interruptions)}</dd>
      <dt>{t.customerInterruptions}</dt><dd>{formatNumber(metrics.customer_interruptions)}</dd>
    </>
  );
}

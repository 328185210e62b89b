import type { VNode } from 'preact';
import { labelOf } from '../i18n.ts';
import { t } from './leg-messages.ts';
import { results } from './messages.ts';

const STYLES: Record<string, string> = {
  answered: 'success', 'callback-answered': 'success', completed: 'success', voicemail: 'info', 'ended-in-ivr': 'info', forwarded: 'info',
  abandoned: 'warning', 'callback-failed': 'warning', unanswered: 'warning', failed: 'danger',
};

/** Shows where a call ended up, or its outcome if it has no result, and whether it was dropped. */
export function ResultBadge({ call }: { call: { result?: string, outcome: string, drop_cause?: string } }): VNode {
  const result = call.result || call.outcome;
  const badge = <span class={`badge ${STYLES[result] ?? ''}`}>{labelOf(results, result)}</span>;
  return call.drop_cause ? <>{badge} <span class="badge danger">{t.dropped}</span></> : badge;
}

import type { VNode } from 'preact';
import { labelOf } from '../i18n.ts';
import { results } from './messages.ts';

const STYLES: Record<string, string> = {
  answered: 'success', 'callback-answered': 'success', completed: 'success', voicemail: 'info', 'ended-in-ivr': 'info', forwarded: 'info',
  abandoned: 'warning', 'callback-failed': 'warning', unanswered: 'warning', failed: 'danger',
};

/** Shows where a call ended up, or its outcome if it has no result. */
export function ResultBadge({ call }: { call: { result?: string, outcome: string } }): VNode {
  const result = call.result || call.outcome;
  return <span class={`badge ${STYLES[result] ?? ''}`}>{labelOf(results, result)}</span>;
}

import type { VNode } from 'preact';
import { labelOf } from '../i18n.ts';
import { outcomes } from './messages.ts';

const STYLES: Record<string, string> = { completed: 'success', abandoned: 'warning', failed: 'danger' };

export function OutcomeBadge({ outcome }: { outcome: string }): VNode {
  return <span class={`badge ${STYLES[outcome] ?? ''}`}>{labelOf(outcomes, outcome)}</span>;
}

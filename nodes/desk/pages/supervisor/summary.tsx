// The totals of all queues and agents that the user may see.
import type { VNode } from 'preact';
import { stateLabels } from '../agent/state-messages.ts';
import type { DeskQueue } from '../api/types.ts';
import { useLiveState } from '../shell/app-context.ts';
import { formatDuration, formatNumber } from '../ui/format.ts';
import { useServerTime } from '../ui/timer.tsx';
import { countAgentStates } from './agent-counts.ts';
import { t } from './messages.ts';

export function Summary(): VNode {
  const [live, nowMs] = [useLiveState(), useServerTime()];
  const queues = [...live.queues.values()];
  const total = (count: (queue: DeskQueue) => number): string => formatNumber(queues.reduce((sum, queue) => sum + count(queue), 0));
  const oldestMs = Math.min(...queues.map((queue) => queue.longest_since_ms || Infinity));
  const figures = [
    [t.waiting, total((queue) => queue.waiting)],
    [t.longestWait, oldestMs < Infinity ? formatDuration(nowMs - oldestMs) : '–'],
    [t.answered, total((queue) => queue.answered)],
    [t.abandoned, total((queue) => queue.abandoned)],
    ...countAgentStates(live.agents.values()).map(([state, count]) => [stateLabels[state], formatNumber(count)]),
  ];
  return (
    <ul class="supervisor-summary" aria-label={t.summary}>
      {figures.map(([label, value]) => <li key={label}><span class="muted">{label}</span> <b>{live.updatedAtMs ? value : '–'}</b></li>)}
    </ul>
  );
}

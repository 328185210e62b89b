import type { VNode } from 'preact';
import { serverTime } from '../api/server-clock.ts';
import { formatDuration } from './format.ts';
import { useChanges } from './hooks.ts';

const ticker = new EventTarget();
setInterval(() => ticker.dispatchEvent(new Event('change')), 1000);

/** Returns the server time, and renders the component again every second. */
export function useServerTime(): number {
  useChanges(ticker);
  return serverTime();
}

/** Shows the time since `sinceMs`, or counts down to `untilMs`. It is empty if both are 0. The latency benchmark reads `data-since`. */
export function Timer({ sinceMs = 0, untilMs = 0 }: { sinceMs?: number, untilMs?: number }): VNode {
  const now = useServerTime();
  return <span class="timer" data-since={sinceMs}>{sinceMs || untilMs ? formatDuration(untilMs ? untilMs - now : now - sinceMs) : ''}</span>;
}

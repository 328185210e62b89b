import type { ViewStateCount } from '../api/types.ts';

type CountedState = 'ready' | 'reserved' | 'talking' | 'not-ready' | 'wrap-up' | 'offline';

/** Counts the logged-in agents by state. Hold and consultation count as talking. `offline` is listed only if it occurs. */
export function countAgentStates(stateCounts: readonly ViewStateCount[] = []): [CountedState, number][] {
  const counts: Record<CountedState, number> = { ready: 0, reserved: 0, talking: 0, 'not-ready': 0, 'wrap-up': 0, offline: 0 };
  for (const { state, count } of stateCounts) {
    if (state !== 'logged-out') counts[state in counts ? state as CountedState : 'talking'] += count;
  }
  return (Object.entries(counts) as [CountedState, number][]).filter(([state, count]) => count || state !== 'offline');
}

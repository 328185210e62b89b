import { shownState } from '../agent/agent-state.tsx';
import type { DeskAgent } from '../api/types.ts';

type CountedState = 'ready' | 'talking' | 'not-ready' | 'wrap-up' | 'offline';

/** Counts the logged-in agents by state. Ringing, hold and consultation count as talking. `offline` is listed only if it occurs. */
export function countAgentStates(agents: Iterable<DeskAgent>): [CountedState, number][] {
  const counts: Record<CountedState, number> = { ready: 0, talking: 0, 'not-ready': 0, 'wrap-up': 0, offline: 0 };
  for (const agent of agents) {
    const state = shownState(agent);
    if (state !== 'logged-out') counts[state in counts ? state as CountedState : 'talking'] += 1;
  }
  return (Object.entries(counts) as [CountedState, number][]).filter(([state, count]) => count || state !== 'offline');
}

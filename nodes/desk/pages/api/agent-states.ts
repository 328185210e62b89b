// What the server's views and the pages both derive from an agent's row.
import type { DeskAgent, DeskCall } from './types.ts';

/** The order in which lists show the states. */
const STATE_ORDER = ['ready', 'reserved', 'talking', 'held', 'consulting', 'wrap-up', 'not-ready', 'offline', 'logged-out'];

export function isWithCaller(agent: DeskAgent | undefined): boolean {
  return ['talking', 'held', 'consulting'].includes(agent?.state ?? '');
}

/** An agent who is ready but has no phone that can ring is shown as offline. */
export function shownState(agent: DeskAgent): string {
  return agent.state === 'ready' && !agent.reachable ? 'offline' : agent.state;
}

/** Returns an agent's sort rank. Available agents come first. */
export function stateRank(agent: DeskAgent): number {
  const rank = STATE_ORDER.indexOf(shownState(agent));
  return rank < 0 ? STATE_ORDER.length : rank;
}

/** Returns when an agent's current activity began. A hold or a consultation changes the agent's state, but does not restart the call. */
export function activitySinceMs(agent: DeskAgent, calls: ReadonlyMap<string, DeskCall>): number {
  const callSinceMs = isWithCaller(agent) && calls.get(agent.calls[0] ?? '')?.talks_since_ms;
  return callSinceMs || agent.since_ms;
}

// Tells the server how long the user has been idle, because every request for the session would otherwise extend it.
import { rpc } from './client.ts';
import type { Session } from './types.ts';

const INPUT_EVENTS = ['pointerdown', 'pointermove', 'keydown', 'wheel'];
/** The interval at which the page checks whether the user is working without input. */
const CHECK_MS = 5_000;

let lastActivityMs = 0;
/** It is set while a session with an idle timeout is open. */
let isWorking: (() => boolean) | undefined;

export function noteActivity(): void {
  lastActivityMs = Date.now();
}

/** Tracks the user's input until the returned function is called. All the time for which `condition` holds counts as activity too. */
export function trackActivity(condition: () => boolean): () => void {
  const tracking = new AbortController();
  for (const name of INPUT_EVENTS) addEventListener(name, noteActivity, { capture: true, passive: true, signal: tracking.signal });
  const timer = setInterval(() => condition() && noteActivity(), CHECK_MS);
  isWorking = condition;
  noteActivity();
  return () => {
    tracking.abort();
    clearInterval(timer);
    if (isWorking === condition) isWorking = undefined;
  };
}

/** Returns the current session, which the server renews within the limits of the login policy. */
export function loadSession(): Promise<Session> {
  // The field is left out without an idle timeout, because a desk server of the previous release refuses it.
  if (!isWorking) return rpc('Desk/GetSession');
  if (isWorking()) noteActivity();
  return rpc('Desk/GetSession', { idle_seconds: Math.max(0, Math.floor((Date.now() - lastActivityMs) / 1000)) });
}

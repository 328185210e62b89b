// Keeps the session of an open page valid, together with the phone's SIP and TURN credentials.
import type { Session } from '../api/types.ts';

/** The renewal interval, which is a sixth of the lifetime of TURN credentials. */
const RENEW_MS = 600_000;
/** The interval at which the clock is checked, and at which a failed renewal is retried. */
const CHECK_MS = 5_000;

/** Returns the time until the next renewal. It shrinks as an idle timeout approaches, so that late input still keeps the session. */
export function renewalIntervalMs(session: Pick<Session, 'idle_timeout_minutes' | 'until_ms' | 'at_ms'>): number {
  return session.idle_timeout_minutes ? Math.min(RENEW_MS, (session.until_ms - session.at_ms) / 3) : RENEW_MS;
}

/**
 * Calls `renew` at regular intervals until the returned function is called. It follows the wall clock, because timers stand still while a
 * computer sleeps, and the credentials may have expired when it wakes up.
 */
export function startRenewal(renew: () => Promise<void>, intervalMs = (): number => RENEW_MS): () => void {
  let [renewedAt, isRenewing] = [Date.now(), false];
  const timer = setInterval(() => {
    // The difference is negative if the clock was set back.
    if (isRenewing || Math.abs(Date.now() - renewedAt) < intervalMs()) return;
    isRenewing = true;
    void renew().then(() => { renewedAt = Date.now(); }, () => undefined).finally(() => { isRenewing = false; });
  }, CHECK_MS);
  return () => clearInterval(timer);
}

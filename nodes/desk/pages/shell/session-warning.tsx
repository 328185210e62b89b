// Warns the user shortly before a limit of the login policy ends the session.
import type { VNode } from 'preact';
import { noteActivity } from '../api/session-activity.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { formatTime } from '../ui/format.ts';
import { Icon } from '../ui/icon.tsx';
import { useApp, useLiveState } from './app-context.ts';
import { t } from './messages.ts';

const IDLE_WARNING_MS = 60_000;
/** It leaves time to finish a call and to log in again before the next one. */
const END_WARNING_MS = 600_000;

export function SessionWarning(): VNode | null {
  // The heartbeats of the live updates bring the server's time.
  const [{ session, refreshSession }, { updatedAtMs: nowMs }] = [useApp(), useLiveState()];
  const { until_ms: untilMs, ends_at_ms: endsAtMs } = session;

  if (session.idle_timeout_minutes && untilMs < endsAtMs && untilMs - nowMs < IDLE_WARNING_MS) {
    const stay = (): void => {
      noteActivity();
      void withErrorToast(refreshSession);
    };
    return <p class="banner session-warning" role="alert"><Icon name="clock" /><span>{t.idleWarning}</span><Button onClick={stay}>{t.stayLoggedIn}</Button></p>;
  }
  if (endsAtMs && endsAtMs - nowMs < END_WARNING_MS) {
    return <p class="banner session-warning" role="alert"><Icon name="clock" /><span>{t.endWarning(formatTime(endsAtMs))}</span></p>;
  }
  return null;
}

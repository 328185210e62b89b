// Remembers which alerts a tab has reported, and which its user has dismissed.
import type { Severity } from './thresholds.ts';

interface TrackedAlert {
  /** Identifies the alert for as long as it lasts. */
  key: string;
  severity: Severity;
}

/** An alert is forgotten after it has been clear for this long, so that a value that hovers around its threshold is reported only once. */
const FORGET_AFTER_MS = 60_000;

/** An alert is new again when it becomes critical. */
export class AlertTracker {
  readonly #known = new Map<string, { reported: number, dismissed: number, seenAtMs: number }>();

  /** Records the current alerts, and returns the new ones. */
  update<Alert extends TrackedAlert>(alerts: Alert[], nowMs: number): Alert[] {
    const fresh: Alert[] = [];
    for (const alert of alerts) {
      const known = this.#known.get(alert.key) ?? { reported: 0, dismissed: 0, seenAtMs: 0 };
      if (alert.severity > known.reported) fresh.push(alert);
      known.reported = Math.max(known.reported, alert.severity);
      known.seenAtMs = nowMs;
      this.#known.set(alert.key, known);
    }
    this.#known.forEach((known, key) => nowMs - known.seenAtMs > FORGET_AFTER_MS && this.#known.delete(key));
    return fresh;
  }

  dismiss(alert: TrackedAlert): void {
    const known = this.#known.get(alert.key);
    if (known) known.dismissed = alert.severity;
  }

  isDismissed(alert: TrackedAlert): boolean {
    return alert.severity <= (this.#known.get(alert.key)?.dismissed ?? 0);
  }
}

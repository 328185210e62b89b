// Compares live figures with thresholds. The supervisor's alerts and the wallboard share these rules.
import type { DeskQueue } from '../api/types.ts';
import { liveServiceLevel } from '../reports/metrics.ts';

/** 0 is normal, 1 is a warning and 2 is critical. */
export type Severity = 0 | 1 | 2;

/** The two levels of a threshold. A level that is null is never reached. */
export type Levels = readonly [warning: number | null, critical: number | null];

export const NO_LEVELS: Levels = [null, null];

/** The field names are part of the format of wallboard links and of the settings that browsers have stored. */
export interface QueueThresholds {
  /** The number of waiting calls. */
  waiting: Levels;
  /** The longest wait, in seconds. */
  longest: Levels;
  /** The service level, in percent. */
  level: Levels;
}

export const DEFAULT_QUEUE_THRESHOLDS: QueueThresholds = { waiting: [5, 10], longest: [60, 180], level: [80, 60] };

/** Returns the severity of a value that should stay low. */
export function severityAtLeast(value: number, [warning, critical]: Levels): Severity {
  return critical !== null && value >= critical ? 2 : warning !== null && value >= warning ? 1 : 0;
}

/** Returns the severity of a value that should stay high. */
function severityBelow(value: number, [warning, critical]: Levels): Severity {
  return critical !== null && value < critical ? 2 : warning !== null && value < warning ? 1 : 0;
}

export function queueSeverities(queue: DeskQueue, thresholds: QueueThresholds, nowMs: number): Record<keyof QueueThresholds, Severity> {
  const serviceLevel = liveServiceLevel(queue, nowMs);
  return {
    waiting: severityAtLeast(queue.waiting, thresholds.waiting),
    longest: queue.longest_since_ms ? severityAtLeast((nowMs - queue.longest_since_ms) / 1000, thresholds.longest) : 0,
    // Round to the percentage that is shown, so that "80%" is never reported as below 80%.
    level: serviceLevel === undefined ? 0 : severityBelow(Math.round(serviceLevel * 100), thresholds.level),
  };
}

/** Parses stored settings. A field that is missing or has the wrong type gets its default, because users can edit links and storage. */
export function parseSettings<Settings extends object>(json: string | null, defaults: Settings): Settings {
  let stored: Record<string, unknown>;
  try {
    stored = { ...JSON.parse(json ?? '{}') };
  } catch {
    return defaults;
  }
  const isLevels = (value: unknown): boolean => Array.isArray(value) && value.length === 2 && value.every((level) => level === null || typeof level === 'number');
  const isValid = (value: unknown, fallback: unknown): boolean => Array.isArray(fallback) ? isLevels(value) : typeof value === typeof fallback;
  return Object.fromEntries(Object.entries(defaults).map(([name, fallback]) => [name, isValid(stored[name], fallback) ? stored[name] : fallback])) as Settings;
}

// Compares live rows with thresholds in the browser. The server evaluates all alerts, so only two cases need this: a wallboard with
// thresholds of its own, and a cluster whose upgrade from the previous release is not finished.
import { activitySinceMs } from '../api/agent-states.ts';
import type { DeskAgent, DeskCall, DeskQueue, ViewThresholds } from '../api/types.ts';
import { liveServiceLevel } from '../reports/metrics.ts';
import { NO_LEVELS, isMinimum, worstSeverity, type Breach, type Levels, type Metric, type Severity, type Thresholds } from './thresholds.ts';

const MINUTE_MS = 60_000;
const STATE_METRICS: Record<string, Metric> = { talking: 'call', held: 'call', consulting: 'call', 'wrap-up': 'wrapUp', 'not-ready': 'break' };

export function queueBreaches(queue: DeskQueue, thresholds: Thresholds, nowMs: number): Breach[] {
  const serviceLevel = liveServiceLevel(queue, nowMs);
  const ready = queue.open ? compare('ready', queue.agents_ready, thresholds) : [];
  return [
    ...compare('waiting', queue.waiting, thresholds),
    ...queue.longest_since_ms ? compare('longest', (nowMs - queue.longest_since_ms) / 1000, thresholds) : [],
    // Round to the percentage that is shown, so that "80%" is never reported as below 80%.
    ...serviceLevel === undefined ? [] : compare('level', Math.round(serviceLevel * 100), thresholds),
    ...ready.map((breach): Breach => queue.waiting && !queue.agents_ready ? { ...breach, severity: 2 } : breach),
  ];
}

export function agentBreaches(agent: DeskAgent, calls: ReadonlyMap<string, DeskCall>, thresholds: Thresholds, nowMs: number): Breach[] {
  const metric = STATE_METRICS[agent.state];
  return metric ? compare(metric, (nowMs - activitySinceMs(agent, calls)) / MINUTE_MS, thresholds) : [];
}

export function callSeverity(call: DeskCall, thresholds: Thresholds, nowMs: number): Severity {
  if (call.talks_since_ms) return worstSeverity(compare('call', (nowMs - call.talks_since_ms) / MINUTE_MS, thresholds));
  return call.waits_since_ms && !call.callback ? worstSeverity(compare('longest', (nowMs - call.waits_since_ms) / 1000, thresholds)) : 0;
}

/** Returns the filter with which a view finds the agents or calls that have reached at least this severity. */
export function viewThresholds(thresholds: Thresholds, severity: 1 | 2): ViewThresholds {
  const lowestMs = (metric: Metric, unitMs: number): number | undefined => {
    const levels = (thresholds[metric] ?? NO_LEVELS).slice(severity - 1).filter((level) => level !== null);
    // The server accepts only whole, unsigned milliseconds.
    return levels.length ? Math.min(Math.max(0, Math.ceil(Math.min(...levels) * unitMs)), Number.MAX_SAFE_INTEGER) : undefined;
  };
  return { talking_ms: lowestMs('call', MINUTE_MS), wrap_up_ms: lowestMs('wrapUp', MINUTE_MS), not_ready_ms: lowestMs('break', MINUTE_MS), waiting_ms: lowestMs('longest', 1000) };
}

function compare(metric: Metric, value: number, thresholds: Thresholds): Breach[] {
  const [warning, critical] = thresholds[metric] ?? NO_LEVELS;
  const hasReached = (level: number): boolean => isMinimum(metric) ? value < level : value >= level;
  if (critical !== null && hasReached(critical)) return [{ metric, severity: 2, threshold: critical }];
  return warning !== null && hasReached(warning) ? [{ metric, severity: 1, threshold: warning }] : [];
}

/** Parses a stored JSON object. Users can edit links and storage, so anything else counts as empty. */
export function parseStored(json: string | null): Record<string, unknown> {
  try {
    return { ...JSON.parse(json ?? '{}') };
  } catch {
    return {};
  }
}

/** Returns those of `metrics` that have valid levels in a stored object. */
export function storedThresholds(stored: Record<string, unknown>, metrics: readonly Metric[]): Thresholds {
  const isLevels = (value: unknown): value is Levels => Array.isArray(value) && value.length === 2 && value.every((level) => level === null || typeof level === 'number');
  return Object.fromEntries(metrics.map((metric) => [metric, stored[metric]]).filter(([, levels]) => isLevels(levels)));
}

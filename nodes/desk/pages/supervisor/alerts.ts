// Finds the queues and agents that breach a user's alert thresholds.
import { activitySinceMs } from '../api/agent-states.ts';
import type { DeskAgent, DeskCall, DeskQueue, ViewThresholds } from '../api/types.ts';
import { NO_LEVELS, queueSeverities, severityAtLeast, type Levels, type QueueThresholds, type Severity } from './thresholds.ts';

/** The longest times that an agent may spend in a call, in wrap-up and on a break, in minutes. */
export type AgentThresholds = Record<'call' | 'wrapUp' | 'break', Levels>;

export interface AlertSettings extends QueueThresholds, AgentThresholds {
  /** Whether an open queue without a ready agent raises an alert. */
  noAgents: boolean;
  /** Whether a new alert also raises a browser notification. */
  notify: boolean;
}

export const NO_ALERTS: AlertSettings = {
  waiting: NO_LEVELS, longest: NO_LEVELS, level: NO_LEVELS, call: NO_LEVELS, wrapUp: NO_LEVELS, break: NO_LEVELS, noAgents: false, notify: false,
};

export interface Alert {
  /** Identifies the alert for as long as it lasts. */
  key: string;
  metric: Exclude<keyof AlertSettings, 'notify'>;
  /** The display name of the queue or agent. */
  subject: string;
  severity: Severity;
  /** The level that was breached. */
  threshold: number;
}

interface LiveRows {
  queues: Iterable<DeskQueue>;
  agents: Iterable<DeskAgent>;
  calls: ReadonlyMap<string, DeskCall>;
}

const STATE_METRICS: Record<string, keyof AgentThresholds> = { talking: 'call', held: 'call', consulting: 'call', 'wrap-up': 'wrapUp', 'not-ready': 'break' };

/** An alert is forgotten after it has been clear for this long, so that a value that hovers around its threshold is reported only once. */
const FORGET_AFTER_MS = 60_000;
const MINUTE_MS = 60_000;

export function hasThresholds({ notify, ...thresholds }: AlertSettings): boolean {
  return Object.values(thresholds).some((value) => Array.isArray(value) ? value.some((level) => level !== null) : value);
}

/** An open queue without a ready agent is a warning, and is critical while callers wait. */
export function noAgentsSeverity(queue: DeskQueue, settings: AlertSettings): Severity {
  return !settings.noAgents || !queue.open || queue.agents_ready ? 0 : queue.waiting ? 2 : 1;
}

export function hasQueueThresholds({ waiting, longest, level, noAgents }: AlertSettings): boolean {
  return noAgents || [...waiting, ...longest, ...level].some((value) => value !== null);
}

/** Returns the filter with which the server finds the agents whose alerts have at least this severity. */
export function agentThresholds(settings: AgentThresholds, severity: 1 | 2): ViewThresholds {
  const lowest = (levels: Levels): number | undefined => lowestMs(levels.slice(severity - 1), MINUTE_MS);
  return { talking_ms: lowest(settings.call), wrap_up_ms: lowest(settings.wrapUp), not_ready_ms: lowest(settings.break) };
}

/** Returns the filter with which the server finds the calls that have reached a threshold. */
export function callThresholds(settings: AlertSettings): ViewThresholds {
  return { talking_ms: lowestMs(settings.call, MINUTE_MS), waiting_ms: lowestMs(settings.longest, 1000) };
}

/** The server accepts only whole, unsigned milliseconds. */
function lowestMs(levels: readonly (number | null)[], unitMs: number): number | undefined {
  const set = levels.filter((level) => level !== null);
  return set.length ? Math.min(Math.max(0, Math.ceil(Math.min(...set) * unitMs)), Number.MAX_SAFE_INTEGER) : undefined;
}

export function agentSeverity(agent: DeskAgent, calls: LiveRows['calls'], thresholds: AgentThresholds, nowMs: number): Severity {
  const metric = STATE_METRICS[agent.state];
  return metric ? severityAtLeast((nowMs - activitySinceMs(agent, calls)) / MINUTE_MS, thresholds[metric]) : 0;
}

/** Returns all current alerts, with the critical ones first. */
export function findAlerts(live: LiveRows, settings: AlertSettings, nowMs: number): Alert[] {
  const alerts: Alert[] = [];
  const add = (row: DeskQueue | DeskAgent, metric: Alert['metric'] | undefined, severity: Severity): void => {
    if (!metric || !severity) return;
    const threshold = metric === 'noAgents' ? 0 : settings[metric][severity - 1] ?? 0;
    alerts.push({ key: `${metric} ${row.name}`, metric, subject: row.title || row.name, severity, threshold });
  };
  for (const queue of live.queues) {
    const severities = queueSeverities(queue, settings, nowMs);
    for (const metric of ['waiting', 'longest', 'level'] as const) add(queue, metric, severities[metric]);
    add(queue, 'noAgents', noAgentsSeverity(queue, settings));
  }
  for (const agent of live.agents) add(agent, STATE_METRICS[agent.state], agentSeverity(agent, live.calls, settings, nowMs));
  return alerts.sort((left, right) => right.severity - left.severity);
}

/** Remembers which alerts have been reported and which have been dismissed. An alert is new again when it becomes critical. */
export class AlertTracker {
  readonly #known = new Map<string, { reported: number, dismissed: number, seenAtMs: number }>();

  /** Records the current alerts, and returns the new ones. */
  update(alerts: Alert[], nowMs: number): Alert[] {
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

  dismiss(alert: Alert): void {
    const known = this.#known.get(alert.key);
    if (known) known.dismissed = alert.severity;
  }

  isDismissed(alert: Alert): boolean {
    return alert.severity <= (this.#known.get(alert.key)?.dismissed ?? 0);
  }
}

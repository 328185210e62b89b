// Tells the pages which queues, agents and calls have alerts.
import { storesUserSettings } from '../api/cluster-version.ts';
import type { LiveQuery } from '../api/live-view.ts';
import { serverTime } from '../api/server-clock.ts';
import type { DeskAgent, DeskCall, DeskQueue } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { hasThresholds, useBrowserAlertSettings } from './alert-settings.ts';
import { agentBreaches, callSeverity, queueBreaches, viewThresholds } from './browser-thresholds.ts';
import { breachesOf, worstSeverity, type Breach, type Metric, type Severity, type Thresholds } from './thresholds.ts';

type Calls = ReadonlyMap<string, DeskCall>;

interface AlertSource {
  /** False if no alert can be raised. */
  isEnabled: boolean;
  ofQueue: (queue: DeskQueue) => Breach[];
  ofAgent: (agent: DeskAgent, calls: Calls) => Breach[];
  callSeverity: (call: DeskCall) => Severity;
  /** Returns the part of a query that omits rows without an alert of this severity. A view of queues may still contain some. */
  filter: (table: LiveQuery['table'], severity?: 1 | 2) => Partial<LiveQuery>;
}

export interface Alerts extends AlertSource {
  /** Returns the severity of one of a queue's metrics, or of its worst. */
  queueSeverity: (queue: DeskQueue, metric?: Metric) => Severity;
  agentSeverity: (agent: DeskAgent, calls: Calls) => Severity;
}

const SERVER_ALERTS: AlertSource = {
  isEnabled: true,
  ofQueue: breachesOf,
  ofAgent: breachesOf,
  callSeverity({ alert_times: times }) {
    const hasPassed = (atMs = 0): boolean => atMs > 0 && atMs <= serverTime();
    return hasPassed(times?.critical_at_ms) ? 2 : hasPassed(times?.warning_at_ms) ? 1 : 0;
  },
  filter: (_table, severity = 1) => ({ alert_severity: severity > 1 ? 'ALERT_SEVERITY_CRITICAL' : 'ALERT_SEVERITY_WARNING' }),
};

/** Until the cluster's upgrade is finished, each browser evaluates its user's thresholds. */
function browserAlerts(thresholds: Thresholds): AlertSource {
  return {
    isEnabled: hasThresholds(thresholds),
    ofQueue: (queue) => queueBreaches(queue, thresholds, serverTime()),
    ofAgent: (agent, calls) => agentBreaches(agent, calls, thresholds, serverTime()),
    callSeverity: (call) => callSeverity(call, thresholds, serverTime()),
    filter: (table, severity = 1) => table === 'VIEW_TABLE_QUEUES' ? {} : { thresholds: viewThresholds(thresholds, severity) },
  };
}

export function useAlerts(): Alerts {
  const [{ session }, { thresholds }] = [useApp(), useBrowserAlertSettings()];
  const source = storesUserSettings(session) ? SERVER_ALERTS : browserAlerts(thresholds);
  return {
    ...source,
    queueSeverity: (queue, metric) => worstSeverity(source.ofQueue(queue), metric),
    agentSeverity: (agent, calls) => worstSeverity(source.ofAgent(agent, calls)),
  };
}

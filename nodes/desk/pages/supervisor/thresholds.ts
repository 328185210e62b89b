// Alert thresholds in the units of the forms, and their conversion from and to the API.
import type { AlertMetric, AlertSettings, AlertThreshold, CategoryMatch, EmergencyCall } from '../api/types.ts';

/** 0 is normal, 1 is a warning and 2 is critical. */
export type Severity = 0 | 1 | 2;

/** The two levels of a threshold. A level that is null is never reached. */
export type Levels = readonly [warning: number | null, critical: number | null];

export const NO_LEVELS: Levels = [null, null];

/** Each metric's name and setting in the API, and how many of the API's units make one in the forms. Links and browsers have stored the keys. */
const API_METRICS = {
  waiting: ['ALERT_METRIC_WAITING_CALLS', 'waiting_calls', 1],
  longest: ['ALERT_METRIC_LONGEST_WAIT', 'longest_wait_seconds', 1],
  level: ['ALERT_METRIC_SERVICE_LEVEL', 'service_level_percent', 1],
  ready: ['ALERT_METRIC_READY_AGENTS', 'ready_agents', 1],
  call: ['ALERT_METRIC_TALK_TIME', 'talk_seconds', 60],
  wrapUp: ['ALERT_METRIC_WRAP_UP_TIME', 'wrap_up_seconds', 60],
  break: ['ALERT_METRIC_NOT_READY_TIME', 'not_ready_seconds', 60],
} as const satisfies Record<string, readonly [AlertMetric, keyof AlertSettings, number]>;

export type Metric = keyof typeof API_METRICS;
export type Thresholds = Partial<Record<Metric, Levels>>;
type ApiThresholds = Partial<Record<(typeof API_METRICS)[Metric][1], AlertThreshold>>;

export const ALL_METRICS = Object.keys(API_METRICS) as readonly Metric[];
export const QUEUE_METRICS: readonly Metric[] = ['waiting', 'longest', 'level', 'ready'];

/** A value that is beyond its threshold, an emergency call, or a call whose live transcript matches a category. */
export interface Breach {
  metric: Metric | 'emergency' | 'category';
  severity: Severity;
  /** The level that the value has reached. It is 0 for a call, which has no threshold. */
  threshold: number;
  emergencyCall?: EmergencyCall;
  categoryMatch?: CategoryMatch;
}

/** Returns the highest severity among the breaches, or among those of one metric. */
export function worstSeverity(breaches: readonly Breach[], metric?: Metric): Severity {
  return Math.max(0, ...breaches.filter((breach) => !metric || breach.metric === metric).map((breach) => breach.severity)) as Severity;
}

/** Converts the alerts of a live row. */
export function breachesOf(row: { alerts: readonly { metric: AlertMetric, severity: string, threshold: number, emergency_call?: EmergencyCall, category_match?: CategoryMatch }[] }): Breach[] {
  return row.alerts.flatMap((alert): Breach[] => {
    if (alert.metric === 'ALERT_METRIC_EMERGENCY_CALL') return [{ metric: 'emergency', severity: 2, threshold: 0, emergencyCall: alert.emergency_call }];
    if (alert.metric === 'ALERT_METRIC_CATEGORY') return [{ metric: 'category', severity: 1, threshold: 0, categoryMatch: alert.category_match }];

    const metric = ALL_METRICS.find((known) => API_METRICS[known][0] === alert.metric);
    return metric ? [{ metric, severity: alert.severity === 'ALERT_SEVERITY_CRITICAL' ? 2 : 1, threshold: inFormUnits(metric, alert.threshold) }] : [];
  });
}

/** Sorts emergency calls first, the newest at the top, and then the critical alerts. */
export function byUrgency(left: Breach, right: Breach): number {
  const isEmergency = ({ metric }: Breach): number => Number(metric === 'emergency');
  const dialledAtMs = ({ emergencyCall }: Breach): number => emergencyCall?.dialled_at_ms ?? 0;
  return isEmergency(right) - isEmergency(left) || dialledAtMs(right) - dialledAtMs(left) || right.severity - left.severity;
}

export function thresholdsFromApi(settings: ApiThresholds | undefined): Thresholds {
  return Object.fromEntries(ALL_METRICS.flatMap((metric) => {
    const threshold = settings?.[API_METRICS[metric][1]];
    return threshold ? [[metric, [threshold.warning, threshold.critical].map((level) => level ? inFormUnits(metric, level) : null)]] : [];
  }));
}

/** In the API, 0 turns a level off. A level that every value reaches therefore becomes the lowest one that it has. */
export function thresholdsToApi(thresholds: Thresholds): ApiThresholds {
  return Object.fromEntries(ALL_METRICS.flatMap((metric) => {
    const [, setting, unit] = API_METRICS[metric];
    const [warning, critical] = thresholds[metric]?.map((level) => level === null ? 0 : Math.max(isMinimum(metric) ? 0 : 1, Math.round(level * unit))) ?? [];
    return thresholds[metric] ? [[setting, { warning, critical }]] : [];
  }));
}

/** Returns whether a lower value is worse. */
export function isMinimum(metric: Metric): boolean {
  return metric === 'level' || metric === 'ready';
}

/** Two decimals of a minute are enough to convert every second back unchanged. */
function inFormUnits(metric: Metric, level: number): number {
  return Math.round(level / API_METRICS[metric][2] * 100) / 100;
}

// Report metrics, derived from counters as defined in docs/statistics.md. Ratios cannot be summed, so the counters are summed first.
// A test of the e-mailed reports (nodes/worker/worker/src/email/report_email/report_table.rs) compares its columns with `METRICS`.
import type { Counts, DeskQueue } from '../api/types.ts';

export const SUBJECTS = ['queue', 'number', 'agent', 'team', 'region'] as const;
export type Subject = typeof SUBJECTS[number];

/** `time` and `hours` are milliseconds, and the latter always shows hours. A `ratio` is from 0 to 1, and a `score` is a mean of survey answers. */
export type ValueFormat = 'count' | 'decimal' | 'time' | 'hours' | 'ratio' | 'small-ratio' | 'score';

export interface Metric {
  format: ValueFormat;
  subjects: readonly Subject[];
  /** Returns undefined if there is no data to compute the metric from. */
  value: (counts: Counts) => number | undefined;
}

const CALL_SUBJECTS: Subject[] = ['queue', 'number', 'region'];
const AGENT_SUBJECTS: Subject[] = ['agent', 'team'];
const HANDLE_TIME_SUBJECTS: Subject[] = ['queue', 'agent', 'team'];

/** The indexes into `state_ms` that count as occupied: talking, held, consulting and wrap-up. */
const OCCUPIED_STATES = [4, 5, 6, 7];
const BREAK_STATE = 1;

const ratio = (part: number, whole: number): number | undefined => (whole > 0 ? Math.min(1, part / whole) : undefined);
const perAnswered = (ms: number, counts: Counts): number | undefined => (counts.answered ? ms / counts.answered : undefined);
const countedCalls = (counts: Counts): number => counts.offered - counts.abandoned_short - counts.ended_in_ivr;
const loggedInMs = (counts: Counts): number => counts.state_ms.slice(1).reduce((sum, ms) => sum + ms, 0);
const workingMs = (counts: Counts): number => loggedInMs(counts) - (counts.state_ms[BREAK_STATE] ?? 0) + counts.conversation_break_ms;
const occupiedMs = (counts: Counts): number => OCCUPIED_STATES.reduce((sum, state) => sum + (counts.state_ms[state] ?? 0), 0);

export const METRICS = {
  offered: { format: 'count', subjects: CALL_SUBJECTS, value: (counts) => counts.offered },
  answered: { format: 'count', subjects: SUBJECTS, value: (counts) => counts.answered },
  abandoned: { format: 'count', subjects: CALL_SUBJECTS, value: (counts) => counts.abandoned },
  abandonment: { format: 'ratio', subjects: CALL_SUBJECTS, value: (counts) => ratio(counts.abandoned - counts.abandoned_short, countedCalls(counts)) },
  service_level: { format: 'ratio', subjects: CALL_SUBJECTS, value: (counts) => ratio(counts.within_threshold, countedCalls(counts) - counts.undecided) },
  asa: { format: 'time', subjects: CALL_SUBJECTS, value: (counts) => perAnswered(counts.wait_ms, counts) },
  aht: { format: 'time', subjects: HANDLE_TIME_SUBJECTS, value: (counts) => perAnswered(counts.talk_ms + counts.hold_ms + counts.wrap_up_ms, counts) },
  talk: { format: 'time', subjects: AGENT_SUBJECTS, value: (counts) => counts.talk_ms },
  hold: { format: 'time', subjects: AGENT_SUBJECTS, value: (counts) => counts.hold_ms },
  wrap_up: { format: 'time', subjects: AGENT_SUBJECTS, value: (counts) => counts.wrap_up_ms },
  signed_in: { format: 'time', subjects: AGENT_SUBJECTS, value: loggedInMs },
  occupancy: { format: 'ratio', subjects: AGENT_SUBJECTS, value: (counts) => ratio(occupiedMs(counts) + counts.conversation_ms, workingMs(counts)) },
  missed: { format: 'count', subjects: AGENT_SUBJECTS, value: (counts) => counts.rona + counts.declined },
  made: { format: 'count', subjects: AGENT_SUBJECTS, value: (counts) => counts.calls_made },
  first_reply: { format: 'time', subjects: HANDLE_TIME_SUBJECTS, value: (counts) => (counts.first_replies ? counts.first_reply_ms / counts.first_replies : undefined) },
  messages_received: { format: 'count', subjects: HANDLE_TIME_SUBJECTS, value: (counts) => counts.messages_received },
  messages_sent: { format: 'count', subjects: HANDLE_TIME_SUBJECTS, value: (counts) => counts.messages_sent },
} satisfies Record<string, Metric>;

export type MetricName = keyof typeof METRICS;

const CALL_METRICS: readonly string[] = ['hold', 'made'];
const TEXT_METRICS: readonly string[] = ['first_reply', 'messages_received', 'messages_sent'];

/** Returns whether a metric exists in a channel, which is empty for calls. */
export function isOfChannel(metric: string, channel: string): boolean {
  return channel === 'all' || !(channel ? CALL_METRICS : TEXT_METRICS).includes(metric);
}

/** The counters that the metrics use. */
const COUNTERS = [
  'offered', 'answered', 'abandoned', 'abandoned_short', 'ended_in_ivr', 'within_threshold', 'undecided', 'rona', 'declined', 'calls_made',
  'wait_ms', 'talk_ms', 'hold_ms', 'wrap_up_ms', 'first_replies', 'first_reply_ms', 'messages_received', 'messages_sent', 'conversation_ms', 'conversation_break_ms',
] as const;

/** Sums the counters of several subjects or intervals. The result has only the counters that `METRICS` needs. */
export function sumCounts(rows: readonly (Partial<Counts> | undefined)[]): Counts {
  const total = { ...Object.fromEntries(COUNTERS.map((name) => [name, 0])), state_ms: [] as number[] } as Counts;
  for (const row of rows) {
    for (const name of COUNTERS) total[name] += row?.[name] ?? 0;
    row?.state_ms?.forEach((ms, state) => { total.state_ms[state] = (total.state_ms[state] ?? 0) + ms; });
  }
  return total;
}

/** Returns a queue's service level for today, or undefined if no call counts yet. A waiting call counts once it is overdue. */
export function liveServiceLevel(queue: DeskQueue, nowMs: number): number | undefined {
  const calls = queue.service_level_calls + queue.overdue_at_ms.filter((atMs) => atMs < nowMs).length;
  // Nodes of the previous release send only the ratio.
  const isRatioOnly = queue.service_level > 0 && queue.service_level_calls === 0;
  return isRatioOnly ? queue.service_level / 10000 : ratio(queue.answered_in_time, calls);
}

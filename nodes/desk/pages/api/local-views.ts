// Computes views in the browser. An open page needs this while it is connected to a desk server of the previous release, during an
// upgrade or after a rollback. Such a server knows no views, and sends every row instead.
import { foldForSearch } from '../ui/search-text.ts';
import { activitySinceMs, isWithCaller, shownState, stateRank } from './agent-states.ts';
import type { LiveState } from './live-state.ts';
import type { ViewColumn, ViewQuery, ViewThresholds, ViewUpdate } from './types.ts';

type Tables = Pick<LiveState, 'agents' | 'calls' | 'queues' | 'voicemails'>;

/** What a query can ask about a row of any table. */
interface Candidate {
  key: string;
  title: string;
  queues: string[];
  /** The state comes first, followed by the reason or the campaign stage. */
  states: string[];
  /** The searchable texts other than the title. */
  texts: string[];
  sinceMs: number;
  threshold?: keyof ViewThresholds | false;
  sortValues: Partial<Record<ViewColumn, string | number>>;
}

const collator = new Intl.Collator(undefined, { numeric: true });

export function computeView(query: ViewQuery, tables: Tables, nowMs: number): ViewUpdate {
  const keys = new Set(query.keys);
  const unfiltered = candidates(query, tables).filter((row) => (
    (!keys.size || keys.has(row.key))
    && (!query.queues.length || row.queues.some((queue) => query.queues.includes(queue)))
    && !(query.logged_in && row.states[0] === 'logged-out')));

  const stateCounts = new Map<string, number>();
  for (const { states: [state = ''] } of unfiltered) stateCounts.set(state, (stateCounts.get(state) ?? 0) + 1);

  const matchesSearch = (row: Candidate): boolean => query.search.every(({ text, states }) => (
    row.states.some((state) => states.includes(state)) || [row.title, ...row.texts].some((value) => foldForSearch(value).includes(foldForSearch(text)))));
  const hasReachedThreshold = (row: Candidate): boolean => nowMs - row.sinceMs >= ((row.threshold ? query.thresholds?.[row.threshold] : undefined) ?? Infinity);
  const matches = unfiltered.filter((row) => matchesSearch(row) && (!query.thresholds || hasReachedThreshold(row)));

  const sorted = query.limit ? matches.sort((left, right) => compare(query, left, right)) : [];
  const page = sorted.slice(query.offset, query.offset + query.limit).map((row) => row.key);
  const rowsOf = <Row>(table: ViewQuery['table'], rows: ReadonlyMap<string, Row>): Row[] => query.table === table ? page.flatMap((key) => rows.get(key) ?? []) : [];
  const agents = rowsOf('VIEW_TABLE_AGENTS', tables.agents);

  return {
    id: query.id,
    query,
    keys: page,
    total: matches.length,
    unfiltered_total: unfiltered.length,
    state_counts: [...stateCounts].map(([state, count]) => ({ state, count })),
    agents,
    calls: [...rowsOf('VIEW_TABLE_CALLS', tables.calls), ...agents.flatMap((agent) => agent.calls).flatMap((id) => tables.calls.get(id) ?? [])],
    queues: rowsOf('VIEW_TABLE_QUEUES', tables.queues),
    messages: rowsOf('VIEW_TABLE_VOICEMAILS', tables.voicemails),
    agent_titles: query.keys.flatMap((name) => tables.agents.get(name) ?? []),
    teams: query.with_teams ? [...new Set([...tables.agents.values()].map((agent) => agent.team))].filter(Boolean) : [],
  };
}

function compare(query: ViewQuery, left: Candidate, right: Candidate): number {
  const valueOf = (row: Candidate, column: ViewColumn): string | number => (
    column === 'VIEW_COLUMN_TITLE' ? row.title : column === 'VIEW_COLUMN_DURATION' ? -row.sinceMs : row.sortValues[column] ?? 0);

  for (const { column, descending } of query.order_by) {
    const [one, other] = [valueOf(left, column), valueOf(right, column)];
    const order = typeof one === 'number' && typeof other === 'number' ? one - other : collator.compare(String(one), String(other));
    if (order) return descending ? -order : order;
  }

  return collator.compare(left.title, right.title) || collator.compare(left.key, right.key);
}

function candidates({ table }: ViewQuery, { agents, calls, queues, voicemails }: Tables): Candidate[] {
  const agentTitle = (name: string): string => agents.get(name)?.title || name;
  const queueTitle = (name: string): string => queues.get(name)?.title || name;

  switch (table) {
    case 'VIEW_TABLE_AGENTS':
      return [...agents].map(([key, agent]) => ({
        key, title: agentTitle(key), queues: agent.queues, states: [shownState(agent), agent.reason], texts: [key, agent.team, agent.reason],
        sinceMs: activitySinceMs(agent, calls),
        threshold: isWithCaller(agent) ? 'talking_ms' : agent.state === 'wrap-up' ? 'wrap_up_ms' : agent.state === 'not-ready' && 'not_ready_ms',
        sortValues: { VIEW_COLUMN_STATE: stateRank(agent), VIEW_COLUMN_TEAM: agent.team, VIEW_COLUMN_ANSWERED: agent.answered },
      }));
    case 'VIEW_TABLE_CALLS':
      return [...calls].map(([key, call]) => ({
        key, queues: [call.queue], states: [call.state, call.campaign?.stage ?? ''], texts: [call.caller, queueTitle(call.queue), agentTitle(call.agent)],
        title: call.campaign || call.placed_by || call.calling ? call.campaign?.name || call.number_title || call.number : call.caller_title || call.caller,
        sinceMs: call.talks_since_ms || call.waits_since_ms || call.since_ms,
        threshold: call.talks_since_ms ? 'talking_ms' : call.waits_since_ms > 0 && !call.callback && 'waiting_ms',
        sortValues: { VIEW_COLUMN_STATE: call.state, VIEW_COLUMN_QUEUE: queueTitle(call.queue), VIEW_COLUMN_AGENT: agentTitle(call.agent), VIEW_COLUMN_PRIORITY: call.priority },
      }));
    case 'VIEW_TABLE_VOICEMAILS':
      return [...voicemails].filter(([, { state }]) => state !== 'MESSAGE_STATE_DONE').map(([key, { caller, queue, agent, by, state, left_ms, length_ms }]) => ({
        key, title: caller, queues: [queue], states: [state], texts: [queueTitle(queue), agentTitle(agent), agentTitle(by)], sinceMs: left_ms,
        sortValues: { VIEW_COLUMN_STATE: state, VIEW_COLUMN_QUEUE: queueTitle(queue) || agentTitle(agent), VIEW_COLUMN_AGENT: agentTitle(by), VIEW_COLUMN_LENGTH: length_ms },
      }));
    default:
      return [...queues.keys()].map((key) => ({ key, title: queueTitle(key), queues: [key], states: [], texts: [key], sinceMs: 0, sortValues: {} }));
  }
}

// A view is one page of a live table, which the server filters and sorts. It is sent only while the page shows it.
import { foldForSearch } from '../ui/search-text.ts';
import type { DeskAgent, DeskCall, DeskQueue, ViewQuery, ViewSearchTerm, ViewStateCount, ViewUpdate, VoicemailInfo } from './types.ts';

/** A view's query, in which every field but the table may be omitted. */
export type LiveQuery = Pick<ViewQuery, 'table'> & Partial<Omit<ViewQuery, 'id'>>;

/** The answer to a query. Only the list of the query's table has rows. */
export interface ViewPage {
  query: ViewQuery;
  agents: DeskAgent[];
  calls: DeskCall[];
  queues: DeskQueue[];
  voicemails: VoicemailInfo[];
  /** The page's calls, or the calls of the page's agents. */
  callsById: ReadonlyMap<string, DeskCall>;
  /** The number of matching rows on all pages. */
  total: number;
  /** The number of rows before the search and the thresholds are applied. */
  unfilteredTotal: number;
  stateCounts: ViewStateCount[];
  teams: string[];
}

/** Every queue that the user may see. The server sends only the rows that change. */
export const ALL_QUEUES: LiveQuery = { table: 'VIEW_TABLE_QUEUES', limit: 10_000 };

/** The server closes a connection whose views exceed its limits, so longer searches are cut off. */
const SEARCH_TERMS_MAX = 8;
const TERM_CHARS_MAX = 64;
/** By this time, the server has dropped a closed view, and sends a new answer if it is opened again. */
const CLOSE_NOTICED_MS = 2000;

/** Splits a search into words. A word also matches each state whose label contains it, because the server knows no translations. */
export function searchTerms(search: string, ...stateLabels: Readonly<Record<string, string>>[]): ViewSearchTerm[] {
  const labels = stateLabels.flatMap((byState) => Object.entries(byState));
  const words = search.toWellFormed().toLowerCase().split(/\s+/).filter(Boolean).slice(0, SEARCH_TERMS_MAX);

  return words.map((word) => {
    const states = labels.filter(([, label]) => foldForSearch(label).includes(foldForSearch(word))).map(([state]) => state);
    return { text: [...word].slice(0, TERM_CHARS_MAX).join(''), states: [...new Set(states)] };
  });
}

/** Fills in the defaults, as the server does when it echoes a query. */
export function completeQuery(id: string, query: LiveQuery): ViewQuery {
  const { table, keys = [], queues = [], not_in_queue, logged_in = false, search = [], thresholds, alert_severity, order_by = [], offset = 0, limit = 0, with_teams = false } = query;
  // A desk server of the previous release refuses these fields, so they are sent only if they are set.
  const recent = { ...not_in_queue && { not_in_queue }, ...alert_severity && alert_severity !== 'ALERT_SEVERITY_UNSPECIFIED' && { alert_severity } };
  return { id, table, keys, queues, ...recent, logged_in, search, thresholds, order_by, offset, limit, with_teams } as ViewQuery;
}

/** Returns a text that is equal for equal queries, whatever the order of their fields. */
export function queryKey(query: LiveQuery): string {
  const sortFields = (_name: string, value: unknown): unknown => (
    value && typeof value === 'object' && !Array.isArray(value) ? Object.entries(value).filter(([, field]) => field !== undefined).sort() : value);
  return JSON.stringify(completeQuery('', query), sortFields);
}

/** One view of a tab. Several components can show it at once, with the same query. */
export class LiveView {
  /** The current query, or undefined while nothing shows the view. */
  query: ViewQuery | undefined;
  /** The latest answer. It stays while a new query is unanswered, and an answer to an earlier query never replaces it. */
  page: ViewPage | undefined;

  #users = 0;
  /**
   * The rows that the server believes this tab to have. They outlast the query, because the server sends nothing if a query is changed
   * or closed and then restored before it has noticed.
   */
  #received: ViewPage | undefined;
  #closedAtMs = 0;
  /** True if the view has been closed for a while since `#received` was last updated. */
  #isOutdated = false;

  constructor(readonly id: string, private readonly onQueryChanged: () => void) {}

  /** Subscribes until the returned function is called. */
  open(query: LiveQuery): () => void {
    this.#isOutdated ||= !this.#users && Date.now() - this.#closedAtMs > CLOSE_NOTICED_MS;
    this.#users += 1;
    this.query = completeQuery(this.id, query);
    this.#publish();
    this.onQueryChanged();

    return () => {
      this.#users -= 1;
      if (this.#users) return;
      this.query = undefined;
      this.#closedAtMs = Date.now();
      // A component that changes its query opens the view again at once, and keeps showing the page.
      queueMicrotask(() => { if (!this.#users) this.page = undefined; });
      this.onQueryChanged();
    };
  }

  /** Returns whether `page` is the answer to this query. */
  answers(query: LiveQuery): boolean {
    return this.page !== undefined && queryKey(this.page.query) === queryKey(query);
  }

  apply(update: ViewUpdate): void {
    const previous = update.query ? undefined : this.#received;
    const query = update.query ?? previous?.query;
    if (!query) return;

    const agents = selectRows(update.keys, previous?.agents, update.agents, (agent) => agent.name);
    const isCallView = query.table === 'VIEW_TABLE_CALLS';
    const callIds = isCallView ? update.keys : agents.flatMap((agent) => agent.calls);
    const calls = selectRows(callIds, previous?.callsById.values(), update.calls, (call) => call.call);

    this.#received = {
      query,
      agents,
      calls: isCallView ? calls : [],
      queues: selectRows(update.keys, previous?.queues, update.queues, (queue) => queue.name),
      voicemails: selectRows(update.keys, previous?.voicemails, update.messages, (voicemail) => String(voicemail.id)),
      callsById: new Map(calls.map((call) => [call.call, call])),
      total: update.total,
      unfilteredTotal: update.unfiltered_total,
      stateCounts: update.state_counts,
      teams: update.teams,
    };
    this.#isOutdated = false;
    this.#publish();
  }

  #publish(): void {
    if (this.#isOutdated) return;
    if (this.query && this.#received && queryKey(this.#received.query) === queryKey(this.query)) this.page = this.#received;
  }
}

/** Returns the newest row for each of `keys`. */
function selectRows<Row>(keys: string[], known: Iterable<Row> | undefined, changed: Row[], keyOf: (row: Row) => string): Row[] {
  const rows = new Map([...known ?? [], ...changed].map((row) => [keyOf(row), row]));
  return keys.flatMap((key) => rows.get(key) ?? []);
}

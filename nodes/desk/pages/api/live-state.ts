// The live state of one tab: the user's own rows, and the views that the page shows. It also tracks whether that state is stale.
import { AgentTitles } from './agent-titles.ts';
import { LiveConnection, type LiveMessage } from './live-connection.ts';
import { LiveView } from './live-view.ts';
import { computeView } from './local-views.ts';
import { freezeServerTime, serverTime, setServerTime } from './server-clock.ts';
import type { DeskAgent, DeskCall, DeskNotice, DeskQueue, DeskUpdate, ViewList, ViewUpdate, VoicemailInfo } from './types.ts';

/** The state becomes stale after this long without an update. Updates are sent at least every 5 seconds; the rest allows for network delay. */
const STALE_AFTER_MS = 7000;
/** The interval at which views are computed in the browser, if the desk server does not do it. */
const LOCAL_VIEWS_MS = 1000;

/**
 * It emits `change` at most once per animation frame, and `ended` when the session ends. The maps hold the user's own rows: their agent,
 * calls and queues, and the callbacks and voicemails that they can take. They change in place, and a row that changes is replaced by a
 * new object. All other rows come from views.
 */
export class LiveState extends EventTarget {
  readonly agents = new Map<string, DeskAgent>();
  readonly queues = new Map<string, DeskQueue>();
  readonly calls = new Map<string, DeskCall>();
  readonly voicemails = new Map<string, VoicemailInfo>();
  readonly titles: AgentTitles;
  /** Broadcast messages from supervisors. */
  broadcasts: DeskNotice[] = [];
  /** The server time of the latest update, or 0 before the first one. */
  updatedAtMs = 0;
  isFresh = false;

  readonly #connection: LiveConnection;
  readonly #views = new Map<string, LiveView>();
  #staleTimer: ReturnType<typeof setTimeout> | undefined;
  /** It runs only while the desk server is of the previous release. */
  #localViewsTimer: ReturnType<typeof setInterval> | undefined;
  #changePending = false;
  #viewListPending = false;

  /** `allCalls` is for users who see the calls that no agent is handling. */
  constructor(allCalls: boolean) {
    super();
    this.#connection = new LiveConnection(allCalls, { onMessage: (message) => this.#receive(message), onSessionEnded: () => this.end() });
    this.titles = new AgentTitles(this.view('titles'));
  }

  open(): void {
    this.#connection.open();
  }

  close(): void {
    this.#connection.close();
    this.#stopLocalViews();
  }

  /** Closes the connection because the session is no longer valid. */
  end(): void {
    this.close();
    this.dispatchEvent(new Event('ended'));
  }

  /** Skips the wait before reconnecting, because the user needs the data now. */
  reconnectNow(): void {
    this.#connection.reconnectNow();
  }

  /** Returns a view. `id` names its purpose and is the same in every tab, so that the server computes equal views once. */
  view(id: string): LiveView {
    const view = this.#views.get(id) ?? new LiveView(id, () => this.#scheduleViewList());
    this.#views.set(id, view);
    return view;
  }

  #receive(message: LiveMessage | DeskUpdate): void {
    setServerTime(message.at_ms);
    this.updatedAtMs = message.at_ms;
    this.isFresh = true;
    clearTimeout(this.#staleTimer);
    this.#staleTimer = setTimeout(() => this.#markStale(), STALE_AFTER_MS);

    if ('updates' in message) {
      this.#stopLocalViews();
      message.updates.forEach((update) => this.#applyUpdate(update));
      this.#applyViews(message.views);
      // A new connection has no views yet.
      if (message.updates.some((update) => update.whole)) this.#sendViewList();
    } else {
      this.#applyUpdate(message);
      this.#localViewsTimer ??= setInterval(() => this.#sendViewList(), LOCAL_VIEWS_MS);
      if (message.whole) this.#sendViewList();
    }
    this.#scheduleChange();
  }

  #applyUpdate(update: DeskUpdate): void {
    if (update.whole) {
      [this.agents, this.queues, this.calls, this.voicemails].forEach((rows) => rows.clear());
      this.broadcasts = [];
    }
    if (update.notices) this.broadcasts = update.notices.notices;
    merge(this.agents, update.agents, (row) => row.name, update.agents_gone);
    merge(this.queues, update.queues, (row) => row.name, update.queues_gone);
    merge(this.calls, update.calls, (row) => row.call, update.calls_gone);
    merge(this.voicemails, update.messages, (row) => String(row.id), update.messages_gone);
    this.titles.update(update.agents);
  }

  #applyViews(updates: ViewUpdate[]): void {
    for (const update of updates) this.#views.get(update.id)?.apply(update);
    this.titles.update(updates.flatMap((update) => [...update.agents, ...update.agent_titles]));
  }

  /** Sends one list for all the views that a rendering opens and closes. */
  #scheduleViewList(): void {
    if (this.#viewListPending) return;
    this.#viewListPending = true;
    queueMicrotask(() => {
      this.#viewListPending = false;
      this.#sendViewList();
      this.#scheduleChange();
    });
  }

  #sendViewList(): void {
    const list: ViewList = { views: [...this.#views.values()].flatMap((view) => view.query ?? []) };
    if (this.#localViewsTimer === undefined) return this.#connection.sendViews(JSON.stringify(list));

    this.#applyViews(list.views.map((query) => computeView(query, this, serverTime())));
    this.#scheduleChange();
  }

  #stopLocalViews(): void {
    clearInterval(this.#localViewsTimer);
    this.#localViewsTimer = undefined;
  }

  #markStale(): void {
    this.isFresh = false;
    freezeServerTime(this.updatedAtMs);
    this.#scheduleChange();
  }

  #scheduleChange(): void {
    if (this.#changePending) return;
    this.#changePending = true;
    const emit = (): void => {
      if (!this.#changePending) return;
      this.#changePending = false;
      this.dispatchEvent(new Event('change'));
    };
    // Hidden tabs get no animation frames but must still show a ringing call, so a timer is the fallback.
    requestAnimationFrame(emit);
    setTimeout(emit, 200);
  }
}

function merge<Row>(rows: Map<string, Row>, changed: Row[], key: (row: Row) => string, removed: (string | number)[]): void {
  changed.forEach((row) => rows.set(key(row), row));
  removed.forEach((name) => rows.delete(String(name)));
}

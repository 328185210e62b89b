// The display names of agents. A tenant can have many thousands, so they are loaded in batches when a page first shows them.
import { ApiError } from './client.ts';
import type { LiveQuery, LiveView } from './live-view.ts';
import type { ViewTitle } from './types.ts';

/** The limits of one request, which leave room for the tab's other views in a message of 32 KiB. */
const BATCH_NAMES_MAX = 1000;
const BATCH_CHARS_MAX = 16_000;
/** A display name that is older than this is loaded again when it is next shown. */
const EXPIRES_AFTER_MS = 300_000;
/** How long an export waits for display names. */
const LOAD_TIMEOUT_MS = 25_000;
/** What can be an agent's name. International phone numbers are left out, so that an ordinary call causes no request. */
const AGENT_NAME = /^(?!\+\d+$)[\w.+-]{1,64}$/;

/** It emits `change` when display names have been loaded or have changed. */
export class AgentTitles extends EventTarget {
  readonly #known = new Map<string, { title: string, loadedAtMs: number }>();
  readonly #wanted = new Set<string>();
  #request: { query: LiveQuery, close: () => void } | undefined;
  #requestCount = 0;

  constructor(private readonly view: LiveView) {
    super();
  }

  /** Returns an agent's display name. Until that has been loaded, or if there is none, it returns `name`. */
  of(name: string): string {
    const known = this.#known.get(name);
    const isMissing = !known || Date.now() - known.loadedAtMs > EXPIRES_AFTER_MS;
    if (isMissing && AGENT_NAME.test(name)) {
      // The delay collects all names of one rendering.
      if (!this.#wanted.size) queueMicrotask(() => this.#requestBatch());
      this.#wanted.add(name);
    }

    return known?.title || name;
  }

  /** Returns the result of `build` once all display names that it uses have been loaded. It calls `build` twice. */
  async complete<Result>(build: () => Result): Promise<Result> {
    build();

    const signal = AbortSignal.timeout(LOAD_TIMEOUT_MS);
    while (this.#wanted.size) {
      if (signal.aborted) throw new ApiError('Unavailable', '');
      await new Promise((resolve) => {
        this.addEventListener('change', resolve, { once: true, signal });
        signal.addEventListener('abort', resolve);
      });
    }

    return build();
  }

  /** Stores the display names in a message from the server, after its views have been updated. */
  update(titles: readonly ViewTitle[]): void {
    let hasChanged = false;
    for (const { name, title } of titles) {
      hasChanged ||= this.#known.get(name)?.title !== title;
      this.#known.set(name, { title, loadedAtMs: Date.now() });
    }

    const answered = this.#request && this.view.answers(this.#request.query) ? this.#request : undefined;
    if (answered) {
      for (const name of answered.query.keys ?? []) {
        // A name that is not in the answer is a phone number or a deleted agent. It is not requested again until it expires.
        this.#known.set(name, { title: this.#known.get(name)?.title ?? '', loadedAtMs: Date.now() });
        this.#wanted.delete(name);
      }
      answered.close();
      this.#request = undefined;
      this.#requestBatch();
    }

    if (hasChanged || answered) this.dispatchEvent(new Event('change'));
  }

  #requestBatch(): void {
    if (this.#request || !this.#wanted.size) return;

    const keys: string[] = [];
    let chars = 0;
    for (const name of this.#wanted) {
      chars += JSON.stringify(name).length + 1;
      if (keys.length === BATCH_NAMES_MAX || chars > BATCH_CHARS_MAX) break;
      keys.push(name);
    }

    // The offset means nothing for a page without rows. It makes a repeated request differ from the last, so that it gets a new answer.
    this.#requestCount += 1;
    const query: LiveQuery = { table: 'VIEW_TABLE_AGENTS', keys, offset: this.#requestCount % 2 };
    this.#request = { query, close: this.view.open(query) };
  }
}

// The display names (titles) of configuration documents. They are loaded in batches when a page first shows them.
import { rpc } from './client.ts';

/** The limit of `Desk/GetDisplayNames`. */
const BATCH_DOCUMENTS_MAX = 1000;
/** The limit of an identifier. A longer text is not worth a request. */
const NAME_CHARS_MAX = 64;
/** A display name that is older than this is loaded again when it is next shown. */
const EXPIRES_AFTER_MS = 300_000;
/** The same, after a request has failed, for example because the nodes are of the previous release. */
const RETRY_AFTER_MS = 30_000;

/** It emits `change` when display names have been loaded. */
class DocumentTitles extends EventTarget {
  /** The key is `KIND NAME`. An empty title means that the document has none. */
  readonly #known = new Map<string, { title: string, expiresAtMs: number }>();
  readonly #wanted = new Map<string, { kind: string, name: string }>();
  #loading: Promise<void> | undefined;
  #user = '';

  /** Returns a document's display name. Until that has been loaded, or if there is none, it returns `name`. */
  of(kind: string, name: string): string {
    const key = `${kind} ${name}`;
    const known = this.#known.get(key);
    if (name && name.length <= NAME_CHARS_MAX && (known?.expiresAtMs ?? 0) < Date.now()) {
      this.#wanted.set(key, { kind, name });
      // The delay collects all names of one rendering.
      this.#loading ??= Promise.resolve().then(() => this.#loadWanted());
    }
    return known?.title || name;
  }

  /** Returns the result of `build` once the display names that it uses have been loaded, or have failed to. It calls `build` twice. */
  async complete<Result>(build: () => Result): Promise<Result> {
    build();
    await this.#loading;
    return build();
  }

  /** Loads the display names again when they are next shown, because the configuration has changed. */
  expire(): void {
    for (const known of this.#known.values()) known.expiresAtMs = 0;
    this.dispatchEvent(new Event('change'));
  }

  /** Forgets everything if another user has logged in, who may belong to another tenant. */
  setUser(user: string): void {
    if (user !== this.#user) this.#known.clear();
    this.#user = user;
  }

  async #loadWanted(): Promise<void> {
    while (this.#wanted.size) {
      const batch = [...this.#wanted].slice(0, BATCH_DOCUMENTS_MAX);
      const reply = await rpc('Desk/GetDisplayNames', { documents: batch.map(([, document]) => document) }).catch(() => undefined);
      const titles = new Map(reply?.documents.map(({ kind, name, title }) => [`${kind} ${name}`, title]));
      for (const [key] of batch) {
        const title = reply ? titles.get(key) : this.#known.get(key)?.title;
        this.#known.set(key, { title: title ?? '', expiresAtMs: Date.now() + (reply ? EXPIRES_AFTER_MS : RETRY_AFTER_MS) });
        this.#wanted.delete(key);
      }
    }
    this.#loading = undefined;
    this.dispatchEvent(new Event('change'));
  }
}

export const documentTitles = new DocumentTitles();

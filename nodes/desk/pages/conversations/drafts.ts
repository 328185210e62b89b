// What a user has typed in a conversation and not yet sent. It is kept in the browser until the user logs out, so it survives a reload.
import type { Session } from '../api/types.ts';
import { conversationDraftsPrefix } from '../shell/log-out.ts';
import type { Recipients } from './recipients.ts';

/** A draft that has not been touched for this long is deleted, because its conversation has probably ended elsewhere. */
const EXPIRES_AFTER_MS = 7 * 86_400_000;

/** A message that the server has not acknowledged. Every attempt to send it has the same ID, so it is stored once. */
export interface OutgoingMessage {
  id: string;
  text: string;
  isNote: boolean;
  /** The names of its attachments, whose content is only in memory. */
  fileNames: string[];
  /** For an e-mail that does not simply go to the customer. */
  recipients?: Recipients;
  /** Why the server has refused it. */
  error?: string;
}

export interface Draft {
  /** A reply and a note have separate texts, so that switching between them cannot send a note to the customer. */
  reply: string;
  note: string;
  isNote: boolean;
  /** The recipients of the reply, once the user has changed them. */
  recipients?: Recipients;
  outbox: OutgoingMessage[];
  /** The number of the last message that the user has seen. */
  seen: number;
}

const EMPTY: Draft = { reply: '', note: '', isNote: false, outbox: [], seen: 0 };

/** Returns the key of the files that are attached to the reply or the note that is being written. */
export const composerKey = (conversation: string, isNote: boolean): string => `${conversation} ${isNote ? 'note' : 'reply'}`;

/** One user's drafts, which all their tabs share. It emits `change`. */
export class Drafts extends EventTarget {
  readonly #prefix: string;
  readonly #drafts = new Map<string, Draft>();
  /** The attached files, by the ID of an outgoing message or by a key of the composer. They do not survive a reload. */
  readonly files = new Map<string, File[]>();
  #isLoggedOut = false;

  constructor(session: Session) {
    super();
    this.#prefix = conversationDraftsPrefix(session);
    // A response that arrives after the logout must not store a draft again.
    addEventListener('logout', () => { this.#isLoggedOut = true; }, { once: true });
    Object.keys(localStorage).forEach((key) => this.#load(key));
    addEventListener('storage', ({ key }) => this.#load(key ?? ''));
  }

  get(conversation: string): Draft {
    return this.#drafts.get(conversation) ?? EMPTY;
  }

  edit(conversation: string, change: Partial<Draft>): void {
    const draft = { ...this.get(conversation), ...change };
    this.#drafts.set(conversation, draft);
    try {
      if (!this.#isLoggedOut) localStorage.setItem(this.#prefix + conversation, JSON.stringify({ ...draft, savedAtMs: Date.now() }));
    } catch {
      // The browser's storage is full, so the draft lasts only until a reload.
    }
    this.dispatchEvent(new Event('change'));
  }

  remove(conversation: string): void {
    localStorage.removeItem(this.#prefix + conversation);
    [true, false].forEach((isNote) => this.files.delete(composerKey(conversation, isNote)));
    if (this.#drafts.delete(conversation)) this.dispatchEvent(new Event('change'));
  }

  hasUnsentText(conversation: string): boolean {
    const { reply, note, outbox } = this.get(conversation);
    return Boolean(reply.trim() || note.trim() || outbox.length);
  }

  #load(key: string): void {
    if (!key.startsWith(this.#prefix)) return;
    const conversation = key.slice(this.#prefix.length);
    const stored = JSON.parse(localStorage.getItem(key) ?? '{}') as Partial<Draft> & { savedAtMs?: number };
    if (Date.now() - (stored.savedAtMs ?? 0) > EXPIRES_AFTER_MS) return this.remove(conversation);
    this.#drafts.set(conversation, { ...EMPTY, ...stored });
    this.dispatchEvent(new Event('change'));
  }
}

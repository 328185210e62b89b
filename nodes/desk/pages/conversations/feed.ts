// Follows all conversations that a tab shows with one long poll. Each request names what the tab has, so a failed one is simply repeated.
import { ApiError, rpc } from '../api/client.ts';
import type { Conversation, ConversationChange, ConversationCursor, ConversationMessage, LiveConversation } from '../api/types.ts';

const WAIT_SECONDS = 20;
const TIMEOUT_MS = (WAIT_SECONDS + 10) * 1000;
/** Over HTTP/1.1, a browser has six connections for all its tabs. A hidden tab therefore holds none open, and asks at this interval. */
const HIDDEN_INTERVAL_MS = 2000;
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 5000;
/** A failover ends sooner, and is not worth a warning. */
const WARN_AFTER_MS = 7000;
/** The limit of `WaitForMessages`. */
const CONVERSATIONS_MAX = 100;

/** What a tab knows about a conversation. A change replaces the object. */
export interface ConversationView {
  /** Undefined if the conversation does not exist or the user may not read it. */
  conversation: Conversation | undefined;
  messages: readonly ConversationMessage[];
  /** Undefined once the conversation is closed. */
  live: LiveConversation | undefined;
  isCustomerTyping: boolean;
  isAgentTyping: boolean;
  cursor: ConversationCursor | undefined;
}

function applyChange(before: ConversationView | undefined, change: ConversationChange): ConversationView {
  const known = change.gone ? [] : before?.messages ?? [];
  const added = change.conversation?.messages.filter(({ number }) => number > (known.at(-1)?.number ?? 0)) ?? [];
  const deliveries = new Map(change.deliveries.map((delivery) => [delivery.number, delivery]));
  const messages = [...known, ...added].map((message) => deliveries.has(message.number) ? { ...message, ...deliveries.get(message.number) } : message);
  const { conversation, live, cursor } = change;
  // A removal changes a message that the tab already has, so the next request reads all of them again.
  if (known.length && added.some(({ event }) => event === 'CONVERSATION_NOTE_EVENT_CONTENT_REMOVED')) {
    return { conversation, messages: [], live, cursor: undefined, isCustomerTyping: false, isAgentTyping: false };
  }
  return { conversation, messages, live, cursor, isCustomerTyping: change.customer_typing, isAgentTyping: change.agent_typing };
}

/** It emits `change`. */
export class ConversationFeed extends EventTarget {
  /** The error of the latest request, once the requests have been failing for a while. */
  error: ApiError | undefined;
  readonly #views = new Map<string, ConversationView>();
  /** The number of components that show each conversation. */
  readonly #watchers = new Map<string, number>();
  #polling: AbortController | undefined;

  constructor() {
    super();
    document.addEventListener('visibilitychange', () => this.#restart());
  }

  /** Returns undefined until the conversation has been loaded. */
  get(id: string): ConversationView | undefined {
    return this.#views.get(id);
  }

  /** Follows a conversation until the returned function is called. */
  watch(id: string): () => void {
    this.#count(id, 1);
    // The delay keeps the messages if the same rendering watches the conversation again.
    return () => queueMicrotask(() => this.#count(id, -1));
  }

  #count(id: string, step: number): void {
    const before = this.#watchers.get(id) ?? 0;
    if (before + step) this.#watchers.set(id, before + step);
    else [this.#watchers, this.#views].forEach((map) => map.delete(id));
    // An agent who gets a conversation back may read it again, so one that was inaccessible is asked for once more.
    const isRetried = step > 0 && !this.#views.get(id)?.conversation && this.#views.delete(id);
    if (!before || !(before + step) || isRetried) this.#restart();
  }

  #restart(): void {
    this.#polling?.abort();
    const { signal } = this.#polling = new AbortController();
    queueMicrotask(() => void this.#poll(signal));
  }

  async #poll(signal: AbortSignal): Promise<void> {
    let [retryMs, failingSinceMs] = [RETRY_MS_MIN, 0];
    while (!signal.aborted) {
      const readable = [...this.#watchers.keys()].filter((id) => !this.#views.has(id) || this.#views.get(id)?.conversation);
      const conversations = readable.slice(-CONVERSATIONS_MAX).map((id) => this.#views.get(id)?.cursor ?? { conversation_id: id });
      if (!conversations.length) return;

      let pauseMs = document.hidden ? HIDDEN_INTERVAL_MS : 0;
      try {
        const request = { conversations, wait_seconds: document.hidden || this.error ? 0 : WAIT_SECONDS };
        const { changes } = await rpc('Conversations/WaitForMessages', request, AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]));
        if (signal.aborted) return;
        for (const change of changes) {
          const id = String(change.cursor?.conversation_id);
          this.#views.set(id, applyChange(this.#views.get(id), change));
        }
        [this.error, retryMs] = [undefined, RETRY_MS_MIN];
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (signal.aborted) return;
        if (retryMs === RETRY_MS_MIN) failingSinceMs = Date.now();
        if (error.code !== 'Unavailable' || Date.now() - failingSinceMs > WARN_AFTER_MS) this.error = error;
        [pauseMs, retryMs] = [retryMs * (0.5 + Math.random()), Math.min(2 * retryMs, RETRY_MS_MAX)];
      }
      this.dispatchEvent(new Event('change'));
      if (pauseMs) await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}

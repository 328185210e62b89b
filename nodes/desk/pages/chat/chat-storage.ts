// What the widget keeps in the website's storage. It writes nothing before the visitor has opened the chat.

/** A message that the desk has not returned yet. Every attempt uses the same `id`, so it is stored once. */
export interface Outgoing {
  id: string;
  text?: string;
  name?: string;
  email?: string;
  answers?: string[];
  by_email?: boolean;
  ends_chat?: boolean;
  rating?: number;
  /** A file does not survive a reload, but its name tells the visitor that it was not sent. */
  fileName?: string;
  /** Decided at the first attempt, so that a retry cannot start a second chat. */
  startsChat?: boolean;
  state: 'sending' | 'sent' | 'failed';
}

/** What all tabs share. */
export interface SharedState {
  /** Only an anonymous visitor's token is stored, so a user who has logged out leaves no credential behind. */
  token: string;
  conversation: string;
  /** The number of the last message that the visitor has seen. */
  read: number;
  /** True if the chat has ended and has been read, so that pages need not connect. */
  isOver: boolean;
}

/** What one tab keeps across its page loads. */
export interface TabState {
  isOpen: boolean;
  draft: string;
  /** The ended conversation that the visitor has left behind. */
  dismissed: string;
  outbox: Outgoing[];
}

/** One user's entry in a storage area. If the browser denies storage, the chat lasts as long as the page. */
export class StoredState<State> {
  private readonly key: string;
  private hasExisted = false;

  /** `user` is the `sub` of the signed identity, or an empty string. */
  constructor(private readonly area: 'localStorage' | 'sessionStorage', private readonly prefix: string, user: string) {
    this.key = prefix + user;
  }

  get wasRemoved(): boolean {
    return !this.read() && this.hasExisted;
  }

  read(): State | undefined {
    return this.use((storage) => {
      const state = JSON.parse(storage.getItem(this.key) ?? '') as State;
      this.hasExisted = true;
      return state;
    });
  }

  write(state: State): void {
    this.use((storage) => {
      storage.setItem(this.key, JSON.stringify(state));
      this.hasExisted = true;
    });
  }

  remove(): void {
    this.use((storage) => { storage.removeItem(this.key); });
  }

  removeOtherUsers(): void {
    this.use((storage) => {
      for (const key of Object.keys(storage)) if (key.startsWith(this.prefix) && key !== this.key) storage.removeItem(key);
    });
  }

  private use<Result>(action: (storage: Storage) => Result): Result | undefined {
    try {
      return action(window[this.area]);
    } catch {
      return undefined;
    }
  }
}

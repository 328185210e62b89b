// One visitor's chat, without its display. It reads messages by number and sends them under fixed IDs, so a reload, a locked phone and a
// failover all end in the same two loops. Another identity gets another instance.
import type { ChatMessage, ChatReceipt, ChatSession, ChatStatus } from '../api/types.ts';
import { ChatError, backOff, onResume, request } from './chat-api.ts';
import { StoredState, type Outgoing, type SharedState, type TabState } from './chat-storage.ts';

const TYPING_INTERVAL_MS = 3_000;
/** A browser allows only six connections to a host. A hidden tab therefore holds none open, and asks at this interval. */
const HIDDEN_INTERVAL_MS = 5_000;
/** A visitor who returns to an ended chat after this time finds an empty window. */
const TRANSCRIPT_LIFETIME_MS = 24 * 3_600_000;

export interface ChatListener {
  /** Something that the widget shows has changed. `news` are the agent's messages that have just arrived. */
  changed(news: ChatMessage[]): void;
  /** Another tab has a different user, or none. */
  loggedOut(): void;
}

export class VisitorChat {
  messages: ChatMessage[] = [];
  status?: ChatStatus;
  session?: ChatSession;
  /** Why the chat cannot continue at the moment. */
  problem?: 'offline' | 'busy' | 'identity';
  /** True after the after-hours form has been delivered as an e-mail. */
  hasLeftEmail = false;
  private wantsEmail = false;
  readonly tab: TabState;

  private readonly shared: SharedState;
  private readonly sharedStorage: StoredState<SharedState>;
  private readonly tabStorage: StoredState<TabState>;
  private readonly files = new Map<string, File>();
  private readonly stopResuming = onResume(() => {
    // A frozen page, or one in the back-forward cache, has missed the other tabs' changes.
    this.followOtherTabs();
    this.poll();
  });
  private token: string;
  private opening?: Promise<void>;
  private polling?: AbortController;
  private cursor = { after: 0, revision: '' };
  private hasHistory = false;
  private isSending = false;
  private isStopped = false;
  private typedAt = 0;

  constructor(private readonly url: string, private readonly language: string | undefined, private identity: string, private readonly listener: ChatListener) {
    const [prefix, user] = [`cordboard-chat:${url}`, subjectOf(identity)];
    this.sharedStorage = new StoredState('localStorage', prefix, user);
    this.tabStorage = new StoredState('sessionStorage', prefix, user);
    this.shared = this.sharedStorage.read() ?? { token: '', conversation: '', read: 0, isOver: false };
    this.tab = this.tabStorage.read() ?? { isOpen: false, draft: '', dismissed: '', outbox: [] };
    this.token = this.shared.token;
    for (const item of this.tab.outbox) if (item.fileName && item.state === 'sending') item.state = 'failed';
    addEventListener('storage', this.followOtherTabs);
  }

  get hasChat(): boolean {
    return ![this.tab.dismissed, ''].includes(this.shared.conversation);
  }

  /** True while the visitor writes a message for an answer by e-mail. Their chat keeps its place meanwhile. */
  get prefersEmail(): boolean {
    return this.wantsEmail && this.status?.state === 'queued';
  }

  get unread(): number {
    return this.news(this.messages).length;
  }

  /** Deletes what earlier users have left in this browser. Their other tabs then close their chats. */
  forgetOtherUsers(): void {
    this.sharedStorage.removeOtherUsers();
    this.tabStorage.removeOtherUsers();
  }

  /** Takes a newer JWT without interrupting the chat. Returns false if it is another user's. */
  renew(identity: string): boolean {
    if (subjectOf(identity) !== subjectOf(this.identity)) return false;
    this.identity = identity;
    if (this.problem === 'identity') this.start();
    return true;
  }

  /** Resumes what the previous page has left. */
  start(): void {
    if (this.tab.isOpen) this.setOpen(true);
    else this.poll();
    void this.sendOutbox();
  }

  stop(): void {
    this.isStopped = true;
    this.polling?.abort();
    this.stopResuming();
    removeEventListener('storage', this.followOtherTabs);
  }

  setOpen(isOpen: boolean): void {
    this.tab.isOpen = isOpen;
    this.hasLeftEmail = false;
    this.publish();
    if (!isOpen) return;
    // The business hours may have changed, and a signed visitor may have chatted on another device.
    if (!this.status || this.status.state === 'ended') this.opening = undefined;
    this.retry(async () => {}).then(() => { this.poll(); }, ignore);
  }

  type(draft: string): void {
    this.tab.draft = draft;
    this.tabStorage.write(this.tab);
    if (!draft || this.status?.state !== 'active' || Date.now() < this.typedAt + TYPING_INTERVAL_MS) return;
    this.typedAt = Date.now();
    request(this.url, 'typing', { token: this.token, body: {} }).catch(ignore);
  }

  send(message: Omit<Outgoing, 'id' | 'state'>, file?: File): void {
    const id = crypto.getRandomValues(new Uint32Array(3)).join('-');
    if (file) this.files.set(id, file);
    this.tab.outbox.push({ ...message, id, fileName: file?.name, state: 'sending' });
    this.typedAt = 0;
    this.publish();
    void this.sendOutbox();
  }

  download(number: number, index: number): Promise<Blob> {
    return this.retry(() => request(this.url, 'download', { token: this.token, body: { number, index } }));
  }

  /** Leaves an ended chat behind, so that the next message starts a new one. */
  dismiss(): void {
    this.tab.dismissed = this.shared.conversation;
    this.tab.outbox = this.tab.outbox.filter((item) => item.state === 'sending');
    this.clear();
    this.setOpen(this.tab.isOpen);
  }

  /** Shows the form for an answer by e-mail, with what the visitor has written, or returns to the chat. */
  toggleEmail(): void {
    this.wantsEmail = !this.prefersEmail;
    const written = this.messages.filter(({ kind }) => kind === 'visitor').map(({ text }) => text);
    this.tab.draft = this.wantsEmail ? [...written, this.tab.draft].join('\n').trim() : '';
    this.publish();
  }

  /** The e-mail has been stored. If this request is lost, the chat is abandoned a little later. */
  private leaveChatForEmail(): void {
    request(this.url, 'messages', { token: this.token, body: { id: `by-email-${this.shared.conversation}`, ends_chat: true } }).catch(ignore);
    this.wantsEmail = false;
    this.dismiss();
  }

  private readonly followOtherTabs = (): void => {
    if (this.sharedStorage.wasRemoved) {
      this.tabStorage.remove();
      this.listener.loggedOut();
    }
    const other = this.sharedStorage.read();
    if (!other) return;
    const isSameChat = other.conversation === this.shared.conversation;
    Object.assign(this.shared, other);
    if (!isSameChat) {
      this.token = other.token;
      this.opening = undefined;
      this.clear();
      this.poll();
    }
    this.listener.changed([]);
  };

  /** Stores the state, and shows it. */
  private publish(news: ChatMessage[] = []): void {
    if (this.isStopped) return;
    const { shared, tab } = this;
    const before = JSON.stringify(shared);
    if (tab.isOpen && !document.hidden) shared.read = Math.max(shared.read, this.cursor.after);
    if (this.hasHistory) shared.isOver = this.status?.state === 'ended' && !this.unread;
    if (JSON.stringify(shared) !== before) this.sharedStorage.write(shared);
    this.tabStorage.write(tab);
    this.listener.changed(news);
  }

  /** Returns the unread messages among these. */
  private news(messages: ChatMessage[]): ChatMessage[] {
    return messages.filter((message) => message.kind === 'agent' && message.number > this.shared.read);
  }

  private clear(): void {
    this.polling?.abort();
    this.messages = [];
    this.status = undefined;
    this.hasHistory = false;
    this.cursor = { after: 0, revision: '' };
  }

  /** Takes the token of a session or a receipt, and follows it to another conversation. */
  private useToken({ token, conversation: id }: ChatSession | ChatReceipt): void {
    if (this.isStopped) return;
    const conversation = id ? String(id) : '';
    const isNew = conversation !== this.shared.conversation;
    this.token = token;
    if (isNew) {
      Object.assign(this.shared, { conversation, read: 0, isOver: false });
      this.clear();
    }
    if (conversation || isNew) this.shareToken();
    if (isNew) this.poll();
  }

  private shareToken(): void {
    if (!this.identity) this.shared.token = this.token;
    this.sharedStorage.write(this.shared);
  }

  private async openSession(): Promise<void> {
    const { token } = this;
    this.session = await request(this.url, 'session', { token, body: { identity: this.identity } });
    // A receipt or another tab may have brought a newer token meanwhile.
    if (this.token === token) this.useToken(this.session);
    this.publish();
  }

  /** Runs a request within a session, and repeats it until it succeeds or is refused for good. */
  private async retry<Result>(attempt: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    let hasRenewed = false;
    for (let failures = 0; ; failures++) {
      try {
        await (this.opening ??= this.openSession().catch((error: unknown) => {
          this.opening = undefined;
          throw error;
        }));
        if (this.isStopped) throw new ChatError('the identity has changed');
        const result = await attempt();
        if (this.problem) this.report(undefined);
        return result;
      } catch (error) {
        if (this.isStopped || signal?.aborted || !(error instanceof ChatError)) throw error;
        if (error.isTemporary) {
          // A single failure, as in a failover, is not worth the visitor's attention.
          if (failures || error.status === 429) this.report(error.status === 429 ? 'busy' : 'offline');
          await backOff(failures, error);
        } else if (error.status === 401 && !hasRenewed) {
          hasRenewed = true;
          this.opening = undefined;
        } else {
          console.warn(`Chat: ${error.message}`);
          if (error.status === 401) this.report('identity');
          throw error;
        }
      }
    }
  }

  private report(problem: VisitorChat['problem']): void {
    this.problem = problem;
    this.publish();
  }

  /** Starts the polls again. They also tell the agent that the visitor is still there. */
  private poll(): void {
    this.polling?.abort();
    const { signal } = this.polling = new AbortController();
    const isWanted = (): boolean => !signal.aborted && !this.isStopped && this.hasChat
      && (document.hidden ? !this.shared.isOver && this.status?.state !== 'ended' : this.tab.isOpen || !this.shared.isOver);
    // Without a revision the first response comes at once, and shows that the connection works again.
    this.cursor.revision = '';
    const run = async (): Promise<void> => {
      while (isWanted()) {
        if (document.hidden) {
          await new Promise((resolve) => setTimeout(resolve, HIDDEN_INTERVAL_MS));
          if (!isWanted()) return;
          this.cursor.revision = '';
        }
        await this.readUpdate(signal);
      }
    };
    run().catch((error: unknown) => {
      if (!signal.aborted && hasStatus(error, 404)) this.dismiss();
    });
  }

  private async readUpdate(signal: AbortSignal): Promise<void> {
    const { messages, after, revision, status } = await this.retry(() => {
      if (this.problem === 'offline') this.cursor.revision = '';
      return request(this.url, 'updates', { token: this.token, body: this.cursor, signal });
    }, signal);
    if (signal.aborted) return;

    // An empty revision means that more messages follow.
    const isHistory = !this.hasHistory;
    this.hasHistory ||= !!revision;
    const added = messages.filter((message) => message.number > this.cursor.after);
    this.messages.push(...added);
    this.cursor = { after, revision };
    this.status = status ?? this.status;
    const isStored = (item: Outgoing): boolean => this.messages.some((message) => message.id === item.id || (item.rating && message.kind === 'rating'));
    this.tab.outbox = this.tab.outbox.filter((item) => !isStored(item));

    const last = this.messages.at(-1);
    const isOld = Date.now() - Number(last?.sent_ms) > TRANSCRIPT_LIFETIME_MS;
    if (isHistory && this.hasHistory && isOld && this.status?.state === 'ended' && !this.unread) this.dismiss();
    // A flow's greeting can be part of the first response, so what is unread counts as news there too.
    else this.publish(this.news(added));
  }

  /** Sends one message at a time, which keeps their order. */
  private async sendOutbox(): Promise<void> {
    if (this.isSending) return;
    this.isSending = true;
    for (let item; !this.isStopped && (item = this.tab.outbox.find(({ state }) => state === 'sending'));) {
      try {
        const sending = item;
        const receipt = await this.retry(() => this.post(sending));
        item.state = 'sent';
        if (receipt.token) this.useToken(receipt);
        else if (sending.by_email && this.hasChat) this.leaveChatForEmail();
        // Without a chat, no poll will return the message.
        if (!this.hasChat) this.tab.outbox = this.tab.outbox.filter((other) => other !== sending);
        this.hasLeftEmail = !receipt.token;
      } catch (error) {
        // The message waits for a new identity, which a reload brings.
        if (hasStatus(error, 401)) break;
        item.state = 'failed';
      }
      this.files.delete(item.id);
      this.publish();
    }
    this.isSending = false;
  }

  private post(item: Outgoing): Promise<ChatReceipt> {
    const { id, text, name, email, answers, by_email, ends_chat, rating } = item;
    const { token, url, language } = this;
    const file = this.files.get(id);
    if (file) return request(url, 'upload', { token, body: file, query: { id, name: file.name } });

    item.startsChat ??= !!by_email || (!this.hasChat && !ends_chat && !rating);
    if (!item.startsChat) return request(url, 'messages', { token, body: { id, text, ends_chat, rating } });
    // If the response is lost and the page reloaded, the retry must come from the same visitor.
    this.shareToken();
    this.tabStorage.write(this.tab);
    return request(url, 'conversations', { token, body: { id, text, name, email, answers, by_email, language, page: location.origin + location.pathname } });
  }
}

/** Returns a JWT's `sub`, only to tell users apart. The nodes verify the JWT. */
function subjectOf(identity: string): string {
  try {
    const payload = atob((identity.split('.')[1] ?? '').replace(/-/g, '+').replace(/_/g, '/'));
    return String((JSON.parse(payload) as { sub?: string | number }).sub);
  } catch {
    return identity && 'invalid';
  }
}

const hasStatus = (error: unknown, status: number): boolean => error instanceof ChatError && error.status === status;

function ignore(): void {
  // `retry` has reported what the visitor needs to know.
}

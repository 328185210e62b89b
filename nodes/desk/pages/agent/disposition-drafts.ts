// Holds and saves the dispositions and notes of an agent's latest calls. Each call has its own draft, so what is entered cannot reach
// another call.
import { ApiError, decimalCallId, rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import type { Customer } from './call-details.ts';

/** The delay between typing and saving a note, and between retries of a failed save. */
export const SAVE_DELAY_MS = 3000;

export interface Draft {
  call: string;
  /** The other party's name. It is empty for a call that ended before the page was opened. */
  party: string;
  /** It is undefined for a call that ended before the page was opened. */
  customer?: Customer;
  choices: string[];
  isRequired: boolean;
  disposition: string;
  note: string;
  /** Whether the cluster has stored this disposition and note. */
  isSaved: boolean;
}

/** What the page knows about a call before the server has answered. */
type KnownCall = Pick<Draft, 'party' | 'customer' | 'choices'>;

/** It emits `change` when a draft changes, and `saved` when the cluster has stored one. */
export class DispositionDrafts extends EventTarget {
  /** The drafts by call ID, oldest first. A draft that changes is replaced by a new object. */
  readonly drafts: Map<string, Draft>;
  /** The error of each draft whose latest save failed. */
  readonly errors = new Map<string, ApiError>();
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>();
  /** Saves run one after another, so that an older text cannot overwrite a newer one. */
  #lastSave = Promise.resolve();

  /** Session storage preserves unsaved text across a reload. */
  constructor(private readonly agent: string, private readonly storageKey: string) {
    super();
    const stored: Draft[] = JSON.parse(sessionStorage.getItem(storageKey) ?? '[]');
    this.drafts = new Map(stored.map((draft) => [draft.call, draft]));
    for (const { call } of stored) void this.save(call);
  }

  /** Adds or refreshes a call's draft, if the call accepts a disposition. An empty `wantedCall` means the agent's latest call. */
  async load(wantedCall: string, known?: KnownCall): Promise<void> {
    const before = new Map(this.drafts);
    const reply = await rpc('Desk/GetDisposition', { call: wantedCall }).catch(() => undefined);
    // If the server is unreachable, the agent can still write a note, which is saved later.
    const call = reply?.call ?? wantedCall;
    if (!call) return;
    const current = this.drafts.get(call);
    const draft = { call, party: '', choices: [], isRequired: false, disposition: '', note: '', isSaved: true, ...current, ...known };
    const isUnedited = !current || (current.isSaved && current === before.get(call));
    if (reply) Object.assign(draft, { choices: reply.choices, isRequired: reply.required });
    if (reply && isUnedited && (reply.result || reply.note)) Object.assign(draft, { disposition: reply.result, note: reply.note });
    this.#put(draft);
  }

  edit(call: string, values: Partial<Pick<Draft, 'disposition' | 'note'>>, saveDelayMs: number): void {
    const draft = this.drafts.get(call);
    if (!draft) return;
    this.#put({ ...draft, ...values, isSaved: false });
    this.#saveAfter(call, saveDelayMs);
  }

  /** Saves a draft now, if it has changes. A failure is reported in `errors`. */
  save(call: string): Promise<void> {
    return this.#lastSave = this.#lastSave.then(() => this.#send(call));
  }

  /** Removes the saved drafts of earlier calls, except for `callsInUse`. */
  prune(callsInUse: (string | undefined)[]): void {
    for (const draft of [...this.drafts.values()].slice(0, -1)) {
      if (draft.isSaved && !callsInUse.includes(draft.call)) this.remove(draft.call);
    }
  }

  remove(call: string): void {
    clearTimeout(this.#timers.get(call));
    for (const map of [this.drafts, this.errors, this.#timers]) map.delete(call);
    this.#publish();
  }

  #saveAfter(call: string, delayMs: number): void {
    clearTimeout(this.#timers.get(call));
    this.#timers.set(call, setTimeout(() => this.save(call), delayMs));
  }

  async #send(call: string): Promise<void> {
    const sent = this.drafts.get(call);
    if (!sent || sent.isSaved) return;
    try {
      const command = { set_disposition: { agent: this.agent, call_id: decimalCallId(call), result: sent.disposition, note: sent.note } };
      await rpc('Admin/ChangeAgent', { name: this.agent, command });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.errors.set(call, error);
      if (error.code === 'Unavailable') this.#saveAfter(call, SAVE_DELAY_MS);
      return this.#publish();
    }
    this.errors.delete(call);
    const current = this.drafts.get(call);
    if (current) this.#put({ ...current, isSaved: current.disposition === sent.disposition && current.note === sent.note });
    this.dispatchEvent(new Event('saved'));
  }

  #put(draft: Draft): void {
    this.drafts.set(draft.call, draft);
    this.#publish();
  }

  #publish(): void {
    sessionStorage.setItem(this.storageKey, JSON.stringify([...this.drafts.values()]));
    this.dispatchEvent(new Event('change'));
  }
}

const draftsByLogin = new WeakMap<object, DispositionDrafts>();

/** Returns the user's drafts. They last as long as `login`, so that saving continues while the user is on another page. */
export function dispositionDrafts({ name, tenant }: Session, login: object): DispositionDrafts {
  const drafts = draftsByLogin.get(login) ?? new DispositionDrafts(name, `dispositions ${name}@${tenant}`);
  draftsByLogin.set(login, drafts);
  return drafts;
}

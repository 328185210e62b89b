// Holds and saves the dispositions, notes and script answers of an agent's latest calls. Each call has its own draft, so what is entered
// cannot reach another call. Only changed fields are sent, and the server merges a note that another tab has edited too.
import { ApiError, decimalCallId, rpc } from '../api/client.ts';
import type { ScriptField, Session } from '../api/types.ts';
import type { Customer } from './call-details.ts';

/** The delay between typing and saving a note, and between retries of a failed save. */
export const SAVE_DELAY_MS = 3000;

interface Values {
  disposition: string;
  note: string;
  /** The script answers by field name. */
  answers: Record<string, string>;
}

export interface Draft extends Values {
  call: string;
  /** The other party's name. It is empty for a call that ended before the page was opened. */
  party: string;
  /** It is undefined for a call that ended before the page was opened. */
  customer?: Customer;
  /** The queue from which the agent had the call. It is undefined in the same case. */
  queue?: string;
  choices: string[];
  isRequired: boolean;
  fields: ScriptField[];
  /** The stored values on which the agent's edits are based. */
  base: Values;
}

/** What the page knows about a call before the server has answered. */
type KnownCall = Pick<Draft, 'party' | 'customer' | 'queue' | 'choices'>;

const NO_VALUES: Values = { disposition: '', note: '', answers: {} };
const NEW_DRAFT = { party: '', choices: [], isRequired: false, fields: [], ...NO_VALUES, base: NO_VALUES };

/** Returns an answer as it was typed. A field can be named like a property of every object. */
export function typedAnswer({ answers }: Values, name: string): string {
  return Object.hasOwn(answers, name) ? answers[name] ?? '' : '';
}

/** Returns an answer as the server stores it, or undefined if the field needs a number and has something else. */
export function storedAnswer(values: Values, { name, format }: ScriptField): string | undefined {
  const text = typedAnswer(values, name).trim();
  if (format !== 'ANSWER_FORMAT_NUMBER') return text;
  return /^(-?\d{1,15}([.,]\d{1,15})?)?$/.test(text) ? text.replace(',', '.') : undefined;
}

/** Returns the fields of an update request that have changed. An invalid answer waits, so that it does not hold up the note. */
function changesOf(draft: Draft): Partial<Values & { base_note: string }> {
  const { disposition, note, base } = draft;
  const answers = draft.fields.map((field) => [field.name, storedAnswer(draft, field)] as const)
    .filter(([name, answer]) => answer !== undefined && answer !== typedAnswer(base, name));
  return {
    ...disposition !== base.disposition && { disposition },
    ...note !== base.note && { note, base_note: base.note },
    ...answers.length > 0 && { answers: Object.fromEntries(answers) as Values['answers'] },
  };
}

export function isSaved(draft: Draft): boolean {
  return !Object.keys(changesOf(draft)).length;
}

/** Takes over the stored values, except where the draft differs from `known`, which the server has seen. */
function rebase(draft: Draft, known: Values, stored: Values): Draft {
  const answers = { ...stored.answers };
  for (const field of draft.fields) {
    const answer = storedAnswer(draft, field);
    if (answer !== storedAnswer(known, field) || answer === undefined || answer === typedAnswer(stored, field.name)) answers[field.name] = typedAnswer(draft, field.name);
  }
  const isNoteEdited = draft.note !== known.note;
  return {
    ...draft,
    disposition: draft.disposition === known.disposition ? stored.disposition : draft.disposition,
    note: isNoteEdited ? draft.note : stored.note,
    answers,
    base: { disposition: stored.disposition, note: isNoteEdited ? known.note : stored.note, answers: stored.answers },
  };
}

/** It emits `change` when a draft changes, and `saved` when the cluster has stored one. */
export class DispositionDrafts extends EventTarget {
  /** The drafts by call ID, oldest first. A draft that changes is replaced by a new object. */
  readonly drafts: Map<string, Draft>;
  /** The error of each draft whose latest save failed. */
  readonly errors = new Map<string, ApiError>();
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>();
  /** For each call, the number of the first load whose values are not outdated. */
  readonly #firstCurrentLoad = new Map<string, number>();
  /** The calls whose load began during a save. They are loaded again afterwards, because another tab may have changed them. */
  readonly #postponedLoads = new Set<string>();
  #loads = 0;
  /** Saves run one after another, so that an older text cannot overwrite a newer one. */
  #lastSave = Promise.resolve();

  /** Session storage preserves unsaved text across a reload. */
  constructor(private readonly agent: string, private readonly storageKey: string) {
    super();
    const stored: Draft[] = JSON.parse(sessionStorage.getItem(storageKey) ?? '[]');
    this.drafts = new Map(stored.map((draft) => [draft.call, { ...NEW_DRAFT, ...draft }]));
    for (const { call } of stored) void this.save(call);
  }

  /** Adds or refreshes a call's draft, if the call accepts a disposition. An empty `wantedCall` means the agent's latest call. */
  async load(wantedCall: string, known?: KnownCall): Promise<void> {
    const number = ++this.#loads;
    const isRefresh = this.drafts.has(wantedCall);
    if (this.#firstCurrentLoad.get(wantedCall) === Infinity) this.#postponedLoads.add(wantedCall);
    const reply = await rpc('Desk/GetDisposition', { call: wantedCall }).catch(() => undefined);
    // If the server is unreachable, the agent can still write a note, which is saved later.
    const call = reply?.call ?? wantedCall;
    // A draft that was removed in the meantime would return as the latest, and displace the current call's.
    if (!call || (isRefresh && !known && !this.drafts.has(call))) return;
    let draft: Draft = { call, ...NEW_DRAFT, ...this.drafts.get(call), ...known };
    if (reply) draft = { ...draft, choices: reply.choices, isRequired: reply.required, fields: reply.fields };
    if (reply && number >= (this.#firstCurrentLoad.get(call) ?? 0)) {
      this.#firstCurrentLoad.set(call, number);
      draft = rebase(draft, draft.base, { ...reply, disposition: reply.result });
    }
    this.#put(draft);
  }

  edit(call: string, values: Partial<Values>, saveDelayMs: number): void {
    const draft = this.drafts.get(call);
    if (!draft) return;
    this.#put({ ...draft, ...values, answers: { ...draft.answers, ...values.answers } });
    this.#saveAfter(call, saveDelayMs);
  }

  /** Saves a draft now, if it has changes. A failure is reported in `errors`. */
  save(call: string): Promise<void> {
    return this.#lastSave = this.#lastSave.then(() => this.#send(call));
  }

  /** Removes the saved drafts of earlier calls, except for `callsInUse`. */
  prune(callsInUse: (string | undefined)[]): void {
    for (const draft of [...this.drafts.values()].slice(0, -1)) {
      if (isSaved(draft) && !callsInUse.includes(draft.call)) this.remove(draft.call);
    }
  }

  remove(call: string): void {
    clearTimeout(this.#timers.get(call));
    for (const map of [this.drafts, this.errors, this.#timers, this.#firstCurrentLoad, this.#postponedLoads]) map.delete(call);
    this.#publish();
  }

  #saveAfter(call: string, delayMs: number): void {
    clearTimeout(this.#timers.get(call));
    this.#timers.set(call, setTimeout(() => this.save(call), delayMs));
  }

  async #send(call: string): Promise<void> {
    const sent = this.drafts.get(call);
    if (!sent || isSaved(sent)) return this.errors.delete(call) ? this.#publish() : undefined;
    // A load that overlaps this save may or may not include it.
    this.#firstCurrentLoad.set(call, Infinity);
    try {
      const stored = await this.#update(sent);
      const current = this.drafts.get(call);
      this.errors.delete(call);
      if (current) this.drafts.set(call, rebase(current, sent, stored));
      this.dispatchEvent(new Event('saved'));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.errors.set(call, error);
      if (error.code === 'Unavailable') this.#saveAfter(call, SAVE_DELAY_MS);
    }
    this.#firstCurrentLoad.set(call, this.#loads + 1);
    this.#publish();
    if (this.#postponedLoads.delete(call)) void this.load(call);
  }

  async #update(draft: Draft): Promise<Values> {
    const { call, disposition, note, fields } = draft;
    try {
      return await rpc('Agents/UpdateDisposition', { name: this.agent, call, ...changesOf(draft) });
    } catch (error) {
      // Nodes of the previous release can only replace the disposition and the note together.
      if (!(error instanceof ApiError) || !['Unimplemented', 'PermissionDenied'].includes(error.code) || fields.length) throw error;
      await rpc('Admin/ChangeAgent', { name: this.agent, command: { set_disposition: { call_id: decimalCallId(call), result: disposition, note } } });
      return draft;
    }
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

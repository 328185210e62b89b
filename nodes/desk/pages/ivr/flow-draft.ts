// The draft that one user edits: loading it, merging it with the work of others, and saving, publishing or discarding it.
import { ApiError } from '../api/client.ts';
import type { ApplyReply } from '../api/types.ts';
import { ATTEMPTS_MAX } from '../config/documents.ts';
import { t as config } from '../config/messages.ts';
import { fieldErrorsOf } from '../config/server-errors.ts';
import { validateDocument, type FieldErrors } from '../config/validation.ts';
import { isEqual, type ConfigDocument } from '../config/values.ts';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { discardDraft, loadFlow, loadLive, publish, saveDraft, type StoredFlow } from './draft-api.ts';
import { t } from './draft-messages.ts';
import { byKey, changedDocuments, differ, documentKey, mergeDocuments, type Documents, type DraftConflict } from './flow-documents.ts';
import { findProblems } from './flow-problems.ts';
import type { Side } from './step-merge.ts';

/** The questions that a draft asks its user. Each resolves to undefined if the user cancels. */
export interface DraftDialogs {
  /** Resolves to the IDs of the conflicts in which the other version is kept. `isLive` says that the other version is the published one. */
  resolveConflicts: (conflicts: DraftConflict[], versions: Record<Side, Documents>, isLive: boolean) => Promise<Set<string> | undefined>;
  /** Resolves to the note for the version history. */
  confirmPublish: (draft: FlowDraft, preview: ApplyReply) => Promise<string | undefined>;
}

const overlay = (...layers: Documents[]): Documents => new Map(layers.flatMap((layer) => [...layer]));

/** Emits `change` whenever one of its fields has changed. */
export class FlowDraft extends EventTarget {
  stored: StoredFlow;
  /** The flow, and the other documents that differ from the live ones or that the user has touched. */
  edited: Documents;
  /** The version of each document from which the user's unsaved edits started. It is replaced whenever the work of others is merged in. */
  origins: Documents;
  invalidYaml: { text: string, message: string } | undefined;
  isBusy = false;
  /** The last attempt to save or publish, if it failed. `count` tells attempts apart. */
  failure: { action: 'save' | 'publish', count: number, serverErrors: FieldErrors } | undefined;
  readonly #key: string;

  /** `initial` has the documents of a flow that may not exist yet. */
  constructor(stored: StoredFlow, initial: readonly ConfigDocument[]) {
    super();
    this.stored = stored;
    this.#key = documentKey({ kind: 'Flow', name: stored.flow });
    // Conflicts with the live flow are left for the next save to ask about.
    this.origins = overlay(stored.live, mergeDocuments(stored.bases, stored.draft, stored.live).merged);
    this.edited = this.origins.has(this.#key) ? changedDocuments(stored.flow, this.origins, stored.live) : byKey(initial);
  }

  get flow(): ConfigDocument | undefined {
    return this.edited.get(this.#key);
  }

  get liveFlow(): ConfigDocument | undefined {
    return this.stored.live.get(this.#key);
  }

  /** The documents that publishing would apply. */
  get changes(): Documents {
    return changedDocuments(this.stored.flow, this.edited, this.stored.live);
  }

  get isUnsaved(): boolean {
    return Boolean(this.invalidYaml) || differ(changedDocuments(this.stored.flow, this.edited, this.origins), this.origins);
  }

  /** Whether a live document has changed since the draft was saved. */
  get isOutdated(): boolean {
    const { draft, bases, live } = this.stored;
    return [...draft.keys()].some((key) => !isEqual(bases.get(key), live.get(key)));
  }

  /** The mistakes that prevent `action`, by field path. An unfinished flow can be saved. */
  problems(action: 'save' | 'publish'): FieldErrors {
    const { flow, invalidYaml } = this;
    if (invalidYaml || !flow) return new Map([['', invalidYaml?.message ?? '']]);
    if (documentKey(flow) !== this.#key) return new Map([[flow.kind === 'Flow' ? 'name' : 'kind', config.cannotChange]]);
    return new Map(action === 'save' ? [] : [...validateDocument(flow), ...findProblems(flow, (name) => this.edited.get(documentKey({ kind: 'Prompt', name })))]);
  }

  edit(edited: Documents): void {
    this.#update({ edited, invalidYaml: undefined, failure: this.failure && { ...this.failure, serverErrors: new Map() } });
  }

  setInvalidYaml(invalidYaml: FlowDraft['invalidYaml']): void {
    this.#update({ invalidYaml });
  }

  /** Learns of the prompts, business hours and numbers that have been added elsewhere. Other changes arrive with the next save. */
  async findNewDocuments(): Promise<void> {
    const added = [...(await loadLive()).live].filter(([key]) => !this.stored.live.has(key) && !this.edited.has(key));
    if (added.length && !this.isBusy) this.#update({ stored: { ...this.stored, live: overlay(this.stored.live, new Map(added)) }, origins: overlay(this.origins, new Map(added)) });
  }

  save(dialogs: DraftDialogs): Promise<void> {
    return this.#run('save', dialogs, async () => {
      if (!await this.#store()) return false;
      showToast(t.draftSaved);
      return true;
    });
  }

  publish(dialogs: DraftDialogs): Promise<void> {
    return this.#run('publish', dialogs, async () => {
      if (this.stored.supportsDrafts && !await this.#store()) return false;
      const { stored, changes, edited, flow = { kind: 'Flow', name: stored.flow } } = this;
      const preview = await publish(stored, changes, { dryRun: true });
      if (!preview) return false;
      if (preview.errors.length) return this.#fail('publish', fieldErrorsOf(preview.errors, flow));
      const note = await dialogs.confirmPublish(this, preview);
      if (note === undefined) return true;
      const reply = await publish(stored, changes, { note });
      if (!reply) return false;
      if (reply.errors.length) return this.#fail('publish', fieldErrorsOf(reply.errors, flow));
      showToast(t.publishedAsVersion(reply.version));
      // The server normalises the documents. If it cannot be reached now, the next save finds them.
      this.#update({ origins: overlay(this.origins, edited), stored: { ...stored, info: undefined, draft: new Map(), bases: new Map(), live: overlay(stored.live, changes) } });
      await this.#mergeOthers(dialogs, false).catch(errorMessage);
      return true;
    });
  }

  /** Returns to the live flow. It resolves to false if another user has saved the draft meanwhile, whose work is then kept. */
  async discard(): Promise<boolean> {
    if (this.stored.info && !await discardDraft(this.stored.info)) return false;
    const { stored, edited, origins } = new FlowDraft(await loadFlow(this.stored.flow), []);
    this.#update({ stored, edited, origins, invalidYaml: undefined, failure: undefined });
    return true;
  }

  /** Repeats `attempt` on top of the latest work of others until it resolves to true. */
  async #run(action: 'save' | 'publish', dialogs: DraftDialogs, attempt: () => Promise<boolean>): Promise<void> {
    if (this.isBusy) return;
    const isBlocked = (): boolean => this.problems(action).size > 0 && this.#fail(action, new Map());
    if (isBlocked()) return;
    this.#update({ isBusy: true });
    try {
      const { failure } = this;
      for (let count = 0; count < ATTEMPTS_MAX; count++) {
        if (!await this.#mergeOthers(dialogs, true) || isBlocked()) return;
        if (await attempt()) return this.#update({ failure: this.failure?.count === failure?.count ? undefined : this.failure });
      }
      throw new ApiError('Aborted', config.keepsChanging);
    } catch (error) {
      this.#fail(action, new Map([['', errorMessage(error)]]));
    } finally {
      this.#update({ isBusy: false });
    }
  }

  /** Merges the live documents into the shared draft, and the result into the user's edits. It resolves to false if the user cancels. */
  async #mergeOthers(dialogs: DraftDialogs, tellsUser: boolean): Promise<boolean> {
    const stored = await loadFlow(this.stored.flow);
    async function mergeOrAsk(base: Documents, mine: Documents, theirs: Documents, isLive: boolean): Promise<Documents | undefined> {
      const { merged, conflicts } = mergeDocuments(base, mine, theirs);
      if (!conflicts.length) return merged;
      const useTheirs = await dialogs.resolveConflicts(conflicts, { mine: overlay(base, mine), theirs }, isLive);
      return useTheirs && mergeDocuments(base, mine, theirs, useTheirs).merged;
    }
    // The draft has only the documents that it changes, so the other live documents count as unchanged.
    const unchanged = new Map([...stored.live].filter(([key]) => !stored.draft.has(key)));
    const shared = await mergeOrAsk(overlay(unchanged, stored.bases), stored.draft, stored.live, true);
    if (!shared) return false;
    const origins = overlay(stored.live, shared);
    // A number that somebody else's discarded draft had added is not brought back.
    const mine = new Map([...this.edited].filter(([key, document]) => document.kind !== 'Number' || origins.has(key) || !isEqual(document, this.origins.get(key))));
    const merged = await mergeOrAsk(this.origins, mine, origins, false);
    if (!merged) return false;

    const edited = overlay(shared, merged);
    if (tellsUser && differ(edited, overlay(this.origins, mine))) showToast(config.merged);
    this.#update({ stored, origins, edited });
    return true;
  }

  /** Saves the edits as the shared draft. It resolves to false if another user was faster. */
  async #store(): Promise<boolean> {
    const { edited, changes } = this;
    const stored = await saveDraft(this.stored, changes);
    // What the user typed during the request stays unsaved.
    if (stored) this.#update({ stored, origins: overlay(stored.live, changes), edited: this.edited === edited ? changes : this.edited });
    return Boolean(stored);
  }

  #fail(action: 'save' | 'publish', serverErrors: FieldErrors): true {
    this.#update({ failure: { action, serverErrors, count: (this.failure?.count ?? 0) + 1 } });
    return true;
  }

  #update(fields: Partial<Pick<FlowDraft, 'stored' | 'edited' | 'origins' | 'invalidYaml' | 'isBusy' | 'failure'>>): void {
    Object.assign(this, fields);
    this.dispatchEvent(new Event('change'));
  }
}

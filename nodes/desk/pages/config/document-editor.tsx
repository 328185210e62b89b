// The state of a form that edits one document: its draft, its errors, the preview, and saving with a merge of concurrent changes.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { documentTitles } from '../api/document-titles.ts';
import type { ApplyReply } from '../api/types.ts';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { useQuery, type Query } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { resolveConflicts } from './conflict-dialog.tsx';
import { withIdentifiers } from './derived-identifiers.ts';
import { ATTEMPTS_MAX, applyDocuments, isStale, loadDocument } from './documents.ts';
import { confirmNumber, confirmTitle } from './duplicates.ts';
import { merge } from './merge.ts';
import { t } from './messages.ts';
import { fieldErrorsOf, isNameReserved } from './server-errors.ts';
import { validateDocument, type FieldErrors } from './validation.ts';
import { isEqual, type ConfigDocument, type ConfigMapping } from './values.ts';

export { SaveBar } from './save-bar.tsx';
export { YamlView } from './yaml-view.tsx';
export type { FieldErrors } from './validation.ts';

export interface EditorOptions {
  /** The fields with which a new document starts. */
  initial?: ConfigMapping;
  /** Like `initial`, for fields that must be loaded, such as those of a document to copy. */
  loadInitial?: () => Promise<ConfigMapping>;
  /** Finds errors in addition to those of the schema. */
  validate?: (draft: ConfigDocument) => FieldErrors;
  /** Finds errors that need a request. It is called before a preview or a save, if there are no other errors. */
  validateOnServer?: (draft: ConfigDocument) => Promise<FieldErrors>;
  /** Whether the form has unsaved input that is not part of the document. */
  hasOtherChanges?: boolean;
  /** Returns other documents to preview and save in the same change, or undefined if the user cancels. It is called before each attempt. */
  relatedDocuments?: () => Promise<ConfigDocument[] | undefined>;
  /** Asks the user before a change to a stored document is saved, and resolves to whether to continue. */
  confirmSave?: (draft: ConfigDocument, stored: ConfigDocument) => Promise<boolean>;
  /** Leaves out the notification after a save, because the page shows the result itself. */
  isQuiet?: boolean;
  /** Called after a save. A page for a new document then replaces its route with that of the saved document. */
  onSaved?: (document: ConfigDocument, reply: ApplyReply) => void | Promise<void>;
}

export interface DocumentEditor {
  /** The initial load, for `<QueryResult>`. Its data is null if the document does not exist. */
  query: Query<ConfigDocument | null>;
  /** The document as edited. Empty identifiers are derived when it is saved. It has only a kind and a name until `query` has data. */
  draft: ConfigDocument;
  setDraft: (draft: ConfigDocument) => void;
  /** The stored document on which the draft is based, or undefined for a new document. */
  stored: ConfigDocument | undefined;
  isNew: boolean;
  isDirty: boolean;
  isBusy: boolean;
  /** The errors by field path, such as `queues[0].name`. They appear after the first attempt to preview or save. */
  errors: FieldErrors;
  /** Counts the attempts that ended with errors, so that the form can show the first one. */
  failureCount: number;
  /** The result of the last preview or save, until the draft changes. */
  result: { reply: ApplyReply, isSaved: boolean } | undefined;
  /** The description of the change for the version history. */
  note: string;
  setNote: (note: string) => void;
  /** Text in the YAML view that cannot be parsed. It blocks saving, and lasts until the next `setDraft`. */
  invalidYaml: { text: string, message: string } | undefined;
  setInvalidYaml: (invalid: { text: string, message: string }) => void;
  preview: () => Promise<void>;
  /** Resolves to whether the document was saved. */
  save: () => Promise<boolean>;
  /** Returns to the stored document. */
  discard: () => void;
}

interface State {
  /** The loaded document to which this state belongs. */
  source: ConfigDocument | null | undefined;
  stored?: ConfigDocument;
  draft: ConfigDocument;
  note: string;
  failureCount: number;
  isBusy?: boolean;
  invalidYaml?: DocumentEditor['invalidYaml'];
  serverErrors?: FieldErrors;
  result?: DocumentEditor['result'];
}

/** How many derived identifiers are tried before the user is asked to choose one. */
const DERIVED_NAMES_MAX = 20;
const NO_ERRORS: FieldErrors = new Map();

/** Edits the document `name` of a kind, or a new document if `name` is undefined or empty. */
export function useDocumentEditor(kind: string, name: string | undefined, options: EditorOptions = {}): DocumentEditor {
  const query = useQuery(async (): Promise<ConfigDocument | null> => (
    name ? (await loadDocument(kind, name))?.document ?? null : { kind, name: '', ...options.initial, ...await options.loadInitial?.() }
  ), [kind, name]);
  const source = query.data;
  const initial = useMemo<State>(() => (
    { source, stored: name && source ? source : undefined, draft: source ?? { kind, name: name ?? '' }, note: '', failureCount: 0 }
  ), [source, kind, name]);
  const [changed, setChanged] = useState<State>();
  const state = changed && changed.source === source ? changed : initial;
  // Requests take time, so their continuations use the newest state and options rather than those of their own render.
  const latest = useRef({ state, options });
  useLayoutEffect(() => { latest.current = { state, options }; });
  const update = (change: Partial<State>): void => {
    latest.current.state = { ...latest.current.state, ...change };
    setChanged(latest.current.state);
  };
  const setDraft = (draft: ConfigDocument): void => update({ draft, invalidYaml: undefined, serverErrors: undefined, result: undefined });
  const fail = (serverErrors?: FieldErrors): false => {
    update({ serverErrors, result: undefined, failureCount: latest.current.state.failureCount + 1 });
    return false;
  };

  const { draft, stored, invalidYaml, serverErrors, failureCount } = state;
  const isDirty = useMemo(() => Boolean(source) && !isEqual(draft, stored ?? source), [draft, stored, source]) || Boolean(invalidYaml ?? options.hasOtherChanges);
  useUnsavedChanges(isDirty);

  /** Merges the changes that others have made since the document was loaded. It resolves to the base version, or to undefined if the user cancels. */
  async function rebase(base: ConfigDocument, dryRun: boolean): Promise<number | undefined> {
    const current = await loadDocument(kind, base.name);
    if (!current) {
      if (!dryRun && !await confirmAction({ title: t.deletedTitle, text: t.deletedMeanwhile, action: common.save })) return undefined;
      if (!dryRun) update({ stored: undefined });
      return 0;
    }
    if (isEqual(base, current.document)) return current.version;
    const { conflicts } = merge(base, latest.current.state.draft, current.document);
    const useTheirs = conflicts.length ? await resolveConflicts(kind, conflicts) : new Set<string>();
    if (!useTheirs) return undefined;
    update({ stored: current.document, draft: merge(base, latest.current.state.draft, current.document, useTheirs).merged });
    if (!conflicts.length) showToast(t.merged);
    return current.version;
  }

  async function submit(dryRun: boolean): Promise<boolean> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      let base = latest.current.state.stored ? await rebase(latest.current.state.stored, dryRun) : 0;
      if (base === undefined) return false;
      const related = await (latest.current.options.relatedDocuments?.() ?? []);
      if (!related) return false;
      const { draft: typed, stored: existing, note } = latest.current.state;
      let sent = withIdentifiers(typed);
      if (dryRun || !existing) {
        const [reply, checked, isTaken] = await dryRunWithFreeName(typed, related, !existing);
        sent = checked;
        if (reply.errors.length) return failOnServer(reply, sent);
        if (isTaken) return fail(new Map([['name', t.nameTaken]]));
        if (dryRun) {
          update({ result: latest.current.state.draft === typed ? { reply, isSaved: false } : undefined });
          return true;
        }
        if (!await confirmNumber(reply)) return false;
        base = reply.version;
      }
      const reply = await applyDocuments([sent, ...related], { base, note });
      if (isStale(reply, base)) continue;
      if (reply.errors.length) return failOnServer(reply, sent);
      await finishSave(typed, sent, reply);
      return true;
    }
    return fail(new Map([['', t.keepsChanging]]));
  }

  async function failOnServer({ errors }: ApplyReply, sent: ConfigDocument): Promise<false> {
    return fail(await documentTitles.complete(() => fieldErrorsOf(errors, sent)));
  }

  async function finishSave(typed: ConfigDocument, sent: ConfigDocument, reply: ApplyReply): Promise<void> {
    // The server normalises values, including the name of a number, and drops passwords.
    const savedName = reply.changes.find((change) => change.kind === kind && change.action === 'created')?.name ?? sent.name;
    const loaded = await loadDocument(kind, savedName).catch(() => undefined);
    const saved = loaded && loaded.version >= reply.version ? loaded.document : { ...sent, name: savedName };
    // What the user typed during the request stays in the draft.
    update({ stored: saved, draft: merge(typed, latest.current.state.draft, saved).merged, note: '', failureCount: 0, serverErrors: undefined, result: { reply, isSaved: true } });
    if (!latest.current.options.isQuiet) showToast(t.savedAsVersion(reply.version));
    await latest.current.options.onSaved?.(saved, reply);
  }

  async function run(dryRun: boolean): Promise<boolean> {
    if (latest.current.state.isBusy) return false;
    if (localErrors(latest.current.state, latest.current.options).size) return fail();
    update({ isBusy: true, serverErrors: undefined });
    try {
      const { state: { draft: changedDraft, stored: existing }, options: { confirmSave, validateOnServer } } = latest.current;
      const errors = await validateOnServer?.(withIdentifiers(changedDraft));
      if (errors?.size) return fail(errors);
      if (!dryRun && existing && confirmSave && !await confirmSave(changedDraft, existing)) return false;
      if (!dryRun && changedDraft.title !== existing?.title && !await confirmTitle(changedDraft)) return false;
      return await submit(dryRun);
    } catch (error) {
      return fail(new Map([['', errorMessage(error)]]));
    } finally {
      update({ isBusy: false });
    }
  }

  return {
    query, draft, setDraft, stored, isDirty, invalidYaml, failureCount,
    isNew: !name && !stored,
    isBusy: Boolean(state.isBusy),
    errors: failureCount ? new Map([...serverErrors ?? [], ...localErrors(state, options)]) : NO_ERRORS,
    result: state.result,
    note: state.note,
    setNote: (note) => update({ note }),
    setInvalidYaml: (invalid) => update({ invalidYaml: invalid, result: undefined }),
    preview: async () => { await run(true); },
    save: () => run(false),
    discard: () => {
      setDraft(stored ?? initial.draft);
      update({ failureCount: 0 });
    },
  };
}

/**
 * Validates a draft on the server. Applying replaces a document of the same name, which must not happen to a user who means to add one. So a
 * derived identifier gets a suffix until it is free. Only the server can tell, because it knows the names of other tenants and of deleted users.
 */
async function dryRunWithFreeName(draft: ConfigDocument, related: ConfigDocument[], isNew: boolean): Promise<[ApplyReply, sent: ConfigDocument, isTaken: boolean]> {
  for (const taken: string[] = []; ;) {
    const sent = withIdentifiers(draft, taken);
    const reply = await applyDocuments([sent, ...related], { dryRun: true });
    const isCreated = reply.changes.some((change) => change.kind === sent.kind && change.action === 'created');
    const isTaken = isNew && (reply.errors.length ? reply.errors.some(isNameReserved) : !isCreated);
    if (!isTaken || draft.name || taken.push(sent.name) === DERIVED_NAMES_MAX) return [reply, sent, isTaken];
  }
}

function localErrors({ draft: typed, stored, source, invalidYaml }: State, options: EditorOptions): FieldErrors {
  if (invalidYaml) return new Map([['', invalidYaml.message]]);
  const draft = withIdentifiers(typed);
  const errors = new Map([...validateDocument(draft), ...options.validate?.(draft) ?? []]);
  // With another identity, saving would replace a different document.
  if (draft.kind !== source?.kind) errors.set('kind', t.cannotChange);
  for (const key of ['name', 'tenant']) if (stored && draft[key] !== stored[key]) errors.set(key, t.cannotChange);
  return errors;
}

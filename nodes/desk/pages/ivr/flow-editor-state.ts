// The state of the flow editor: the drafts of the flow and its related documents, and the undo history.
import { createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useDocumentEditor, type DocumentEditor } from '../config/document-editor.tsx';
import { useDocuments } from '../config/documents.ts';
import { unusedName } from '../config/identifiers.ts';
import { asList, isEqual, type ConfigDocument } from '../config/values.ts';
import { useDefaultLanguage } from '../prompts/prompt-audio.ts';
import { replaceRoute, routeTo } from '../shell/router.ts';
import type { Query } from '../ui/hooks.ts';
import { layOut, type FlowLayout } from './flow-layout.ts';
import type { Step } from './flow-model.ts';
import { findProblems } from './flow-problems.ts';
import { documentKey, draftsToSave, rebaseDraft, type RelatedDraft, type RelatedDrafts } from './related-documents.ts';

const UNDO_STEPS_MAX = 200;
/** Typing in one field is undone as a whole, up to a pause of this length. */
const TYPING_PAUSE_MS = 1500;

type RelatedKind = 'Prompt' | 'Schedule' | 'Number';

interface Snapshot {
  draft: ConfigDocument;
  related: RelatedDrafts;
}

export interface FlowEditor {
  /** The editor of the Flow document. Its changes are recorded for undo. */
  document: DocumentEditor;
  steps: readonly Step[];
  layout: FlowLayout;
  setSteps: (steps: readonly Step[]) => void;
  related: RelatedDrafts;
  /** The loading of the related documents, which must finish before any can be edited. */
  relatedQueries: Query<unknown>[];
  /** Returns a related document as edited, or else as stored. */
  find: (kind: RelatedKind, name: string) => ConfigDocument | undefined;
  list: (kind: RelatedKind) => ConfigDocument[];
  /** Creates or changes a related document. */
  put: (document: ConfigDocument) => void;
  /** Creates an empty prompt that is named after the flow. */
  addPrompt: () => ConfigDocument;
  defaultLanguage: string;
  undo: (() => void) | undefined;
  redo: (() => void) | undefined;
}

export const FlowEditorContext = createContext<FlowEditor | undefined>(undefined);

/** Opens the form of the step at an index. */
export const OpenStepContext = createContext<(index: number) => void>(() => undefined);

export function useFlowEditor(): FlowEditor {
  const editor = useContext(FlowEditorContext);
  if (!editor) throw new Error('useFlowEditor was called outside the flow editor');
  return editor;
}

function useStoredDocuments(kind: RelatedKind): { query: Query<unknown>, byName: Map<string, ConfigDocument>, version: number } {
  const query = useDocuments(kind);
  const byName = useMemo(() => new Map(query.data?.documents.map((document) => [document.name, document])), [query.data]);
  return { query, byName, version: query.data?.version ?? 0 };
}

/** Edits the flow `name`. With `newTitle`, the flow does not exist yet. */
export function useFlowEditorState(name: string, newTitle: string | undefined): FlowEditor {
  const stored = { Prompt: useStoredDocuments('Prompt'), Schedule: useStoredDocuments('Schedule'), Number: useStoredDocuments('Number') };
  const [related, showRelated] = useState<RelatedDrafts>(new Map());
  // One event can make several changes, and saving takes time, so both work on the newest drafts rather than those of their own render.
  const latest = useRef<Snapshot>({ draft: { kind: 'Flow', name }, related });
  const sent = useRef<RelatedDraft[]>([]);
  function setRelated(changed: RelatedDrafts): void {
    latest.current = { ...latest.current, related: changed };
    showRelated(changed);
  }
  const setDraftOf = (entry: RelatedDraft): void => setRelated(new Map(latest.current.related).set(documentKey(entry.draft), entry));
  const pendingDrafts = (): RelatedDraft[] => draftsToSave(latest.current.related, asList(latest.current.draft['steps']));

  const base = useDocumentEditor('Flow', newTitle === undefined ? name : undefined, {
    initial: { name, ...(newTitle !== name && { title: newTitle }), steps: [] },
    hasOtherChanges: [...related.values()].some((entry) => !isEqual(entry.stored, entry.draft)),
    validate: (draft) => findProblems(draft, (prompt) => latest.current.related.get(documentKey({ kind: 'Prompt', name: prompt }))?.draft),
    async relatedDocuments() {
      for (const entry of pendingDrafts()) {
        const rebased = await rebaseDraft(entry);
        if (!rebased) return undefined;
        if (rebased !== entry) setDraftOf(rebased);
      }
      sent.current = pendingDrafts();
      return sent.current.map((entry) => entry.draft);
    },
    onSaved(_flow, { version }) {
      // What the user typed during the request stays in the drafts.
      const [edited, unsent] = [latest.current.related, pendingDrafts()];
      const saved = sent.current.map(({ draft }): RelatedDraft => ({ stored: draft, draft: edited.get(documentKey(draft))?.draft ?? draft, savedAs: version }));
      setRelated(new Map([...unsent, ...saved].map((entry) => [documentKey(entry.draft), entry])));
      if (newTitle !== undefined && location.hash.includes('new=')) replaceRoute(routeTo(['ivr', name]));
    },
  });
  useLayoutEffect(() => { latest.current = { ...latest.current, draft: base.draft }; });

  function restore(snapshot: Snapshot): void {
    latest.current = snapshot;
    showRelated(snapshot.related);
    base.setDraft(snapshot.draft);
  }
  // Undoing past a save or a merge would also undo the changes of other users.
  const history = useUndoHistory(base.stored, () => latest.current, restore);
  const setDraft = (draft: ConfigDocument): void => history.change({ ...latest.current, draft });

  const isObsolete = (kind: RelatedKind, entry: RelatedDraft): boolean => entry.stored === entry.draft && stored[kind].version >= (entry.savedAs ?? 0);
  function currentDraft(kind: RelatedKind, documentName: string): RelatedDraft | undefined {
    const entry = latest.current.related.get(documentKey({ kind, name: documentName }));
    return entry && !isObsolete(kind, entry) ? entry : undefined;
  }
  const find: FlowEditor['find'] = (kind, documentName) => currentDraft(kind, documentName)?.draft ?? stored[kind].byName.get(documentName);
  function put(draft: ConfigDocument): void {
    const kind = draft.kind as RelatedKind;
    const entry = { stored: stored[kind].byName.get(draft.name), ...currentDraft(kind, draft.name), draft };
    history.change({ ...latest.current, related: new Map(latest.current.related).set(documentKey(draft), entry) });
  }

  const stepsValue = base.draft['steps'];
  const steps = useMemo(() => asList(stepsValue), [stepsValue]);
  return {
    steps, related, find, put,
    document: { ...base, setDraft, discard: () => history.change({ draft: base.stored ?? base.draft, related: new Map() }) },
    layout: useMemo(() => layOut(steps), [steps]),
    setSteps: (changed) => setDraft({ ...latest.current.draft, steps: [...changed] }),
    relatedQueries: Object.values(stored).map(({ query }) => query),
    list(kind) {
      const added = [...related.values()].filter(({ draft }) => draft.kind === kind).map(({ draft }) => draft.name);
      return [...new Set([...stored[kind].byName.keys(), ...added])].flatMap((documentName) => find(kind, documentName) ?? []);
    },
    addPrompt() {
      const prompt = { kind: 'Prompt', name: unusedName(name, (candidate) => Boolean(find('Prompt', candidate))), text: '' };
      put(prompt);
      return prompt;
    },
    defaultLanguage: useDefaultLanguage(),
    undo: history.undo,
    redo: history.redo,
  };
}

/** Records changes for undo and redo. The history is cleared whenever `origin` changes. */
function useUndoHistory(origin: unknown, current: () => Snapshot, restore: (snapshot: Snapshot) => void): Pick<FlowEditor, 'undo' | 'redo'> & { change: typeof restore } {
  // eslint-disable-next-line react-hooks/exhaustive-deps -- a new origin needs a new history
  const history = useMemo(() => ({ past: [] as Snapshot[], future: [] as Snapshot[] }), [origin]);
  const last = useRef<{ field?: Element, at: number, isSameEvent?: boolean }>({ at: 0 });
  function change(snapshot: Snapshot): void {
    const field = document.activeElement?.matches('textarea, input:not([type="checkbox"])') ? document.activeElement : undefined;
    const isStillTyping = field && field === last.current.field && performance.now() - last.current.at < TYPING_PAUSE_MS;
    if (!history.past.length || (!isStillTyping && !last.current.isSameEvent)) history.past = [...history.past.slice(1 - UNDO_STEPS_MAX), current()];
    history.future = [];
    last.current = { field, at: performance.now(), isSameEvent: true };
    queueMicrotask(() => { last.current.isSameEvent = false; });
    restore(snapshot);
  }
  const travel = (from: 'past' | 'future', to: 'past' | 'future'): (() => void) | undefined => !history[from].length ? undefined : () => {
    const snapshot = history[from].pop();
    if (!snapshot) return;
    history[to].push(current());
    last.current = { at: 0 };
    restore(snapshot);
  };
  return { change, undo: travel('past', 'future'), redo: travel('future', 'past') };
}

// The state of the flow editor: the draft of the flow and its related documents, and the undo history.
import { createContext } from 'preact';
import { useContext, useEffect, useMemo, useRef } from 'preact/hooks';
import { hasExpressions, hasSpeechDialogue, hasTextRouting } from '../api/cluster-version.ts';
import { ALL_CHANNELS } from '../config/reference-picker.tsx';
import type { FieldErrors } from '../config/validation.ts';
import { asList, type ConfigDocument } from '../config/values.ts';
import { useDefaultLanguage } from '../prompts/prompt-audio.ts';
import { useApp } from '../shell/app-context.ts';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { errorMessage } from '../ui/errors.tsx';
import { useChanges } from '../ui/hooks.ts';
import { useNames, type Names } from '../ui/names.ts';
import { documentKey, newPromptName, withUnitOfFlow, type Documents, type DraftKind } from './flow-documents.ts';
import type { FlowDraft } from './flow-draft.ts';
import { layOut, type FlowLayout } from './flow-layout.ts';
import { AGENT_REQUEST, type Step } from './flow-model.ts';

const UNDO_STEPS_MAX = 200;
/** Typing in one field is undone as a whole, up to a pause of this length. */
const TYPING_PAUSE_MS = 1500;

/** What is needed to describe one version of a flow. */
export interface FlowView {
  steps: readonly Step[];
  layout: FlowLayout;
  find: (kind: DraftKind, name: string) => ConfigDocument | undefined;
  names: Names;
  defaultLanguage: string;
}

/** `find` and `list` return each document as edited, or else as published. Changes are recorded for undo. */
export interface FlowEditor extends FlowView {
  draft: FlowDraft;
  flow: ConfigDocument;
  /** Whether the cluster's version accepts slot questions, thresholds, out-of-scope examples and a destination for "agent". */
  isUpgraded: boolean;
  /** Whether it also accepts expressions, sub-flows, splits, switches, texts, buttons and scheduled callbacks. */
  hasExpressions: boolean;
  /** The channels of the queues that the flow can send contacts to, or test. Callbacks and voicemail always need voice queues. */
  queueChannels: readonly string[];
  setFlow: (flow: ConfigDocument) => void;
  setSteps: (steps: readonly Step[]) => void;
  /** The errors by field path. They appear after an attempt to save or publish. */
  errors: FieldErrors;
  list: (kind: DraftKind) => ConfigDocument[];
  /** Creates or changes a related document. */
  put: (document: ConfigDocument) => void;
  /** Creates an empty prompt that is named after the flow. */
  addPrompt: () => ConfigDocument;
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

/** Returns the view of the editor's flow in other documents, such as the published ones. */
export function viewOf({ draft, names, defaultLanguage }: FlowEditor, ...layers: Documents[]): FlowView {
  const find: FlowView['find'] = (kind, name) => layers.map((layer) => layer.get(documentKey({ kind, name }))).find(Boolean);
  const flow = find('Flow', draft.stored.flow);
  const steps = asList(flow?.['steps']);
  return { steps, layout: layOut(steps, flow?.[AGENT_REQUEST]), find, names, defaultLanguage };
}

export function useFlowEditorState(draft: FlowDraft): FlowEditor {
  useChanges(draft);
  useUnsavedChanges(draft.isUnsaved);
  useEffect(() => {
    const onFocus = (): unknown => draft.findNewDocuments().catch(errorMessage);
    addEventListener('focus', onFocus);
    return () => removeEventListener('focus', onFocus);
  }, [draft]);
  // Undoing past a save would also undo the changes of other users that it merged.
  const history = useUndoHistory(draft.origins.get(documentKey({ kind: 'Flow', name: draft.stored.flow })), () => draft.edited, (edited) => draft.edit(edited));

  // One event can make several changes, so these functions read the draft's newest state rather than that of their own render.
  const name = draft.stored.flow;
  const putAs = (key: string, document: ConfigDocument): void => history.change(withUnitOfFlow(name, new Map(draft.edited).set(key, document), draft.stored.live));
  const put = (document: ConfigDocument): void => putAs(documentKey(document), document);
  const setFlow = (changed: ConfigDocument): void => putAs(documentKey({ kind: 'Flow', name }), changed);
  const { flow = { kind: 'Flow', name }, failure } = draft;
  const [stepsValue, agentRequest] = [flow['steps'], flow[AGENT_REQUEST]];
  const steps = useMemo(() => asList(stepsValue), [stepsValue]);
  return {
    draft, flow, setFlow, steps, put,
    layout: useMemo(() => layOut(steps, agentRequest), [steps, agentRequest]),
    isUpgraded: hasSpeechDialogue(useApp().session),
    hasExpressions: hasExpressions(useApp().session),
    queueChannels: hasTextRouting(useApp().session) ? ALL_CHANNELS : ['voice'],
    setSteps: (changed) => setFlow({ ...draft.flow ?? flow, steps: [...changed] }),
    errors: new Map(failure ? [...failure.serverErrors, ...draft.problems(failure.action)] : []),
    find: (kind, other) => draft.edited.get(documentKey({ kind, name: other })) ?? draft.stored.live.get(documentKey({ kind, name: other })),
    list: (kind) => [...new Map([...draft.stored.live, ...draft.edited]).values()].filter((document) => document.kind === kind),
    addPrompt() {
      const prompt = { kind: 'Prompt', name: newPromptName(name), text: '' };
      put(prompt);
      return prompt;
    },
    names: useNames(),
    defaultLanguage: useDefaultLanguage(),
    undo: history.undo,
    redo: history.redo,
  };
}

/** Records changes for undo and redo. The history is cleared whenever `origin` changes. */
function useUndoHistory(origin: unknown, current: () => Documents, restore: (snapshot: Documents) => void): Pick<FlowEditor, 'undo' | 'redo'> & { change: typeof restore } {
  // eslint-disable-next-line react-hooks/exhaustive-deps -- a new origin needs a new history
  const history = useMemo(() => ({ past: [] as Documents[], future: [] as Documents[] }), [origin]);
  const last = useRef<{ field?: Element, at: number, isSameEvent?: boolean }>({ at: 0 });
  function change(snapshot: Documents): void {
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

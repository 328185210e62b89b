// The page of one flow: its diagram or YAML, the test mode and the draft's buttons.
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { can } from '../api/client.ts';
import { ErrorsContext } from '../config/editor-parts.tsx';
import { withKey, type ConfigDocument } from '../config/values.ts';
import { YamlView } from '../config/yaml-view.tsx';
import { useApp } from '../shell/app-context.ts';
import { navigate, replaceRoute, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { showForm } from '../ui/dialog.tsx';
import { QueryResult, errorMessage } from '../ui/errors.tsx';
import { Options } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { loadFlow } from './draft-api.ts';
import { DraftBar, DraftStatus } from './draft-bar.tsx';
import { compareSteps } from './flow-changes.ts';
import { FlowDiagram, type Selection } from './flow-diagram.tsx';
import { FlowDraft } from './flow-draft.ts';
import { FlowEditorContext, useFlowEditorState, viewOf, type FlowEditor } from './flow-editor-state.ts';
import { spokenIntents } from './flow-model.ts';
import { t } from './messages.ts';
import { TITLE_CHARS_MAX } from './new-flow-dialog.tsx';
import { t as speech } from './speech-messages.ts';
import { useStepCounts } from './step-counts.ts';
import { useTestCall } from './test-call.ts';
import { TestPanel } from './test-panel.tsx';
import { UnmatchedPanel } from './unmatched-panel.tsx';

const PERIODS = [['1', t.lastHour], ['24', t.lastDay], ['168', t.lastWeek], ['0', t.noCounts]] as const;

/** The key under which the tab keeps the documents from `openNewFlow` until they are saved, so that a template survives a reload. */
const NEW_FLOW_KEY = 'new-flow';

/** Opens the editor with a flow that has not been saved yet. The flow is the first of the documents. */
export function openNewFlow(documents: readonly ConfigDocument[]): void {
  sessionStorage.setItem(NEW_FLOW_KEY, JSON.stringify(documents));
  navigate(routeTo(['ivr', documents[0]?.name ?? ''], { new: documents[0]?.title }));
}

/** With `newTitle`, the page begins a flow that does not exist yet. `openStep` is the number of the step that is open at first, or 0. */
export function FlowPage({ name, newTitle, openStep }: { name: string, newTitle: string | undefined, openStep: number }): VNode {
  // Saving removes the title from the route, which must not load the flow again.
  const [title] = useState(newTitle);
  const query = useQuery(async () => {
    const begun: ConfigDocument[] = JSON.parse(sessionStorage.getItem(NEW_FLOW_KEY) ?? '[]');
    const initial = title === undefined ? [] : begun[0]?.name === name ? begun : [{ kind: 'Flow', name, title, steps: [] }];
    return new FlowDraft(await loadFlow(name), initial);
  }, [name, title]);
  if (query.data?.flow) return <LoadedFlow draft={query.data} openStep={openStep} />;
  return (
    <div class="page">
      <header class="page-header"><a href={routeTo(['ivr'])}>{t.flows}</a><h1>{title ?? name}</h1></header>
      <QueryResult query={query}>{() => <p class="error-box" role="alert">{t.noSuchFlow}</p>}</QueryResult>
    </div>
  );
}

function LoadedFlow({ draft, openStep }: { draft: FlowDraft, openStep: number }): VNode {
  const editor = useFlowEditorState(draft);
  const isStored = Boolean(draft.stored.info ?? draft.liveFlow);
  useEffect(() => {
    if (!isStored || !location.hash.includes('new=')) return;
    sessionStorage.removeItem(NEW_FLOW_KEY);
    replaceRoute(routeTo(['ivr', draft.stored.flow]));
  }, [isStored, draft]);
  return <FlowEditorContext.Provider value={editor}><Workspace editor={editor} openStep={openStep} /></FlowEditorContext.Provider>;
}

function Workspace({ editor, openStep }: { editor: FlowEditor, openStep: number }): VNode {
  const { draft, flow, undo, redo } = editor;
  const { liveFlow, invalidYaml, edited, stored: { live } } = draft;
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the comparison depends only on the documents
  const { origins, changes } = useMemo(() => compareSteps(editor, viewOf(editor, live)), [edited, live]);
  const [selection, select] = useState<Selection | undefined>(openStep ? { index: openStep - 1, isOpen: true } : undefined);
  const [showsYaml, setShowsYaml] = useState(false);
  const [isTesting, setTesting] = useState(false);
  const [showsUnmatched, setShowsUnmatched] = useState(false);
  const { session } = useApp();
  const hasCounts = Boolean(liveFlow) && can(session, 'Admin/GetTallies');
  const hasSpeechMenu = Boolean(liveFlow) && can(session, 'Transcripts/GetUnmatchedSpeechReport') && editor.steps.some((step) => spokenIntents(step).length);
  const [period, setPeriod] = useState('24');
  const counts = useStepCounts(hasCounts ? liveFlow?.name : undefined, origins, Number(period));
  const call = useTestCall(editor);
  // Without a selection, the diagram follows the test call.
  useLayoutEffect(() => { if (call.reply) select(undefined); }, [call.reply]);
  const errors = call.errors ? new Map([...editor.errors, ...call.errors]) : editor.errors;

  async function rename(): Promise<void> {
    const values = await showForm({ title: t.rename, action: t.rename, fields: [{ name: 'title', label: t.name, value: flow.title ?? flow.name, max: TITLE_CHARS_MAX }] });
    if (values) editor.setFlow(withKey(flow, 'title', values['title']?.trim() || undefined));
  }
  function toggleTest(): void {
    call.stop();
    setTesting(!isTesting);
  }
  useLayoutEffect(() => {
    function onKeyDown(event: KeyboardEvent): void {
      // Text fields have an undo of their own. On a Russian keyboard, the Z key produces `я`.
      const isInField = event.target instanceof Element && event.target.closest('input, textarea, dialog');
      if (isInField || !(event.ctrlKey || event.metaKey) || !['z', 'я'].includes(event.key.toLowerCase())) return;
      event.preventDefault();
      (event.shiftKey ? redo : undo)?.();
    }
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  });
  return (
    <div class="page">
      <header class="page-header ivr-header">
        <a href={routeTo(['ivr'])}>{t.flows}</a>
        <h1>{flow.title ?? flow.name}</h1>
        <Button icon="edit" variant="plain" label={t.rename} onClick={rename} />
        <div class="buttons">
          {hasCounts && <select aria-label={t.counts} value={period} onChange={(event) => setPeriod(event.currentTarget.value)}><Options options={PERIODS} /></select>}
          <Button icon="undo" label={t.undo} disabled={!undo} onClick={undo} />
          <Button icon="undo" class="ivr-redo" label={t.redo} disabled={!redo} onClick={redo} />
          <Button aria-pressed={showsYaml} disabled={Boolean(invalidYaml)} onClick={() => setShowsYaml(!showsYaml)}>YAML</Button>
          {hasSpeechMenu && <Button icon="talk" aria-pressed={showsUnmatched} disabled={Boolean(invalidYaml)} onClick={() => setShowsUnmatched(!showsUnmatched)}>{speech.unmatched}</Button>}
          <Button icon="phone" aria-pressed={isTesting} onClick={toggleTest}>{t.test}</Button>
        </div>
      </header>
      <DraftStatus />
      {counts.query.error && <p class="warning-box">{t.countsFailed} {errorMessage(counts.query.error)}</p>}
      {hasSpeechMenu && showsUnmatched && !invalidYaml && <UnmatchedPanel origins={origins} />}
      <ErrorsContext.Provider value={errors}>
        <div class={isTesting ? 'ivr-workspace ivr-testing' : 'ivr-workspace'}>
          {isTesting && <TestPanel call={call} />}
          {showsYaml
            ? <div class="card"><YamlView editor={{ draft: flow, setDraft: editor.setFlow, invalidYaml, setInvalidYaml: (invalid) => draft.setInvalidYaml(invalid) }} /></div>
            : <FlowDiagram editor={editor} selection={selection} select={select} errors={errors} counts={counts.byStep} changes={liveFlow ? changes : []} testCall={call.reply} />}
        </div>
      </ErrorsContext.Provider>
      <DraftBar />
    </div>
  );
}

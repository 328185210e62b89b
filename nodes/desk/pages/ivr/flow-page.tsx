// The page of one flow: its diagram or YAML, the test mode and the save bar.
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { SaveBar, YamlView } from '../config/document-editor.tsx';
import { ErrorsContext } from '../config/editor-parts.tsx';
import { withKey } from '../config/values.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { showForm } from '../ui/dialog.tsx';
import { QueryResult, errorMessage } from '../ui/errors.tsx';
import { Options } from '../ui/field.tsx';
import { FlowDiagram, type Selection } from './flow-diagram.tsx';
import { FlowEditorContext, useFlowEditorState, type FlowEditor } from './flow-editor-state.ts';
import { TITLE_CHARS_MAX } from './flow-list.tsx';
import { t } from './messages.ts';
import { useStepCounts } from './step-counts.ts';
import { useTestCall } from './test-call.ts';
import { TestPanel } from './test-panel.tsx';

const PERIODS = [['1', t.lastHour], ['24', t.lastDay], ['168', t.lastWeek], ['0', t.noCounts]] as const;

/** With `newTitle`, the page begins a flow that does not exist yet. `openStep` is the number of the step that is open at first, or 0. */
export function FlowPage({ name, newTitle, openStep }: { name: string, newTitle: string | undefined, openStep: number }): VNode {
  // Saving removes the title from the route, which must not load the flow again.
  const editor = useFlowEditorState(name, useState(newTitle)[0]);
  const { query, draft } = editor.document;
  const pending = [query, ...editor.relatedQueries].find(({ data }) => data === undefined);
  if (!pending && query.data) return <FlowEditorContext.Provider value={editor}><LoadedFlow editor={editor} openStep={openStep} /></FlowEditorContext.Provider>;
  return (
    <div class="page">
      <header class="page-header"><a href={routeTo(['ivr'])}>{t.flows}</a><h1>{draft.name}</h1></header>
      {pending ? <QueryResult query={pending}>{() => null}</QueryResult> : <p class="error-box" role="alert">{t.noSuchFlow}</p>}
    </div>
  );
}

function LoadedFlow({ editor, openStep }: { editor: FlowEditor, openStep: number }): VNode {
  const { document: { draft, stored, invalidYaml }, undo, redo } = editor;
  const [selection, select] = useState<Selection | undefined>(openStep ? { index: openStep - 1, isOpen: true } : undefined);
  const [showsYaml, setShowsYaml] = useState(false);
  const [isTesting, setTesting] = useState(false);
  const [period, setPeriod] = useState('24');
  const counts = useStepCounts(editor, Number(period));
  const call = useTestCall(editor);
  // Without a selection, the diagram follows the test call.
  useLayoutEffect(() => { if (call.reply) select(undefined); }, [call.reply]);
  const errors = call.errors ? new Map([...editor.document.errors, ...call.errors]) : editor.document.errors;

  async function rename(): Promise<void> {
    const values = await showForm({ title: t.rename, action: t.rename, fields: [{ name: 'title', label: t.name, value: draft.title ?? draft.name, max: TITLE_CHARS_MAX }] });
    if (values) editor.document.setDraft(withKey(draft, 'title', values['title']?.trim() || undefined));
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
        <h1>{draft.title ?? draft.name}</h1>
        <Button icon="edit" variant="plain" label={t.rename} onClick={rename} />
        <div class="buttons">
          {stored && <select aria-label={t.counts} value={period} onChange={(event) => setPeriod(event.currentTarget.value)}><Options options={PERIODS} /></select>}
          <Button icon="undo" label={t.undo} disabled={!undo} onClick={undo} />
          <Button icon="undo" class="ivr-redo" label={t.redo} disabled={!redo} onClick={redo} />
          <Button aria-pressed={showsYaml} disabled={Boolean(invalidYaml)} onClick={() => setShowsYaml(!showsYaml)}>YAML</Button>
          <Button icon="phone" aria-pressed={isTesting} onClick={toggleTest}>{t.test}</Button>
        </div>
      </header>
      {counts.query.error && <p class="warning-box">{t.countsFailed} {errorMessage(counts.query.error)}</p>}
      <ErrorsContext.Provider value={errors}>
        <div class={isTesting ? 'ivr-workspace ivr-testing' : 'ivr-workspace'}>
          {isTesting && <TestPanel call={call} />}
          {showsYaml
            ? <div class="card"><YamlView editor={editor.document} /></div>
            : <FlowDiagram editor={editor} selection={selection} select={select} errors={errors} counts={counts.byStep} testCall={call.reply} />}
        </div>
      </ErrorsContext.Provider>
      <SaveBar editor={editor.document} />
    </div>
  );
}

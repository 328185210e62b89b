// The parts that all document forms share: the choice between form and YAML, and the collapsed groups of fields.
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { SaveBar, YamlView, type DocumentEditor } from '../config/document-editor.tsx';
import { offeredFields } from '../config/offered-fields.ts';
import { canChange } from '../config/permissions.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { fieldsOf, findField } from '../config/schema.ts';
import { HIDDEN_KEYS } from '../config/structure-editors.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { FORM_LAYOUTS } from './form-layouts.ts';
import { t } from './messages.ts';
import { groupTitles } from './titles.ts';

interface EditorLayoutProps {
  editor: DocumentEditor;
  title: string;
  /** The buttons beside the title. */
  actions?: ComponentChildren;
  /** The form view. */
  children: ComponentChildren;
}

export function EditorLayout({ editor, title, actions, children }: EditorLayoutProps): VNode {
  const [prefersYaml, setPrefersYaml] = useState(false);
  // The form cannot show YAML that cannot be parsed, and must not discard it.
  const showsYaml = prefersYaml || Boolean(editor.invalidYaml);
  const view = showsYaml ? <div class="card"><YamlView editor={editor} /></div> : children;
  const { session } = useApp();
  return (
    <>
      <div class="page-header">
        <h1>{title}</h1>
        {editor.query.data && (
          <>
            {actions}
            <div class="admin-switch" role="group" aria-label={t.view}>
              <Button aria-pressed={!showsYaml} disabled={Boolean(editor.invalidYaml)} onClick={() => setPrefersYaml(false)}>{t.form}</Button>
              <Button aria-pressed={showsYaml} onClick={() => setPrefersYaml(true)}>YAML</Button>
            </div>
          </>
        )}
      </div>
      <QueryResult query={editor.query}>
        {(document) => !document ? <p class="warning-box" role="alert">{t.notFound}</p> : canChange(session, document.kind, editor.stored) ? (
          <div class="stack">{view}<SaveBar editor={editor} /></div>
        ) : (
          <fieldset class="stack admin-read-only" disabled>
            <p class="info-box">{canChange(session, document.kind) && document.kind !== 'Agent' ? t.sharedDocument : t.readOnlyDocument}</p>
            {view}
          </fieldset>
        )}
      </QueryResult>
    </>
  );
}

/** A collapsed group of fields, which opens when an attempt to save finds an error in it. */
function FieldGroup({ editor, title, keys }: { editor: DocumentEditor, title: string, keys: string[] }): VNode {
  const { draft, errors, failureCount } = editor;
  const [isOpen, setOpen] = useState(false);
  const hasErrors = [...errors.keys()].some((path) => keys.includes(findField(draft.kind, /^[^.[]*/.exec(path)?.[0] ?? '')?.key ?? ''));
  useLayoutEffect(() => { if (hasErrors) setOpen(true); }, [hasErrors, failureCount]);
  return (
    <details class="card admin-group" open={isOpen || hasErrors} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{title}</summary>
      {(isOpen || hasErrors) && <SchemaFields section={draft.kind} only={keys} value={draft} onChange={editor.setDraft} errors={errors} />}
    </details>
  );
}

interface KindFieldsProps {
  editor: DocumentEditor;
  /** The fields that this form leaves out. */
  omit?: string[];
  /** The fields that come first. */
  children?: ComponentChildren;
}

/** Shows all fields of the draft's kind: the important ones in a card, and the others in collapsed groups. */
export function KindFields({ editor, omit = [], children }: KindFieldsProps): VNode {
  const { draft } = editor;
  const all = offeredFields(fieldsOf(draft.kind), useApp().session).map(({ key }) => key).filter((key) => !HIDDEN_KEYS.includes(key));
  const { primary = all, groups = {} } = FORM_LAYOUTS[draft.kind] ?? {};
  const listed = [...primary, ...Object.values(groups).flat()];
  const isShown = (key: string): boolean => all.includes(key) && !omit.includes(key);
  const shownGroups = Object.entries({ ...groups, other: all.filter((key) => !listed.includes(key)) }).map(([id, keys]) => ({ id, keys: keys.filter(isShown) }));
  return (
    <>
      <div class="card admin-primary">
        {children}
        {primary.some(isShown) && <SchemaFields section={draft.kind} only={primary.filter(isShown)} value={draft} onChange={editor.setDraft} errors={editor.errors} />}
      </div>
      {shownGroups.map(({ id, keys }) => keys.length > 0 && <FieldGroup key={id} editor={editor} title={groupTitles[id as keyof typeof groupTitles]} keys={keys} />)}
    </>
  );
}

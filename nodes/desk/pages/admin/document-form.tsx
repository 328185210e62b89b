// The page that adds or edits one document.
import type { ComponentChildren, VNode } from 'preact';
import { can } from '../api/client.ts';
import { derivedName } from '../config/derived-identifiers.ts';
import { useDocumentEditor, type DocumentEditor, type EditorOptions } from '../config/document-editor.tsx';
import { loadDocument } from '../config/documents.ts';
import { ErrorsContext, InputFrame } from '../config/editor-parts.tsx';
import { AdvancedOption, IdentifierInput } from '../config/identifier-field.tsx';
import { fieldHelp, fieldLabel, kindLabel } from '../config/labels.ts';
import { canChange } from '../config/permissions.ts';
import { findField, kindSchema } from '../config/schema.ts';
import { UnitField } from '../config/unit-field.tsx';
import { withKey, type ConfigMapping } from '../config/values.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { navigate, replaceRoute, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { confirmAndDelete } from './change-dialog.tsx';
import { EditorLayout, KindFields } from './editor-layout.tsx';
import { FORM_LAYOUTS } from './form-layouts.ts';
import { t } from './messages.ts';
import { useOwnAccount } from './own-account.ts';
import { addLabels, pageTitles } from './titles.ts';

/** The route segment of a new document. It is not a valid name. */
export const NEW_SEGMENT = '~new';

export interface DocumentFormProps {
  kind: string;
  basePath: string[];
  /** Undefined for a new document. */
  name: string | undefined;
  /** The document whose fields a new document starts with. */
  copyOf?: string;
}

async function initialFields(kind: string, copyOf: string | undefined): Promise<ConfigMapping> {
  const { initial = {}, notCopied = [] } = FORM_LAYOUTS[kind] ?? {};
  const original = copyOf ? (await loadDocument(kind, copyOf))?.document : undefined;
  return original ? Object.fromEntries(Object.entries(original).filter(([key]) => !['name', 'title', ...notCopied].includes(key))) : initial;
}

/** Returns the editor of a document's page. After a new document is saved, the page becomes that document's page. */
export function usePageEditor({ kind, basePath, name, copyOf }: DocumentFormProps, options: EditorOptions = {}): DocumentEditor {
  return useDocumentEditor(kind, name, {
    loadInitial: () => initialFields(kind, copyOf),
    onSaved(saved, reply) {
      // Warnings would disappear with the page.
      if (!name && !reply.warnings.length) replaceRoute(routeTo([...basePath, saved.name]));
    },
    ...options,
  });
}

/** The display name and the identifier, followed by `children`. Only a phone number and a user's login are identifiers that people need to see. */
export function IdentityFields({ editor, children }: { editor: DocumentEditor, children?: ComponentChildren }): VNode {
  const [{ session }, { draft, setDraft, stored }] = [useApp(), editor];
  const texts = (key: string): { label: string, help: string } => {
    const field = findField('common-fields', key);
    return { label: fieldLabel({ section: 'common-fields', key }), help: field ? fieldHelp(field) : '' };
  };
  const identifier = { path: 'name', value: draft.name, derived: derivedName(draft), readOnly: Boolean(stored), onChange: (name: string) => setDraft({ ...draft, name }) };
  const [isNumber, isUser] = [draft.kind === 'Number', draft.kind === 'Agent'];
  return (
    <ErrorsContext.Provider value={editor.errors}>
      <div class="config-fields">
        {isNumber && <IdentifierInput {...identifier} label={kindLabel('Number')} help={t.numberHelp} />}
        <InputFrame path="title" {...texts('title')}>
          {(attributes) => (
            <input {...attributes} value={draft.title ?? ''} placeholder={isNumber ? undefined : draft.name} aria-required={!isNumber && !draft.name} autocomplete="off"
              onInput={(event) => setDraft(withKey(draft, 'title', event.currentTarget.value || undefined))} />
          )}
        </InputFrame>
        {isUser && <IdentifierInput {...identifier} label={t.login} help={t.loginHelp(session.tenant)} />}
        {children}
        <UnitField value={draft} onChange={setDraft} />
        {!isNumber && !isUser && <AdvancedOption path="name"><IdentifierInput {...identifier} {...texts('name')} /></AdvancedOption>}
      </div>
    </ErrorsContext.Provider>
  );
}

interface DocumentFrameProps {
  editor: DocumentEditor;
  basePath: string[];
  actions?: ComponentChildren;
  children: ComponentChildren;
}

/** The link to the list, the title, and the buttons that copy and delete the document. */
export function DocumentFrame({ editor, basePath, actions, children }: DocumentFrameProps): VNode {
  const { draft: { kind, name }, stored } = editor;
  const [{ session }, pageKind] = [useApp(), editor.query.data?.kind ?? kind];
  const { path } = kindSchema(pageKind);
  const ownAccount = useOwnAccount(kind, [stored?.name]);
  async function remove(): Promise<void> {
    if (!stored || !await confirmAndDelete(stored.kind, [stored.name], ownAccount.isIncluded)) return;
    replaceRoute(routeTo(basePath));
    ownAccount.onChanged();
  }
  const storedActions = stored && (
    <>
      {actions}
      {can(session, 'Admin/ListVersions') && (
        <Button icon="clock" label={pageTitles.versions} onClick={() => navigate(routeTo(['configuration', 'versions'], { kind: stored.kind, name: stored.name }))} />
      )}
      {canChange(session, pageKind) && <Button icon="copy" onClick={() => navigate(routeTo([...basePath, NEW_SEGMENT], { copy: stored.name }))}>{t.duplicate}</Button>}
      {canChange(session, pageKind, stored) && <Button icon="trash" variant="danger" onClick={remove}>{common.delete}</Button>}
    </>
  );
  return (
    <>
      {basePath.length > 1 && <a class="admin-back" href={routeTo(basePath)}><Icon name="left" />{labelOf(pageTitles, path)}</a>}
      <EditorLayout editor={editor} title={editor.isNew ? labelOf(addLabels, path) : `${kindLabel(stored?.kind ?? kind)}: ${stored?.title ?? stored?.name ?? name}`} actions={storedActions}>
        {stored?.going && <p class="warning-box">{t.beingDeleted}</p>}
        {children}
      </EditorLayout>
    </>
  );
}

export function DocumentForm(props: DocumentFormProps): VNode {
  const editor = usePageEditor(props);
  return <DocumentFrame editor={editor} basePath={props.basePath}><KindFields editor={editor}><IdentityFields editor={editor} /></KindFields></DocumentFrame>;
}

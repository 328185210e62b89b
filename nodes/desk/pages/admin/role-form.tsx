// The form of a custom role, and the fields with which users and groups get a role.
import type { ComponentChildren, VNode } from 'preact';
import type { DocumentEditor } from '../config/document-editor.tsx';
import { useDocuments } from '../config/documents.ts';
import { ErrorsContext, GroupFrame } from '../config/editor-parts.tsx';
import { fieldHelp, fieldLabel } from '../config/labels.ts';
import { findField } from '../config/schema.ts';
import { useHasUnits } from '../config/unit-field.tsx';
import { asList, asText, withKey, type ConfigDocument } from '../config/values.ts';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';
import { ScopeFields } from './token-scopes.tsx';

export function RoleForm(props: DocumentFormProps): VNode {
  const editor = usePageEditor(props);
  const [{ draft, setDraft }, field] = [editor, findField('Role', 'scopes')];
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      <KindFields editor={editor} omit={['scopes']}><IdentityFields editor={editor} /></KindFields>
      {field && (
        <div class="card">
          <ErrorsContext.Provider value={editor.errors}>
            <GroupFrame label={fieldLabel(field)} help={fieldHelp(field)} path="scopes" includeParts>
              <ScopeFields scopes={asList(draft.scopes).map(asText)} onChange={(scopes) => setDraft({ ...draft, scopes })} />
            </GroupFrame>
          </ErrorsContext.Provider>
        </div>
      )}
    </DocumentFrame>
  );
}

/** Like `KindFields`, for a user or a group. It leaves out the limits that the role cannot have, unless they are set. */
export function FieldsWithRole({ editor, omit = [], children }: { editor: DocumentEditor, omit?: string[], children: ComponentChildren }): VNode {
  const [{ draft }, hasUnits] = [editor, useHasUnits()];
  const customRoles = useDocuments('Role').data?.documents ?? [];
  const applies = { leads: draft.role === 'supervisor', role_units: hasUnits && (draft.role ?? 'agent') !== 'agent', custom_role: customRoles.length > 0 };
  const unused = Object.entries(applies).filter(([key, isUsed]) => !isUsed && !draft[key]).map(([key]) => key);

  // A custom role decides the built-in role.
  function setDraft(next: ConfigDocument): void {
    const chosen = customRoles.find(({ name }) => name === next.custom_role);
    editor.setDraft(chosen ? withKey(next, 'role', chosen.base) : next);
  }
  return <KindFields editor={{ ...editor, setDraft }} omit={[...omit, ...unused, ...draft.custom_role ? ['role'] : []]}>{children}</KindFields>;
}

// The form of a Group document, and the notice about a user whom an identity provider manages.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { ScimRecord } from '../api/types.ts';
import type { ConfigDocument } from '../config/values.ts';
import { useQuery } from '../ui/hooks.ts';
import { useNames } from '../ui/names.ts';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { FieldsWithRole } from './role-form.tsx';
import { t } from './scim-messages.ts';

/** Returns the SCIM record of a stored user or group, which its YAML lacks. It is null if there is none, and undefined while that is unknown. */
function useScimRecord(stored: ConfigDocument | undefined): ScimRecord | null | undefined {
  return useQuery(async () => {
    if (!stored) return undefined;
    const { documents: [document] } = await rpc('Admin/GetDocuments', { kind: stored.kind, name: stored.name });
    const record = (document?.agent ?? document?.group)?.scim;
    return record?.id ? record : null;
  }, [stored]).data;
}

export function ProvisionedUserNotice({ stored }: { stored: ConfigDocument | undefined }): VNode | null {
  const [record, names] = [useScimRecord(stored), useNames()];
  if (!record) return null;
  const groups = record.groups.map((name) => names.of('Group', name)).join(', ');
  const sentences = [t.linkedUser, record.team_from_groups && t.teamFromGroups, record.role_from_groups && t.roleFromGroups, groups && `${t.groups} ${groups}`];
  return <p class="info-box">{sentences.filter(Boolean).join(' ')}</p>;
}

export function GroupForm(props: DocumentFormProps): VNode {
  const editor = usePageEditor(props);
  const record = useScimRecord(editor.stored);
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      {(editor.isNew || record !== undefined) && <p class="info-box">{record ? t.linkedGroup : t.unlinkedGroup}</p>}
      <FieldsWithRole editor={editor}><IdentityFields editor={editor} /></FieldsWithRole>
    </DocumentFrame>
  );
}

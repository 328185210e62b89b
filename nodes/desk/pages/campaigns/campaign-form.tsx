// The settings of a campaign. The form shows only the fields that apply to the chosen mode.
import type { VNode } from 'preact';
import { DocumentFrame, IdentityFields, usePageEditor } from '../admin/document-form.tsx';
import { KindFields } from '../admin/editor-layout.tsx';
import { sectionTitles } from '../shell/messages.ts';
import { routeTo } from '../shell/router.ts';
import { Icon } from '../ui/icon.tsx';
import { unusedFields } from './mode-fields.ts';

const BASE_PATH = ['campaigns'];

/** `name` is undefined for a new campaign. */
export function CampaignForm({ name, copyOf }: { name: string | undefined, copyOf?: string }): VNode {
  const editor = usePageEditor({ kind: 'Campaign', basePath: BASE_PATH, name, copyOf });
  const savedName = editor.stored?.name;
  return (
    <div class="page admin-users">
      <a class="admin-back" href={routeTo(savedName ? [...BASE_PATH, savedName] : BASE_PATH)}><Icon name="left" />{savedName ?? sectionTitles.campaigns}</a>
      <DocumentFrame editor={editor} basePath={BASE_PATH}>
        <KindFields editor={editor} omit={unusedFields(editor.draft).filter((key) => !editor.errors.has(key))}><IdentityFields editor={editor} /></KindFields>
      </DocumentFrame>
    </div>
  );
}

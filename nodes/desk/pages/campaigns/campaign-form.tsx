// The settings of a campaign. The form shows only the fields that apply to the chosen mode.
import type { VNode } from 'preact';
import { DocumentFrame, IdentityFields, usePageEditor } from '../admin/document-form.tsx';
import { KindFields } from '../admin/editor-layout.tsx';
import { FORM_LAYOUTS } from '../admin/form-layouts.ts';
import { loadDocuments } from '../config/documents.ts';
import { asText, type ConfigMapping } from '../config/values.ts';
import { sectionTitles } from '../shell/messages.ts';
import { routeTo } from '../shell/router.ts';
import { Icon } from '../ui/icon.tsx';
import { unusedFields } from './mode-fields.ts';

const BASE_PATH = ['campaigns'];
const COMPLIANCE_BY_COUNTRY = new Map([['US', 'us'], ['GB', 'uk']]);

/** A new campaign follows the rules of the centre's country, if `compliance` has them. */
async function newCampaign(): Promise<ConfigMapping> {
  const { documents } = await loadDocuments('Centre');
  const compliance = COMPLIANCE_BY_COUNTRY.get(asText(documents[0]?.['country']));
  return { ...FORM_LAYOUTS['Campaign']?.initial, ...compliance && { compliance } };
}

/** `name` is undefined for a new campaign. */
export function CampaignForm({ name, copyOf }: { name: string | undefined, copyOf?: string }): VNode {
  const editor = usePageEditor({ kind: 'Campaign', basePath: BASE_PATH, name, copyOf }, copyOf ? {} : { loadInitial: newCampaign });
  const savedName = editor.stored?.name;
  return (
    <div class="page admin-users">
      <a class="admin-back" href={routeTo(savedName ? [...BASE_PATH, savedName] : BASE_PATH)}><Icon name="left" />{editor.stored?.title ?? savedName ?? sectionTitles.campaigns}</a>
      <DocumentFrame editor={editor} basePath={BASE_PATH}>
        <KindFields editor={editor} omit={unusedFields(editor.draft).filter((key) => !editor.errors.has(key))}><IdentityFields editor={editor} /></KindFields>
      </DocumentFrame>
    </div>
  );
}

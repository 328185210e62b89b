import type { VNode } from 'preact';
import { PromptFields } from '../prompts/prompt-editor.tsx';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';

export function PromptForm(props: DocumentFormProps): VNode {
  const editor = usePageEditor(props);
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      <KindFields editor={editor} omit={['text', 'file', 'sound']}>
        <IdentityFields editor={editor} />
        <PromptFields value={editor.draft} onChange={editor.setDraft} errors={editor.errors} />
      </KindFields>
    </DocumentFrame>
  );
}

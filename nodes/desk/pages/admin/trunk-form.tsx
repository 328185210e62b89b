// The form of a trunk, with its current state.
import type { VNode } from 'preact';
import { TrunkState } from '../health/trunk-state.tsx';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';

export function TrunkForm(props: DocumentFormProps): VNode {
  const editor = usePageEditor(props);
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      {editor.stored && <TrunkState trunk={editor.stored} />}
      <KindFields editor={editor}><IdentityFields editor={editor} /></KindFields>
    </DocumentFrame>
  );
}

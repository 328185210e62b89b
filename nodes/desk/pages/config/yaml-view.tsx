// The second view of a document's draft: its YAML, which can be edited too.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { parseDocument, stringify, visit } from 'yaml';
import { Field } from '../ui/field.tsx';
import type { DocumentEditor } from './document-editor.tsx';
import { t } from './messages.ts';
import { asText, isMapping, type ConfigDocument } from './values.ts';

/** Parses one document, or returns a message that says why it cannot be parsed. */
function parse(text: string): ConfigDocument | string {
  const parsed = parseDocument(text);
  const [error] = parsed.errors;
  if (error) return `${t.invalidYaml} ${error.message.split('\n')[0]?.replace(/:$/, '')}`;
  // Phone numbers such as 030123 and +4930123 look like integers, but must keep their spelling.
  visit(parsed, { Scalar(_key, node) { if (typeof node.value === 'number' && node.source !== String(node.value)) node.value = node.source; } });
  try {
    const value: unknown = JSON.parse(JSON.stringify(parsed.toJS()));
    return isMapping(value) && typeof value.kind === 'string' ? { ...value, kind: value.kind, name: asText(value.name) } : t.notOneDocument;
  } catch {
    // An alias is unknown, or refers to itself.
    return t.notOneDocument;
  }
}

export function YamlView({ editor }: { editor: Pick<DocumentEditor, 'draft' | 'setDraft' | 'invalidYaml' | 'setInvalidYaml'> }): VNode {
  const [typed, setTyped] = useState<{ text: string, document: ConfigDocument }>();
  const text = editor.invalidYaml?.text ?? (typed?.document === editor.draft ? typed.text : stringify(editor.draft, { lineWidth: 0, aliasDuplicateObjects: false }));
  function onInput(changed: string): void {
    const document = parse(changed);
    if (typeof document === 'string') return editor.setInvalidYaml({ text: changed, message: document });
    setTyped({ text: changed, document });
    editor.setDraft(document);
  }
  return (
    <Field label="YAML" error={editor.invalidYaml?.message}>
      {(attributes) => <textarea {...attributes} class="config-yaml" rows={22} spellcheck={false} value={text} onInput={(event) => onInput(event.currentTarget.value)} />}
    </Field>
  );
}

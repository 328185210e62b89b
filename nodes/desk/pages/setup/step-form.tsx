// The form of a step that creates or changes one document.
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { useDocumentEditor, type DocumentEditor, type EditorOptions } from '../config/document-editor.tsx';
import { ErrorsContext } from '../config/editor-parts.tsx';
import { SaveResult } from '../config/save-bar.tsx';
import { isEqual, type ConfigDocument } from '../config/values.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { t } from './messages.ts';
import type { Setup } from './progress.ts';

export interface StepProps {
  setup: Setup;
  /** Opens the next step. */
  onNext: () => void;
  /** Loads `setup` again. */
  onChanged: () => void;
}

interface StepEditorOptions extends EditorOptions {
  /** Fills in the settings that a document lacks. They do not count as unsaved changes. */
  suggest?: (document: ConfigDocument) => ConfigDocument;
}

/** Edits the document of a step, or a new one. After a save with warnings, `save` resolves to false once, so that the step stays open to show them. */
export function useStepEditor(kind: string, document: ConfigDocument | undefined, { suggest, onSaved, ...options }: StepEditorOptions = {}): DocumentEditor {
  const hasWarnings = useRef(false);
  const editor = useDocumentEditor(kind, document?.name, {
    ...options,
    isQuiet: true,
    async onSaved(saved, reply) {
      hasWarnings.current = reply.warnings.length > 0;
      await onSaved?.(saved, reply);
    },
  });
  const draft = suggest && editor.draft === editor.query.data ? suggest(editor.draft) : editor.draft;
  async function save(): Promise<boolean> {
    if (isEqual(draft, editor.stored)) return true;
    editor.setDraft(draft);
    return await editor.save() && !hasWarnings.current;
  }
  return { ...editor, draft, save };
}

interface StepFormProps {
  editor: DocumentEditor;
  /** The text of the button that saves. */
  action?: string;
  /** Whether the step has another main button. */
  isSecondary?: boolean;
  onSaved: () => void;
  children: ComponentChildren;
}

export function StepForm({ editor, action = t.saveAndContinue, isSecondary, onSaved, children }: StepFormProps): VNode {
  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    if (await editor.save()) onSaved();
  }
  return (
    <QueryResult query={editor.query}>
      {() => (
        <form class="stack" noValidate onSubmit={submit}>
          <ErrorsContext.Provider value={editor.errors}>{children}</ErrorsContext.Provider>
          <SaveResult editor={editor} />
          <p><Button type="submit" variant={isSecondary ? undefined : 'primary'} aria-busy={editor.isBusy}>{action}</Button></p>
        </form>
      )}
    </QueryResult>
  );
}

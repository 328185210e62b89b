// The bar at the end of a document's form, with its buttons, the preview and the errors that no field shows.
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { common } from '../ui/messages.ts';
import { ChangeList } from './change-list.tsx';
import type { DocumentEditor } from './document-editor.tsx';
import { pathLabel } from './labels.ts';
import { t } from './messages.ts';

export const NOTE_CHARS_MAX = 200;

/** The input for a change's description in the version history. */
export function NoteInput({ value, onChange }: { value: string, onChange: (note: string) => void }): VNode {
  return <input aria-label={t.versionNote} placeholder={t.versionNote} maxLength={NOTE_CHARS_MAX} value={value} onInput={(event) => onChange(event.currentTarget.value)} />;
}

/** Lists the errors that no field shows, and moves the focus to the first invalid field whenever `failureCount` changes. */
export function ErrorSummary({ kind, heading, errors, failureCount }: { kind: string, heading: string } & Pick<DocumentEditor, 'errors' | 'failureCount'>): VNode | null {
  const [shownByFields, setShownByFields] = useState('');
  // eslint-disable-next-line react-hooks/exhaustive-deps -- which fields are visible can change with any render
  useEffect(() => setShownByFields([...document.querySelectorAll<HTMLElement>('[data-errors]')].map((node) => node.dataset.errors).join('\n')));
  useEffect(() => {
    const first = failureCount ? document.querySelector('[aria-invalid="true"], [data-errors]') : null;
    first?.scrollIntoView({ block: 'center' });
    (first?.matches('[aria-invalid]') ? first as HTMLElement : first?.querySelector<HTMLElement>('[aria-invalid]'))?.focus({ preventScroll: true });
  }, [failureCount]);
  const hasFieldErrors = [...errors.keys()].some(Boolean);
  const otherErrors = [...errors].filter(([path]) => !path || !shownByFields.split('\n').includes(path));
  if (!errors.size) return null;
  return (
    <div class="error-box">
      <ul>
        <li><b>{heading} {hasFieldErrors && t.correctErrors}</b></li>
        {otherErrors.map(([path, message]) => <li key={path}>{path && `${pathLabel(kind, path)}: `}{message}</li>)}
      </ul>
    </div>
  );
}

/** Shows the preview, the warnings and the errors that no field shows. */
export function SaveResult({ editor }: { editor: DocumentEditor }): VNode {
  const { draft, errors, result, failureCount } = editor;
  return (
    <div class="config-result" aria-live="polite" tabIndex={errors.size || result ? 0 : undefined}>
      <ErrorSummary kind={draft.kind} heading={t.notSaved} errors={errors} failureCount={failureCount} />
      {result && (!result.isSaved || result.reply.warnings.length > 0) && <ChangeList reply={result.reply} />}
    </div>
  );
}

/** `children` are further buttons. */
export function SaveBar({ editor, children }: { editor: DocumentEditor, children?: ComponentChildren }): VNode {
  const { isBusy, isDirty, isNew } = editor;
  return (
    <div class="config-save-bar">
      <SaveResult editor={editor} />
      <div class="buttons">
        <Button variant="primary" disabled={!isDirty && !isNew} aria-busy={isBusy} onClick={editor.save}>{common.save}</Button>
        <Button disabled={!isDirty && !isNew} onClick={editor.preview}>{t.preview}</Button>
        {isDirty && !isNew && <Button icon="undo" variant="plain" onClick={editor.discard}>{t.revert}</Button>}
        {children}
        <NoteInput value={editor.note} onChange={editor.setNote} />
      </div>
    </div>
  );
}

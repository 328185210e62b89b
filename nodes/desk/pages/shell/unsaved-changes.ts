// Protects unsaved work from navigation, reloading and logging out.
import { useLayoutEffect } from 'preact/hooks';
import { confirmAction } from '../ui/dialog.tsx';
import { t } from './messages.ts';

const unsavedEditors = new Set<object>();
/** Closes the latest question about unsaved changes. */
let question: AbortController | undefined;

/** While `isUnsaved` is true, the user is asked before the page is left. */
export function useUnsavedChanges(isUnsaved: boolean): void {
  useLayoutEffect(() => {
    const editor = {};
    if (isUnsaved) unsavedEditors.add(editor);
    return () => {
      // The dialog closes after the current render, which may still add another editor.
      if (unsavedEditors.delete(editor)) queueMicrotask(() => { if (!hasUnsavedChanges()) question?.abort(); });
    };
  }, [isUnsaved]);
}

export function hasUnsavedChanges(): boolean {
  return unsavedEditors.size > 0;
}

/** Asks whether to discard unsaved changes. If they are saved in the meantime, the dialog closes and the answer is yes. */
export async function confirmDiscard(): Promise<boolean> {
  question = new AbortController();
  const { signal } = question;
  return await confirmAction({ title: t.unsavedChanges, text: t.unsavedWarning, action: t.discard, cancel: t.keepEditing, danger: true, signal }) || signal.aborted;
}

addEventListener('beforeunload', (event) => {
  if (hasUnsavedChanges()) event.preventDefault();
});

// Dialogs that show the effects of a configuration change, and ask for confirmation before it is made.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { documentTitles } from '../api/document-titles.ts';
import type { ApplyReply } from '../api/types.ts';
import { ChangeList } from '../config/change-list.tsx';
import { deleteDocuments } from '../config/documents.ts';
import { t as editorText } from '../config/messages.ts';
import { NoteInput } from '../config/save-bar.tsx';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { QueryResult, errorMessage, showToast } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { deactivationInstead } from './user-actions.tsx';

interface ChangeDialogProps {
  title: string;
  /** Loads the changes to show, usually with a dry run. */
  preview: () => Promise<ApplyReply>;
  /** If unset, the dialog only shows the changes. */
  action?: { label: string, warning: string, run: (note: string) => Promise<ApplyReply> };
  /** A consequence of the action that the user must not overlook. */
  alert?: string;
  /** A better choice than the action. `run` resolves to whether it was carried out. */
  alternative?: { advice: string, label: string, run: () => Promise<boolean> };
}

function ChangeDialog({ title, preview, action, alert, alternative, onClose }: ChangeDialogProps & { onClose: (isDone: boolean) => void }): VNode {
  const query = useQuery(preview, [preview]);
  const [note, setNote] = useState('');
  const [state, setState] = useState<{ isBusy?: boolean, error?: string, refusal?: ApplyReply }>({});
  async function confirm(run: (note: string) => Promise<ApplyReply>): Promise<void> {
    setState({ isBusy: true });
    try {
      const reply = await run(note);
      if (reply.errors.length) return setState({ refusal: reply });
      showToast(editorText.savedAsVersion(reply.version));
      onClose(true);
    } catch (error) {
      setState({ error: errorMessage(error) });
    }
  }
  const isPossible = action && query.data?.errors.length === 0;
  return (
    <Dialog title={title} wide onClose={() => onClose(false)}>
      <div class="stack">
        {alternative && <p class="info-box">{alternative.advice}</p>}
        <QueryResult query={query}>{(reply) => <ChangeList reply={state.refusal ?? reply} />}</QueryResult>
        {isPossible && alert && <p class="warning-box" role="alert">{alert}</p>}
        {isPossible && <><p>{action.warning}</p><NoteInput value={note} onChange={setNote} /></>}
        {state.error && <p class="error-box" role="alert">{state.error}</p>}
        <footer>
          <Button onClick={() => onClose(false)}>{isPossible ? common.cancel : common.close}</Button>
          {isPossible && <Button variant="danger" disabled={state.isBusy} onClick={() => confirm(action.run)}>{action.label}</Button>}
          {alternative && <Button variant="primary" onClick={() => alternative.run().then((isDone) => isDone && onClose(true))}>{alternative.label}</Button>}
        </footer>
      </div>
    </Dialog>
  );
}

/** Resolves to whether the change was made. */
export async function showChangeDialog(props: ChangeDialogProps): Promise<boolean> {
  return await showDialog<boolean>((close) => <ChangeDialog {...props} onClose={close} />) ?? false;
}

/** Deletes documents after showing what else changes, or why they are still in use. It resolves to whether they were deleted. */
export async function confirmAndDelete(kind: string, names: string[], includesOwnAccount = false): Promise<boolean> {
  const [first = ''] = names;
  const subject = names.length > 1 ? t.selectedCount(names.length) : kind === 'Number' ? first : await documentTitles.complete(() => documentTitles.of(kind, first));
  return showChangeDialog({
    title: `${common.delete}: ${subject}`,
    preview: () => deleteDocuments(kind, names, { dryRun: true }),
    action: { label: common.delete, warning: t.deleteWarning, run: (note) => deleteDocuments(kind, names, { note }) },
    alert: includesOwnAccount ? t.ownDeletionWarning : undefined,
    alternative: kind === 'Agent' && !includesOwnAccount ? deactivationInstead(names) : undefined,
  });
}

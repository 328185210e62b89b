// Invites, deactivates and reactivates one user or several.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { DocumentError } from '../api/types.ts';
import { Problems } from '../config/change-list.tsx';
import { notifyDocumentsChanged } from '../config/documents.ts';
import { NoteInput } from '../config/save-bar.tsx';
import { inviteUsers } from '../passwords/invitations.tsx';
import { Button } from '../ui/button.tsx';
import { Dialog, FormDialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { MenuButton } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { t as admin } from './messages.ts';
import { t } from './user-messages.ts';

/** The minimum time for each user, which keeps a long list below the desk's request limit. */
const CHANGE_INTERVAL_MS = 75;

/** Asks before it deactivates or reactivates users, and resolves to whether all of them were changed. */
export async function changeUserStatus(names: readonly string[], deactivated: boolean): Promise<boolean> {
  return await showDialog<boolean>((close) => <StatusDialog users={names} deactivated={deactivated} onClose={close} />) ?? false;
}

/** Returns the alternative that the dialog for deleting users recommends. */
export function deactivationInstead(names: readonly string[]): { advice: string, label: string, run: () => Promise<boolean> } {
  return { advice: t.deactivationAdvice, label: t.deactivateInstead, run: () => changeUserStatus(names, true) };
}

function StatusDialog({ users, deactivated, onClose }: { users: readonly string[], deactivated: boolean, onClose: (isDone: boolean) => void }): VNode {
  const names = useNames();
  const [note, setNote] = useState('');
  const [warnings, setWarnings] = useState<DocumentError[]>([]);
  const [state, setState] = useState<{ isBusy?: boolean, isFinished?: boolean, done: number, failures: (readonly [name: string, error: string])[] }>({ done: 0, failures: [] });

  // A refusal for one user must not leave the others active.
  async function change(): Promise<void> {
    let [done, failures, allWarnings] = [0, [] as typeof state.failures, warnings];
    for (const name of users) {
      setState({ isBusy: true, done, failures });
      const pause = new Promise((resolve) => setTimeout(resolve, CHANGE_INTERVAL_MS));
      try {
        const reply = await rpc(deactivated ? 'Users/DeactivateUser' : 'Users/ReactivateUser', { name, note });
        allWarnings = [...allWarnings, ...reply.warnings];
        done += 1;
      } catch (error) {
        failures = [...failures, [name, errorMessage(error)]];
      }
      await pause;
    }
    notifyDocumentsChanged();
    if (allWarnings.some(({ field }) => field === 'deactivated')) showToast(t.overridesProvider, true);
    // A warning without a field lists a leaver's API tokens and wallboard links, which takes longer to read than a notification lasts.
    const leftBehind = allWarnings.filter(({ field }) => !field);
    setWarnings(leftBehind);
    if (failures.length) return setState({ done, failures });
    if (leftBehind.length) return setState({ isFinished: true, done, failures });
    showToast(t.usersChanged(done));
    onClose(true);
  }

  const action = deactivated ? t.deactivate : t.reactivate;
  const subject = users.length === 1 ? names.agent(users[0] ?? '') : admin.selectedCount(users.length);
  const error = state.failures.slice(0, 5).map(([name, text]) => `${names.agent(name)}: ${text}`).join(' ');
  if (state.isFinished) {
    return (
      <Dialog title={`${action}: ${subject}`} onClose={() => onClose(true)}>
        <div class="stack">
          <p role="status">{t.usersChanged(state.done)}</p>
          <Problems problems={warnings} />
          <footer><Button variant="primary" onClick={() => onClose(true)}>{common.close}</Button></footer>
        </div>
      </Dialog>
    );
  }
  return (
    <FormDialog title={`${action}: ${subject}`} action={action} danger={deactivated} error={error} disabled={state.isBusy} onSubmit={change} onClose={() => state.isBusy || onClose(false)}>
      <p>{deactivated ? t.deactivateEffect : t.reactivateEffect}</p>
      <Problems problems={warnings} />
      <NoteInput value={note} onChange={setNote} />
      {users.length > 1 && <p class="muted" role="status">{state.done > 0 && t.usersChanged(state.done)}</p>}
    </FormDialog>
  );
}

/** The buttons for the users who are selected in the list. */
export function SelectedUsersActions({ names, onDone }: { names: readonly string[], onDone: (isDone: boolean) => void }): VNode {
  async function invite(): Promise<void> {
    const isConfirmed = await confirmAction({ title: t.invite, action: t.invite, text: t.inviteMany(names.length) });
    onDone(isConfirmed && await inviteUsers(names.map((name) => ({ name }))));
  }
  const items = [
    { label: t.deactivate, danger: true, onSelect: () => changeUserStatus(names, true).then(onDone) },
    { label: t.reactivate, onSelect: () => changeUserStatus(names, false).then(onDone) },
  ];
  return <><Button icon="mail" onClick={invite}>{t.invite}</Button><MenuButton icon="people" items={() => items}>{t.account}</MenuButton></>;
}

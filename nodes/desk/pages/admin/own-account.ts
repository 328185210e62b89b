// Protects users from changing their own role or deleting their own account by mistake.
import { useApp } from '../shell/app-context.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { t } from './messages.ts';

/** The fields that decide what a user may do. */
export const ROLE_KEYS = ['role', 'custom_role', 'role_units', 'unit'];

interface OwnAccount {
  /** Whether the documents include the logged-in user's own. */
  isIncluded: boolean;
  /** Call it after changing the documents. If they include the user's own, it refreshes the session, so that the navigation follows the role. */
  onChanged: () => void;
}

export function useOwnAccount(kind: string, names: readonly (string | undefined)[]): OwnAccount {
  const { session, refreshSession } = useApp();
  const isIncluded = kind === 'Agent' && names.includes(session.name);
  return { isIncluded, onChanged: () => { if (isIncluded) refreshSession().catch(() => undefined); } };
}

export function confirmOwnRoleChange(): Promise<boolean> {
  return confirmAction({ title: t.changeOwnRole, text: t.ownRoleWarning, action: t.changeOwnRole, danger: true });
}

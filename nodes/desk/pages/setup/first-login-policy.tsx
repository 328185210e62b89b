// The login policy with which Setup starts a tenant.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { AccessEntry } from '../api/types.ts';
import type { ConfigMapping } from '../config/values.ts';
import { showChangePasswordDialog } from '../passwords/password-dialogs.tsx';
import { useApp } from '../shell/app-context.ts';
import { t as shell } from '../shell/messages.ts';
import { Button } from '../ui/button.tsx';
import { t } from './messages.ts';

/** Returns the names of the users who have only a SIP password to log in with. */
export async function loadSipPasswordUsers(): Promise<string[]> {
  const usesSipPassword = (entry: AccessEntry): boolean => entry.login_methods.includes('sip-password');
  return (await rpc('Users/ListAccess')).entries.filter(usesSipPassword).map(({ name }) => name);
}

/** Returns a policy that locks nobody out. */
export function firstLoginPolicy(sipPasswordUsers: readonly string[]): ConfigMapping {
  return sipPasswordUsers.length ? { allow_sip_passwords: true } : {};
}

/** Asks a tenant's first admin for a login password, with which the policy needs no exception. */
export function SipPasswordNotice({ onChanged }: { onChanged: () => void }): VNode {
  const { session } = useApp();
  return <p class="info-box"><span>{t.ownSipPassword}</span><Button onClick={() => showChangePasswordDialog(session).then(onChanged)}>{shell.changePassword}</Button></p>;
}

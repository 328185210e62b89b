// The Users section: Agent documents, and the login passwords that are stored outside them.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, can, hasScope, rpc } from '../api/client.ts';
import type { DocumentEditor } from '../config/document-editor.tsx';
import { loadDocuments, useDocumentPage } from '../config/documents.ts';
import { InputFrame } from '../config/editor-parts.tsx';
import { canChange } from '../config/permissions.ts';
import { asText, isEqual, type ConfigDocument } from '../config/values.ts';
import { inviteUsers } from '../passwords/invitations.tsx';
import { passwordProblem, setLoginPassword } from '../passwords/login-passwords.ts';
import { showResetPasswordDialog } from '../passwords/password-dialogs.tsx';
import { useApp } from '../shell/app-context.ts';
import { replaceRoute, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction } from '../ui/dialog.tsx';
import { errorMessage, showError, showToast, withErrorToast } from '../ui/errors.tsx';
import { formatDateTime } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { MenuButton } from '../ui/menu.tsx';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { DocumentPages } from './document-pages.tsx';
import { t } from './messages.ts';
import { ROLE_KEYS, confirmOwnRoleChange, useOwnAccount } from './own-account.ts';
import { FieldsWithRole } from './role-form.tsx';
import { ProvisionedUserNotice } from './scim-documents.tsx';
import { changeUserStatus } from './user-actions.tsx';
import { t as users } from './user-messages.ts';

/** The error path of the login password. The document's own `password` is the SIP password. */
const LOGIN_PASSWORD = 'Password';
/** The roles whose passwords only an admin may set. */
const PROTECTED_ROLES = ['supervisor', 'auditor', 'admin'];

/** Returns the name of another user that differs only in case. */
async function findSimilarName(name: string): Promise<string | undefined> {
  const { documents } = await loadDocuments('Agent', name).catch((error: unknown) => {
    // A desk server of the previous release cannot search.
    if (error instanceof ApiError && error.code === 'InvalidArgument') return loadDocuments('Agent');
    throw error;
  });
  return documents.find((other) => other.name !== name && other.name.toLowerCase() === name.toLowerCase())?.name;
}

/** Returns the buttons and the notice about a stored user's account. The buttons act on what is stored, so they wait until the form is saved. */
function useAccount({ stored, isDirty, query }: DocumentEditor): { actions?: VNode, notice?: VNode } {
  const { session } = useApp();
  const status = useQuery(async () => stored && hasScope(session, 'users:read') ? rpc('Desk/GetPasswordStatus', { name: stored.name }) : undefined, [stored]);
  if (!stored) return {};

  const { name, title, deactivated } = stored;
  const mayManage = canChange(session, 'Agent', stored) && (session.role === 'admin' || !PROTECTED_ROLES.includes(asText(stored.role)));
  const changeStatus = (): Promise<void> => changeUserStatus([name], !deactivated).then((isDone) => { if (isDone) query.reload(); });
  if (deactivated) {
    return {
      actions: mayManage ? <Button icon="undo" disabled={isDirty} onClick={changeStatus}>{users.reactivate}</Button> : undefined,
      notice: <p class="warning-box">{users.isDeactivated}</p>,
    };
  }

  const invite = (linkOnly: boolean): Promise<void> => inviteUsers([{ name, title }], linkOnly).then(status.reload);
  async function reset(method: 'Users/UnlinkSso' | 'Users/ResetTotp', action: string, text: string, result: string): Promise<void> {
    if (!await confirmAction({ title: `${action}: ${title ?? name}`, text, action, danger: true })) return;
    if (await withErrorToast(() => rpc(method, { name }))) showToast(result);
    status.reload();
  }
  const items = [
    { label: users.invite, onSelect: () => invite(false) },
    { label: users.createLink, onSelect: () => invite(true) },
    Boolean(status.data?.has_sso_account) && can(session, 'Users/UnlinkSso') && {
      label: users.unlinkSso, onSelect: () => reset('Users/UnlinkSso', users.unlinkSso, users.unlinkSsoEffect, users.ssoUnlinked),
    },
    Boolean(status.data?.totp_enrolled_at_ms) && can(session, 'Users/ResetTotp') && {
      label: users.resetTotp, onSelect: () => reset('Users/ResetTotp', users.resetTotp, users.resetTotpEffect, users.totpReset),
    },
    name !== session.name && { label: users.deactivate, danger: true, onSelect: changeStatus },
  ];
  const { link_expires_at_ms: expiryMs = 0, login_password_set_at_ms: passwordSetMs = 0 } = status.data ?? {};
  const linkText = expiryMs > Date.now() ? users.linkValidUntil(formatDateTime(expiryMs)) : expiryMs > 0 && !passwordSetMs && users.linkExpired;
  const resetButton = can(session, 'Desk/SetPassword') && <Button icon="lock" onClick={() => showResetPasswordDialog(name)}>{t.resetPassword}</Button>;
  return {
    actions: mayManage
      ? <><MenuButton icon="people" disabled={isDirty} items={() => items}>{users.account}</MenuButton>{resetButton}</>
      : undefined,
    notice: linkText ? <p class="info-box">{linkText}</p> : undefined,
  };
}

function UserForm(props: DocumentFormProps): VNode {
  const { session } = useApp();
  const ownAccount = useOwnAccount(props.kind, [props.name]);
  const [password, setPassword] = useState('');
  // By default, a user who gets an e-mail address and no password is invited.
  const [wantsInvitation, setWantsInvitation] = useState<boolean>();
  const invites = ({ email }: ConfigDocument): boolean => !password && (wantsInvitation ?? Boolean(email));
  const problem = password && passwordProblem(password);
  const editor = usePageEditor(props, {
    hasOtherChanges: password !== '',
    validate: () => new Map(problem ? [[LOGIN_PASSWORD, problem]] : []),
    async validateOnServer({ name }) {
      const similar = !props.name && await findSimilarName(asText(name));
      return new Map(similar ? [['name', t.nameDiffersInCase(similar)]] : []);
    },
    confirmSave: async (changed, before) => !ownAccount.isIncluded || ROLE_KEYS.every((key) => isEqual(changed[key], before[key])) || confirmOwnRoleChange(),
    async onSaved(saved, reply) {
      const { name, title } = saved;
      if (props.name) return ownAccount.onChanged();
      try {
        if (password) await setLoginPassword(name, password);
        if (invites(saved)) void inviteUsers([{ name, title }]);
        if (!reply.warnings.length) replaceRoute(routeTo(props.basePath));
      } catch (error) {
        showError(`${t.passwordNotSet} ${errorMessage(error)}`);
        replaceRoute(routeTo([...props.basePath, name]));
      }
      setPassword('');
    },
  });
  const { draft } = editor;
  const account = useAccount(editor);
  const hasProfiles = Boolean(useDocumentPage('RoutingProfile', { search: '' }).data?.total);
  const saveOnEnter = (event: KeyboardEvent): void => { if (event.key === 'Enter') void editor.save(); };
  return (
    <DocumentFrame editor={editor} basePath={props.basePath} actions={account.actions}>
      {account.notice}
      <ProvisionedUserNotice stored={editor.stored} />
      <FieldsWithRole editor={editor} omit={hasProfiles || draft.routing_profile ? [] : ['routing_profile']}>
        <IdentityFields editor={editor}>
          {editor.isNew && can(session, 'Desk/SetPassword') && (
            <InputFrame label={t.password} help={t.passwordHelp} path={LOGIN_PASSWORD}>
              {(attributes) => <input {...attributes} type="password" autocomplete="new-password" value={password} onInput={(event) => setPassword(event.currentTarget.value)} onKeyDown={saveOnEnter} />}
            </InputFrame>
          )}
        </IdentityFields>
      </FieldsWithRole>
      {editor.isNew && !password && (
        <label class="checkbox"><input type="checkbox" checked={invites(draft)} onChange={() => setWantsInvitation(!invites(draft))} />{users.inviteOnSave}</label>
      )}
    </DocumentFrame>
  );
}

export default function UsersPage(): VNode {
  return <div class="page admin-users"><DocumentPages kind="Agent" basePath={['users']} Form={UserForm} /></div>;
}

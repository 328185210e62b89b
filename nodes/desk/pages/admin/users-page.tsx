// The Users section: Agent documents, and the login passwords that are stored outside them.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../api/client.ts';
import { loadDocuments } from '../config/documents.ts';
import { InputFrame } from '../config/editor-parts.tsx';
import { asText } from '../config/values.ts';
import { passwordProblem, setLoginPassword } from '../passwords/login-passwords.ts';
import { showResetPasswordDialog } from '../passwords/password-dialogs.tsx';
import { useApp } from '../shell/app-context.ts';
import { replaceRoute, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage, showError } from '../ui/errors.tsx';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { DocumentPages } from './document-pages.tsx';
import { KindFields } from './editor-layout.tsx';
import { t } from './messages.ts';
import { confirmOwnRoleChange, useOwnAccount } from './own-account.ts';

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

function UserForm(props: DocumentFormProps): VNode {
  const { session } = useApp();
  const ownAccount = useOwnAccount(props.kind, [props.name]);
  const [password, setPassword] = useState('');
  const problem = password && passwordProblem(password);
  const editor = usePageEditor(props, {
    hasOtherChanges: password !== '',
    validate: () => new Map(problem ? [[LOGIN_PASSWORD, problem]] : []),
    async validateOnServer({ name }) {
      const similar = !props.name && await findSimilarName(asText(name));
      return new Map(similar ? [['name', t.nameDiffersInCase(similar)]] : []);
    },
    confirmSave: async (changed, before) => !ownAccount.isIncluded || changed.role === before.role || confirmOwnRoleChange(),
    async onSaved({ name }, reply) {
      if (props.name) return ownAccount.onChanged();
      try {
        if (password) await setLoginPassword(name, password);
        if (!reply.warnings.length) replaceRoute(routeTo(props.basePath));
      } catch (error) {
        showError(`${t.passwordNotSet} ${errorMessage(error)}`);
        replaceRoute(routeTo([...props.basePath, name]));
      }
      setPassword('');
    },
  });
  const { draft, stored } = editor;
  const mayResetPassword = stored && (session.role === 'admin' || !PROTECTED_ROLES.includes(asText(stored.role)));
  const saveOnEnter = (event: KeyboardEvent): void => { if (event.key === 'Enter') void editor.save(); };
  return (
    <DocumentFrame editor={editor} basePath={props.basePath} actions={mayResetPassword && <Button icon="lock" onClick={() => showResetPasswordDialog(stored.name)}>{t.resetPassword}</Button>}>
      <KindFields editor={editor} omit={draft.role === 'supervisor' || draft.leads ? [] : ['leads']}>
        <IdentityFields editor={editor}>
          {editor.isNew && (
            <InputFrame label={t.password} help={t.passwordHelp} path={LOGIN_PASSWORD}>
              {(attributes) => <input {...attributes} type="password" autocomplete="new-password" value={password} onInput={(event) => setPassword(event.currentTarget.value)} onKeyDown={saveOnEnter} />}
            </InputFrame>
          )}
        </IdentityFields>
      </KindFields>
    </DocumentFrame>
  );
}

export default function UsersPage(): VNode {
  return <div class="page admin-users"><DocumentPages kind="Agent" basePath={['users']} Form={UserForm} /></div>;
}

// The page on which an admin sets the login policy, single sign-on (SSO) and the retention of the audit log.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { hasLoginPolicies } from '../api/cluster-version.ts';
import type { DocumentEditor } from '../config/document-editor.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asMapping, isEqual } from '../config/values.ts';
import { PasswordField } from '../passwords/password-dialogs.tsx';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { FormDialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { CentrePage } from './centre-pages.tsx';
import { t } from './login-messages.ts';
import { pageTitles } from './titles.ts';

export function LoginPage(): VNode {
  const { session } = useApp();
  const hasPolicy = hasLoginPolicies(session);
  return (
    <CentrePage title={pageTitles.login}>
      {(editor) => {
        const field = (key: string): VNode => <SchemaFields section="Centre" only={[key]} value={editor.draft} onChange={editor.setDraft} errors={editor.errors} />;
        return (
          <>
            {hasPolicy && <div class="card">{field('login_policy')}</div>}
            <div class="card">{field('sso')}{editor.stored?.sso && can(session, 'Users/TestSso') && <SsoActions editor={editor} />}</div>
            {/* All tenants share one audit log. */}
            {hasPolicy && !session.tenant && <div class="card">{field('audit_retention_days')}</div>}
          </>
        );
      }}
    </CentrePage>
  );
}

/** The buttons act on the stored settings, so they wait until changes to those are saved. */
function SsoActions({ editor: { draft, stored } }: { editor: DocumentEditor }): VNode {
  const { session } = useApp();
  const [state, setState] = useState<{ isBusy?: boolean, result?: string, error?: string }>({});
  const [isSaved, hasSecretName] = [isEqual(draft.sso, stored?.sso), Boolean(asMapping(stored?.sso).secret)];
  const isDisabled = !isSaved || state.isBusy;

  async function run(action: () => Promise<string>): Promise<void> {
    setState({ isBusy: true });
    try {
      setState({ result: await action() });
    } catch (error) {
      setState({ error: errorMessage(error) });
    }
  }
  async function storeSecret(): Promise<void> {
    const secret = await showDialog<string>((close) => <SecretDialog onClose={close} />);
    if (secret) await run(() => rpc('Users/SetSsoSecret', { secret }).then(() => t.secretStored));
  }
  async function unlinkAll(): Promise<void> {
    if (!await confirmAction({ title: t.unlinkAll, text: t.unlinkAllEffect, action: t.unlinkAll, danger: true })) return;
    await run(() => rpc('Users/UnlinkSso', { all: true }).then(() => t.unlinkedAll));
  }
  const test = (): Promise<void> => run(async () => t.testPassed((await rpc('Users/TestSso')).authorization_endpoint));

  return (
    <div class="stack">
      <div class="buttons">
        <Button icon="lock" disabled={isDisabled || !hasSecretName} onClick={storeSecret}>{t.storeSecret}</Button>
        <Button disabled={isDisabled} onClick={test}>{t.test}</Button>
        {hasLoginPolicies(session) && <Button variant="danger" disabled={isDisabled} onClick={unlinkAll}>{t.unlinkAll}</Button>}
      </div>
      {(!isSaved || !hasSecretName) && <p class="muted">{isSaved ? t.needsSecretName : t.saveFirst}</p>}
      {state.result && <p class="info-box" role="status">{state.result}</p>}
      {state.error && <p class="error-box" role="alert">{state.error}</p>}
    </div>
  );
}

function SecretDialog({ onClose }: { onClose: (secret?: string) => void }): VNode {
  const [secret, setSecret] = useState('');
  return (
    <FormDialog title={t.storeSecret} action={t.store} onClose={() => onClose()} onSubmit={() => onClose(secret)}>
      <PasswordField label={t.clientSecret} help={t.clientSecretHelp} error={undefined} isVisible={false} value={secret} onChange={setSecret} />
    </FormDialog>
  );
}

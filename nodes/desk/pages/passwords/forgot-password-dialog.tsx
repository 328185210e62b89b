// The dialog on the login page that requests a password reset link.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import { loginTenant } from '../shell/sso.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, FormDialog, showDialog } from '../ui/dialog.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './link-messages.ts';
import { t as passwords } from './messages.ts';

/** A server of the previous release does not know the method. */
const ERRORS: Record<string, string> = {
  FailedPrecondition: t.resetUnavailable, Unimplemented: t.resetUnavailable, NotFound: t.resetUnavailable, ResourceExhausted: passwords.tooManyAttempts,
};

export function showForgotPasswordDialog(account: string): void {
  void showDialog((close) => <ForgotPasswordDialog initialAccount={account} onClose={() => close()} />);
}

function ForgotPasswordDialog({ initialAccount, onClose }: { initialAccount: string, onClose: () => void }): VNode {
  const [account, setAccount] = useState(initialAccount);
  const [state, setState] = useState<{ isBusy?: boolean, isRequested?: boolean, error?: string }>({});

  async function request(): Promise<void> {
    setState({ isBusy: true });
    try {
      await rpc('Users/RequestPasswordReset', { account, tenant: loginTenant() || undefined });
      setState({ isRequested: true });
    } catch (error) {
      setState({ error: (error instanceof ApiError && ERRORS[error.code]) || errorMessage(error) });
    }
  }

  if (state.isRequested) {
    return <Dialog title={t.resetTitle} onClose={onClose}><p role="status">{t.resetRequested}</p><footer><Button onClick={onClose}>{common.close}</Button></footer></Dialog>;
  }
  return (
    <FormDialog title={t.resetTitle} action={t.sendLink} error={state.error} disabled={state.isBusy} onClose={onClose} onSubmit={request}>
      <Field label={t.account}>
        {(attributes) => (
          <input {...attributes} autocomplete="username" autocapitalize="none" spellcheck={false} required maxLength={320} value={account} onInput={(event) => setAccount(event.currentTarget.value)} />
        )}
      </Field>
    </FormDialog>
  );
}

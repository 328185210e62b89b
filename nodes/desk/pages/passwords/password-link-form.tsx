// The form that an invitation or a password reset link opens.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { t as shell } from '../shell/messages.ts';
import { TotpForm, type PendingLogin } from '../shell/totp-form.tsx';
import { Button } from '../ui/button.tsx';
import { QueryResult, errorMessage, showToast } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { t } from './link-messages.ts';
import { PASSWORD_LENGTH_MIN, passwordProblem } from './login-passwords.ts';
import { t as passwords } from './messages.ts';
import { PasswordField } from './password-dialogs.tsx';

/** `onDone` gets no session if the user must log in by hand. */
export function PasswordLinkForm({ token, onDone }: { token: string, onDone: (session?: Session) => void }): VNode {
  const query = useQuery(() => rpc('Users/GetPasswordLink', { token }), [token]);
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const [isVisible, setVisible] = useState(false);
  const [pending, setPending] = useState<PendingLogin>();
  const [state, setState] = useState<{ isBusy?: boolean, password?: string, repeated?: string, failure?: ApiError }>({});

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    const problems = { password: passwordProblem(password), repeated: password === repeated ? undefined : passwords.mismatch };
    if (problems.password ?? problems.repeated) return setState(problems);

    setState({ isBusy: true });
    try {
      const { login } = await rpc('Users/UsePasswordLink', { token, password });
      const request = { name: login, password };
      const session = await rpc('Desk/LogIn', request).catch(() => undefined);
      if (session?.challenge) return setPending({ request, challenge: session.challenge });
      if (!session) showToast(t.passwordSaved);
      onDone(session);
    } catch (failure) {
      if (!(failure instanceof ApiError)) throw failure;
      setState({ failure });
    }
  }

  if (pending) return <TotpForm {...pending} onLogin={onDone} onCancel={() => { showToast(t.passwordSaved); onDone(); }} />;
  if ((state.failure ?? query.error)?.code === 'FailedPrecondition') {
    return <><p class="error-box" role="alert">{t.invalidLink}</p><Button variant="primary" onClick={() => onDone()}>{t.toLogin}</Button></>;
  }
  return (
    <QueryResult query={query}>
      {({ login }) => (
        <form class="stack" onSubmit={submit}>
          <h2>{t.choosePassword}</h2>
          <Field label={shell.username}>{(attributes) => <input {...attributes} readOnly autocomplete="username" value={login} />}</Field>
          <PasswordField label={passwords.newPassword} help={passwords.lengthHelp(PASSWORD_LENGTH_MIN)} value={password} onChange={setPassword} error={state.password} isVisible={isVisible} />
          <PasswordField label={passwords.repeatPassword} value={repeated} onChange={setRepeated} error={state.repeated} isVisible={isVisible} />
          <label class="checkbox"><input type="checkbox" checked={isVisible} onChange={() => setVisible(!isVisible)} />{passwords.showPasswords}</label>
          {state.failure && <p class="error-box" role="alert">{errorMessage(state.failure)}</p>}
          <Button type="submit" variant="primary" disabled={state.isBusy}>{t.saveAndLogIn}</Button>
        </form>
      )}
    </QueryResult>
  );
}

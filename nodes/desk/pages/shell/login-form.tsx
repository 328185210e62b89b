// Password and SSO login.
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { useQuery } from '../ui/hooks.ts';
import { t } from './messages.ts';
import { loginTenant, ssoErrorMessage, startSsoLogin } from './sso.ts';
import { TotpForm, type PendingLogin } from './totp-form.tsx';

/** SSO users cannot log in without their button, so a failed request for the providers is repeated. */
const PROVIDERS_RETRY_MS = 5000;
const LOGIN_ERRORS: Record<string, string> = { Unauthenticated: t.wrongPassword, ResourceExhausted: t.tooManyLogins };

interface LoginFormProps {
  /** It appears above the form, for example to say that the session has expired. */
  message: string;
  /** The only username that the form accepts, if it is set. */
  fixedName?: string | undefined;
  onLogin: (session: Session) => void;
  /** Replaces the redirect of this page to the SSO provider. */
  onSso?: () => Promise<void>;
}

export function LoginForm({ message, fixedName, onLogin, onSso = startSsoLogin }: LoginFormProps): VNode {
  const [error, setError] = useState(message);
  const [isBusy, setBusy] = useState(false);
  const [pending, setPending] = useState<PendingLogin>();
  const [isEmergency, setEmergency] = useState(false);
  const [name, password] = [useRef<HTMLInputElement>(null), useRef<HTMLInputElement>(null)];
  const { data: logIns, error: providersError, reload: reloadProviders } = useQuery(() => rpc('Desk/ListLogIns', { tenant: loginTenant() }), []);
  useEffect(() => {
    const timer = providersError && setTimeout(reloadProviders, PROVIDERS_RETRY_MS);
    return () => clearTimeout(timer);
  }, [providersError, reloadProviders]);
  const showsPassword = !pending && (isEmergency || !logIns?.requires_sso);
  useLayoutEffect(() => (fixedName ? password : name).current?.focus(), [fixedName, name, password, showsPassword]);

  async function logIn(event: Event): Promise<void> {
    event.preventDefault();
    setBusy(true);
    try {
      const request = { name: name.current?.value.trim(), password: password.current?.value, tenant: loginTenant() || undefined };
      const session = await rpc('Desk/LogIn', request);
      if (session.challenge) setPending({ request, challenge: session.challenge });
      else onLogin(session);
    } catch (failure) {
      setError((failure instanceof ApiError && LOGIN_ERRORS[failure.code]) || errorMessage(failure));
      password.current?.select();
    } finally {
      setBusy(false);
    }
  }

  function resetPassword(): void {
    import('../passwords/forgot-password-dialog.tsx').then((dialog) => dialog.showForgotPasswordDialog(name.current?.value.trim() ?? ''), () => setError(t.sectionFailed));
  }

  if (pending) return <TotpForm {...pending} onLogin={onLogin} onCancel={() => { setPending(undefined); setError(''); }} />;
  return (
    <form class="stack" onSubmit={logIn}>
      {error && <p class="error-box" role="alert">{error}</p>}
      {showsPassword && (
        <>
          <Field label={t.username}>
            {(attributes) => <input {...attributes} ref={name} name="name" defaultValue={fixedName} readOnly={Boolean(fixedName)} autocomplete="username" autocapitalize="none" spellcheck={false} required />}
          </Field>
          <Field label={t.password}>
            {(attributes) => <input {...attributes} ref={password} name="password" type="password" autocomplete="current-password" required />}
          </Field>
          <Button type="submit" variant="primary" disabled={isBusy}>{t.logIn}</Button>
        </>
      )}
      {logIns?.providers.map(({ title }) => (
        <Button key={title} variant={showsPassword ? undefined : 'primary'} onClick={() => onSso().catch((failure: ApiError) => setError(ssoErrorMessage(failure)))}>{t.logInWith} {title}</Button>
      ))}
      {showsPassword
        ? <Button variant="plain" onClick={resetPassword}>{t.forgotPassword}</Button>
        : <Button variant="plain" onClick={() => setEmergency(true)}>{t.emergencyLogin}</Button>}
    </form>
  );
}

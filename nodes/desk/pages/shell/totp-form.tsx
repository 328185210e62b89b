// The second step of a password login: the code from an authenticator app (TOTP), which the user may first have to set up.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, rpc, type Request } from '../api/client.ts';
import type { LogInRequest, Session, TotpChallenge } from '../api/types.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { lazy } from '../ui/lazy.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';

const QrCode = lazy(() => import('./qr-code.tsx'));

const CODE_ERRORS: Record<string, string> = { Unauthenticated: t.wrongCode, ResourceExhausted: t.tooManyCodes };

/** A login whose password was right. The server keeps nothing between the steps, so the request is sent again with the code. */
export interface PendingLogin {
  request: Request<LogInRequest>;
  challenge: TotpChallenge;
}

interface TotpFormProps extends PendingLogin {
  onLogin: (session: Session) => void;
  onCancel: () => void;
}

export function TotpForm({ request, challenge: { new_seed: seed, new_seed_uri: uri }, onLogin, onCancel }: TotpFormProps): VNode {
  const [error, setError] = useState('');
  const [isBusy, setBusy] = useState(false);
  const code = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => code.current?.focus(), []);

  async function logIn(event: Event): Promise<void> {
    event.preventDefault();
    setBusy(true);
    try {
      onLogin(await rpc('Desk/LogIn', { ...request, totp_code: code.current?.value, new_totp_seed: seed }));
    } catch (failure) {
      setError((failure instanceof ApiError && CODE_ERRORS[failure.code]) || errorMessage(failure));
      code.current?.select();
    } finally {
      setBusy(false);
    }
  }

  return (
    <form class="stack" onSubmit={logIn}>
      {seed && (
        <>
          <h2>{t.setUpApp}</h2>
          <p>{t.scanQrCode}</p>
          <QrCode text={uri} label={t.qrCode} />
          <p>{t.setupKey} <code class="totp-seed">{seed.replace(/.{4}(?!$)/g, '$& ')}</code></p>
        </>
      )}
      {error && <p class="error-box" role="alert">{error}</p>}
      <Field label={t.code} help={t.codeHelp}>
        {(attributes) => <input {...attributes} ref={code} name="code" inputMode="numeric" autocomplete="one-time-code" required />}
      </Field>
      <Button type="submit" variant="primary" disabled={isBusy}>{t.logIn}</Button>
      <Button variant="plain" onClick={onCancel}>{common.cancel}</Button>
    </form>
  );
}

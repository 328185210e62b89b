// The dialogs in which users change their own login password, and admins reset that of another user.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, rpc } from '../api/client.ts';
import type { PasswordStatus, Session } from '../api/types.ts';
import { loginName } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, FormDialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { formatDateTime } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { generatePassword, PASSWORD_LENGTH_MIN, passwordProblem, setLoginPassword } from './login-passwords.ts';
import { t } from './messages.ts';

/** The error at each field, and that of the whole form. */
type Errors = Partial<Record<'current' | 'password' | 'repeated' | 'form', string>>;

export function showChangePasswordDialog(session: Session): Promise<unknown> {
  return showDialog((close) => <ChangePasswordDialog session={session} onClose={() => close()} />);
}

export function showResetPasswordDialog(userName: string): void {
  void showDialog((close) => <ResetPasswordDialog userName={userName} onClose={() => close()} />);
}

function ChangePasswordDialog({ session, onClose }: { session: Session, onClose: () => void }): VNode {
  const [current, setCurrent] = useState('');
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const [isVisible, setVisible] = useState(false);
  const { errors, setErrors, isBusy, save } = useSave(onClose, { PermissionDenied: { current: t.wrongPassword }, ResourceExhausted: { form: t.tooManyAttempts } });
  const status = useQuery(() => rpc('Desk/GetPasswordStatus'), []).data;

  function submit(): void {
    const problems = { password: passwordProblem(password), repeated: password === repeated ? undefined : t.mismatch };
    if (problems.password ?? problems.repeated) setErrors(problems);
    else void save(() => rpc('Desk/ChangePassword', { current_password: current, new_password: password }), t.changed);
  }

  if (status && !status.login_password_set_at_ms && !status.has_sip_password) {
    return <Dialog title={t.changePassword} onClose={onClose}><p>{t.ssoOnly}</p><footer><Button onClick={onClose}>{common.close}</Button></footer></Dialog>;
  }
  return (
    <FormDialog title={t.changePassword} action={t.changePassword} error={errors.form} disabled={isBusy} onClose={onClose} onSubmit={submit}>
      {/* Password managers read this field to find the entry that they should update. */}
      <input hidden readOnly autocomplete="username" value={session.login_name || loginName(session)} />
      <PasswordField label={t.currentPassword} autocomplete="current-password" value={current} onChange={setCurrent} error={errors.current} isVisible={isVisible} />
      <PasswordField label={t.newPassword} help={t.lengthHelp(PASSWORD_LENGTH_MIN)} value={password} onChange={setPassword} error={errors.password} isVisible={isVisible} />
      <PasswordField label={t.repeatPassword} value={repeated} onChange={setRepeated} error={errors.repeated} isVisible={isVisible} />
      <label class="checkbox"><input type="checkbox" checked={isVisible} onChange={() => setVisible(!isVisible)} />{t.showPasswords}</label>
      <p class="muted">{t.changeEffect}</p>
    </FormDialog>
  );
}

function ResetPasswordDialog({ userName, onClose }: { userName: string, onClose: () => void }): VNode {
  const names = useNames();
  const [password, setPassword] = useState('');
  const [isVisible, setVisible] = useState(false);
  const { errors, setErrors, isBusy, save } = useSave(onClose, { PermissionDenied: { form: t.adminOnly } });
  const status = useQuery(() => rpc('Desk/GetPasswordStatus', { name: userName }), [userName]).data;

  function submit(): void {
    const problem = passwordProblem(password);
    if (problem) setErrors({ password: problem });
    else void save(() => setLoginPassword(userName, password), t.wasReset);
  }

  async function remove(): Promise<void> {
    const isConfirmed = await confirmAction({ title: t.remove, text: status?.has_sip_password ? t.removeToSip : t.removeToSso, action: t.remove, danger: true });
    if (isConfirmed) await save(() => rpc('Desk/SetPassword', { name: userName, clear: true }), t.removed);
  }

  return (
    <FormDialog title={t.resetTitle(names.agent(userName))} action={t.resetPassword} error={errors.form} disabled={isBusy} onClose={onClose} onSubmit={submit}>
      <p role="status">{status ? describeStatus(status) : '\u00a0'}</p>
      <PasswordField label={t.newPassword} help={t.lengthHelp(PASSWORD_LENGTH_MIN)} value={password} onChange={setPassword} error={errors.password} isVisible={isVisible} />
      <div class="passwords-options">
        <label class="checkbox"><input type="checkbox" checked={isVisible} onChange={() => setVisible(!isVisible)} />{t.showPasswords}</label>
        <Button onClick={() => { setPassword(generatePassword()); setVisible(true); setErrors({}); }}>{t.generate}</Button>
      </div>
      <p class="muted">{t.resetEffect}</p>
      {Boolean(status?.login_password_set_at_ms) && <p><Button variant="danger" disabled={isBusy} onClick={remove}>{t.remove}</Button></p>}
    </FormDialog>
  );
}

function describeStatus({ login_password_set_at_ms: setAtMs, has_sip_password: hasSipPassword }: PasswordStatus): string {
  if (setAtMs) return t.lastSet(formatDateTime(setAtMs));
  return hasSipPassword ? t.usesSipPassword : t.hasNoPassword;
}

interface SaveState {
  errors: Errors;
  setErrors: (errors: Errors) => void;
  isBusy: boolean;
  save: (request: () => Promise<unknown>, successText: string) => Promise<void>;
}

/** Sends a request and closes the dialog, or shows the errors that `errorsByCode` gives for the failure. */
function useSave(onClose: () => void, errorsByCode: Record<string, Errors>): SaveState {
  const [errors, setErrors] = useState<Errors>({});
  const [isBusy, setBusy] = useState(false);
  async function save(request: () => Promise<unknown>, successText: string): Promise<void> {
    setErrors({});
    setBusy(true);
    try {
      await request();
      onClose();
      showToast(successText);
    } catch (error) {
      setErrors((error instanceof ApiError && errorsByCode[error.code]) || { form: errorMessage(error) });
      setBusy(false);
    }
  }
  return { errors, setErrors, isBusy, save };
}

interface PasswordFieldProps {
  label: string;
  help?: string;
  error: string | undefined;
  autocomplete?: 'current-password' | 'new-password';
  isVisible: boolean;
  value: string;
  onChange: (value: string) => void;
}

export function PasswordField({ label, help, error, autocomplete = 'new-password', isVisible, value, onChange }: PasswordFieldProps): VNode {
  return (
    <Field label={label} help={error ? undefined : help} error={error}>
      {(attributes) => (
        <input {...attributes} type={(isVisible ? 'text' : 'password') as 'text'} autocomplete={autocomplete} autocapitalize="none" spellcheck={false} required
          value={value} onInput={(event) => onChange(event.currentTarget.value)} />
      )}
    </Field>
  );
}

// Generates a webhook's signing key, and sets its Authorization header.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { hasIntegrationSettings } from '../api/cluster-version.ts';
import type { WebhookStatus } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, FormDialog, confirmAction } from '../ui/dialog.tsx';
import { errorMessage, withErrorToast } from '../ui/errors.tsx';
import { Field, TextField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { ShownOnce } from './shown-once.tsx';

interface SecretDialogProps {
  webhook: WebhookStatus;
  onClose: () => void;
}

/** Returns the state of a dialog's form, and a function that submits it once at a time. */
function useSubmit(): [{ isSaving?: boolean, error?: string }, (save: () => Promise<void>) => void] {
  const [state, setState] = useState<{ isSaving?: boolean, error?: string }>({});
  return [state, (save) => {
    if (state.isSaving) return;
    setState({ isSaving: true });
    save().then(() => setState({}), (error: unknown) => setState({ error: errorMessage(error) }));
  }];
}

function SigningKeyDialog({ webhook: { name, has_signing_key: hasKey }, onClose }: SecretDialogProps): VNode {
  const [[ownKey, setOwnKey], [keepsCurrent, setKeepsCurrent]] = [useState(''), useState(hasKey)];
  const [[key, setKey], [state, submit]] = [useState(''), useSubmit()];
  if (key) return <Dialog title={t.signingKey} onClose={onClose}><ShownOnce label={t.newKey} help={t.keyShownOnce} value={key} onClose={onClose} /></Dialog>;

  const save = async (): Promise<void> => setKey((await rpc('Webhooks/SetWebhookSigningKey', { name, key: ownKey.trim(), keep_current: keepsCurrent })).key);
  return (
    <FormDialog title={t.signingKey} action={ownKey ? common.save : t.generateKey} {...state} onClose={onClose} onSubmit={() => submit(save)}>
      <TextField label={t.ownKey} help={t.ownKeyHelp} value={ownKey} onChange={setOwnKey} />
      {hasKey && (
        <label class="checkbox">
          <input type="checkbox" checked={keepsCurrent} onChange={(event) => setKeepsCurrent(event.currentTarget.checked)} />{t.keepCurrentKey}
        </label>
      )}
    </FormDialog>
  );
}

function AuthorizationDialog({ webhook: { name, url }, onClose }: SecretDialogProps): VNode {
  const [state, submit] = useSubmit();
  const save = (form: HTMLFormElement) => (): Promise<void> => rpc('Webhooks/SetWebhookAuthorization', { name, value: String(new FormData(form).get('value')) }).then(onClose);
  return (
    <FormDialog title={t.authorization} action={common.save} {...state} onClose={onClose} onSubmit={(form) => submit(save(form))}>
      <Field label={t.headerValue} help={t.headerHelp(new URL(url).origin)}>
        {(attributes) => <input {...attributes} name="value" type="password" autocomplete="new-password" required />}
      </Field>
    </FormDialog>
  );
}

export function WebhookSecrets({ webhook, onChange }: { webhook: WebhookStatus, onChange: () => void }): VNode {
  const { name, has_signing_key: hasKey, authorization_origin: origin } = webhook;
  const isAvailable = hasIntegrationSettings(useApp().session);
  const [dialog, setDialog] = useState<'key' | 'header'>();
  const close = (): void => { setDialog(undefined); onChange(); };
  async function removeHeader(): Promise<void> {
    if (!await confirmAction({ title: t.removeHeader, text: t.removeHeaderWarning, action: t.removeHeader, danger: true })) return;
    await withErrorToast(() => rpc('Webhooks/DeleteWebhookAuthorization', { name }));
    onChange();
  }
  return (
    <section class="card" aria-label={t.authentication}>
      <h2>{t.authentication}</h2>
      <dl class="details">
        <dt>{t.signingKey}</dt>
        <dd>{hasKey ? t.keyIsSet : t.keyIsMissing}</dd>
        <dt>{t.authorization}</dt>
        <dd>{origin ? t.headerSentTo(origin) : t.noHeader}</dd>
      </dl>
      {!isAvailable ? <p class="muted">{t.afterUpgrade}</p> : (
        <div class="buttons">
          <Button variant={hasKey ? undefined : 'primary'} onClick={() => setDialog('key')}>{hasKey ? t.replaceKey : t.createKey}</Button>
          <Button onClick={() => setDialog('header')}>{t.setHeader}</Button>
          {origin && <Button onClick={removeHeader}>{t.removeHeader}</Button>}
        </div>
      )}
      {dialog === 'key' && <SigningKeyDialog webhook={webhook} onClose={close} />}
      {dialog === 'header' && <AuthorizationDialog webhook={webhook} onClose={close} />}
    </section>
  );
}

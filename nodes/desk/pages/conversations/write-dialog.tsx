// Writes to a customer first, by e-mail, SMS or an API inbox.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { callsOf, otherParty } from '../agent/call-details.ts';
import { rpc } from '../api/client.ts';
import type { OutboundInbox } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { Field, SelectField, TextField } from '../ui/field.tsx';
import { t } from './messages.ts';
import { UPLOAD_TIMEOUT_MS, encodeFile, newMessageId } from './outbox.ts';
import { parseAddresses } from './recipients.ts';
import { smsLength } from './sms-segments.ts';
import { useOutboundInboxes, useWorkspace } from './workspace.ts';

/** It is empty for a user who has no inbox to write from. */
export function WriteButton(): VNode | null {
  const [inboxes, [isOpen, setOpen]] = [useOutboundInboxes(), useState(false)];
  if (!inboxes.length) return null;
  return (
    <>
      <Button icon="edit" onClick={() => setOpen(true)}>{t.write}</Button>
      {isOpen && <WriteDialog inboxes={inboxes} onClose={() => setOpen(false)} />}
    </>
  );
}

function WriteDialog({ inboxes, onClose }: { inboxes: OutboundInbox[], onClose: () => void }): VNode {
  const [{ session, live }, workspace] = [useApp(), useWorkspace()];
  const [call] = callsOf(session.name, live);
  const [values, setValues] = useState({ inbox: inboxes[0]?.name ?? '', to: '', cc: '', subject: '', text: '' });
  const [number, setNumber] = useState(call ? otherParty(call, session.name, live, session.destinations).number : '');
  // After a lost response, sending again must not start a second conversation.
  const [[id], [files, setFiles], [error, setError], [isSaving, setSaving]] = [useState(newMessageId), useState<File[]>([]), useState(''), useState(false)];
  const type = inboxes.find(({ name }) => name === values.inbox)?.type;
  const [isEmail, isSms] = [type === 'INBOX_TYPE_EMAIL', type === 'INBOX_TYPE_SMS'];
  const field = (name: keyof typeof values): { value: string, onChange: (value: string) => void } => ({ value: values[name], onChange: (value) => setValues({ ...values, [name]: value }) });

  async function send(): Promise<void> {
    if (isSaving) return;
    setSaving(true);
    try {
      const [first = '', ...others] = parseAddresses(values.to);
      const recipients = isEmail ? { to: first, cc: [...others, ...parseAddresses(values.cc)], subject: values.subject } : { to: isSms ? number : values.to };
      const attachments = await Promise.all((isSms ? [] : files).map(encodeFile));
      const receipt = await rpc('Conversations/StartConversation', { id, inbox: values.inbox, text: values.text, attachments, ...recipients }, AbortSignal.timeout(UPLOAD_TIMEOUT_MS));
      workspace.select(String(receipt.conversation_id));
      showToast(t.sent);
      onClose();
    } catch (failure) {
      setError(errorMessage(failure));
      setSaving(false);
    }
  }

  const { segments, remaining } = smsLength(isSms ? values.text : '');
  return (
    <FormDialog wide title={t.write} action={t.send} error={error} isSaving={isSaving} onClose={onClose} onSubmit={send}>
      <SelectField label={t.from} options={inboxes.map(({ name, title, addresses }) => [name, [title || name, addresses[0]].filter(Boolean).join(' · ')])} {...field('inbox')} />
      {isSms ? <TextField label={t.phone} value={number} onChange={setNumber} required /> : <TextField label={isEmail ? t.to : t.customerId} required {...field('to')} />}
      {isEmail && <TextField label={t.cc} help={t.addressesHelp} {...field('cc')} />}
      {isEmail && <TextField label={t.subject} required {...field('subject')} />}
      <Field label={t.message} help={isSms ? t.segments(segments, remaining) : undefined}>
        {(attributes) => <textarea {...attributes} rows={isEmail ? 8 : 3} dir="auto" value={values.text} onInput={(event) => field('text').onChange(event.currentTarget.value)} />}
      </Field>
      {!isSms && <Field label={t.attach}>{(attributes) => <input {...attributes} type="file" multiple onChange={(event) => setFiles([...event.currentTarget.files ?? []])} />}</Field>}
    </FormDialog>
  );
}

// Shows a new token or key, which the server will not show again.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { Field } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';

/** The content of a dialog, with buttons to copy the value and to close the dialog. */
export function ShownOnce({ label = t.token, help = t.tokenShownOnce, value, onClose }: { label?: string, help?: string, value: string, onClose: () => void }): VNode {
  const [isCopied, setCopied] = useState(false);
  return (
    <div class="stack">
      <Field label={label} help={help}>
        {(attributes) => <textarea {...attributes} class="config-yaml" readOnly rows={3} value={value} onFocus={(event) => event.currentTarget.select()} />}
      </Field>
      <footer>
        {isSecureContext && <Button icon="copy" onClick={() => navigator.clipboard.writeText(value).then(() => setCopied(true), () => setCopied(false))}>{isCopied ? t.copied : t.copy}</Button>}
        <Button variant="primary" onClick={onClose}>{common.close}</Button>
      </footer>
    </div>
  );
}

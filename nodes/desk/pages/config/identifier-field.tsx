// The input of an identifier. It is derived from the display name unless the user types one, so it is usually collapsed.
import type { ComponentChildren, VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ErrorsContext, InputFrame } from './editor-parts.tsx';
import { t } from './messages.ts';

interface IdentifierInputProps {
  label: string;
  help: string;
  path: string;
  value: string;
  /** The identifier that applies while `value` is empty. */
  derived?: string;
  readOnly?: boolean;
  onChange: (name: string) => void;
}

export function IdentifierInput({ label, help, path, derived, onChange, ...input }: IdentifierInputProps): VNode {
  return (
    <InputFrame label={label} help={help} path={path}>
      {(attributes) => (
        <input {...attributes} {...input} placeholder={derived} autocomplete="off" autocapitalize="none" spellcheck={false} onInput={(event) => onChange(event.currentTarget.value)} />
      )}
    </InputFrame>
  );
}

/** Collapses the input of the value at `path`, unless that has an error. */
export function AdvancedOption({ path, children }: { path: string, children: ComponentChildren }): VNode {
  const [isOpen, setOpen] = useState(false);
  const hasError = useContext(ErrorsContext).has(path);
  return (
    <details class="config-advanced" open={isOpen || hasError} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{t.advanced}</summary>
      {(isOpen || hasError) && children}
    </details>
  );
}

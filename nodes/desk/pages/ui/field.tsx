import type { ComponentChildren, VNode } from 'preact';
import { useUniqueId } from './hooks.ts';

/** The attributes that connect an input with its label, help text and error. */
export interface ControlAttributes {
  id: string;
  'aria-describedby': string | undefined;
  'aria-invalid': true | undefined;
}

interface FieldProps {
  label: string;
  help?: string;
  error?: string;
  children: (attributes: ControlAttributes) => ComponentChildren;
}

/** A labelled form control: `<Field label={t.name}>{(attributes) => <input {...attributes} />}</Field>`. */
export function Field({ label, help, error, children }: FieldProps): VNode {
  const id = useUniqueId();
  const describedBy = [error && `${id}-error`, help && `${id}-help`].filter(Boolean).join(' ') || undefined;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children({ id, 'aria-describedby': describedBy, 'aria-invalid': error ? true : undefined })}
      {error && <p id={`${id}-error`} class="field-error" role="alert">{error}</p>}
      {help && <p id={`${id}-help`} class="field-help">{help}</p>}
    </div>
  );
}

/** The `option` elements of a `select`, from pairs of value and label. */
export function Options({ options }: { options: readonly (readonly [value: string, label: string])[] }): VNode {
  return <>{options.map(([value, label]) => <option key={value} value={value}>{label}</option>)}</>;
}

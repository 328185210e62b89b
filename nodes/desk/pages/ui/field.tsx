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

interface ValueProps extends Omit<FieldProps, 'children'> {
  value: string;
  onChange: (value: string) => void;
}

interface TextFieldProps extends ValueProps {
  type?: 'text' | 'search' | 'tel' | 'date' | 'datetime-local';
  required?: boolean;
  maxLength?: number;
  pattern?: string;
  placeholder?: string;
  autocomplete?: 'off';
  min?: string;
  max?: string;
}

/** A labelled `input`, which reports each key press. */
export function TextField({ label, help, error, type, onChange, ...rest }: TextFieldProps): VNode {
  return (
    <Field label={label} help={help} error={error}>
      {(attributes) => <input {...attributes} type={type as 'text'} {...rest} onInput={(event) => onChange(event.currentTarget.value)} />}
    </Field>
  );
}

export interface SelectFieldProps extends ValueProps, OptionsProps {
  disabled?: boolean;
}

/** A labelled `select`. */
export function SelectField({ label, help, error, options, onChange, ...rest }: SelectFieldProps): VNode {
  return (
    <Field label={label} help={help} error={error}>
      {(attributes) => <select {...attributes} {...rest} onChange={(event) => onChange(event.currentTarget.value)}><Options options={options} /></select>}
    </Field>
  );
}

interface OptionsProps {
  options: readonly (readonly [value: string, label: string])[];
}

/** The `option` elements of a `select`, from pairs of value and label. */
export function Options({ options }: OptionsProps): VNode {
  return <>{options.map(([value, label]) => <option key={value} value={value}>{label}</option>)}</>;
}

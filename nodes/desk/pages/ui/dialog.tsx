import { render, type ComponentChildren, type VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Button } from './button.tsx';
import { Field, Options } from './field.tsx';
import { timeZone } from './format.ts';
import { useUniqueId } from './hooks.ts';
import { common } from './messages.ts';

interface DialogProps {
  title: string;
  /** Called when the user presses Escape. The dialog stays open until it is no longer rendered. */
  onClose: () => void;
  wide?: boolean;
  children: ComponentChildren;
}

/** A modal dialog, which is open while it is rendered. */
export function Dialog({ title, onClose, wide, children }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useUniqueId();
  useLayoutEffect(() => {
    const node = dialog.current;
    node?.showModal();
    // Closing returns the focus to where it was.
    return () => node?.close();
  }, []);
  const onCancel = (event: Event): void => {
    // Cancelling a file chooser inside the dialog emits the same event.
    if (event.target !== dialog.current) return;
    event.preventDefault();
    onClose();
  };
  // Browsers close a dialog on the second Escape even if `cancel` was prevented.
  const reopen = (): void => { if (dialog.current?.isConnected && !dialog.current.open) dialog.current.showModal(); };
  return (
    <dialog ref={dialog} class={wide ? 'wide' : undefined} aria-labelledby={titleId} onCancel={onCancel} onClose={reopen}>
      <h2 id={titleId}>{title}</h2>
      {children}
    </dialog>
  );
}

interface FormDialogProps extends DialogProps {
  /** The text of the submit button. */
  action: string;
  cancel?: string;
  danger?: boolean;
  error?: string;
  disabled?: boolean;
  /** Marks the submit button as disabled, but lets it keep the focus. */
  isSaving?: boolean;
  onSubmit: (form: HTMLFormElement) => unknown;
}

/** A dialog with a form, its error, and buttons to cancel and to submit it. */
export function FormDialog({ action, cancel = common.cancel, danger, error, disabled, isSaving, onSubmit, children, ...dialog }: FormDialogProps): VNode {
  return (
    <Dialog {...dialog}>
      <form class="stack" onSubmit={(event) => { event.preventDefault(); onSubmit(event.currentTarget); }}>
        {children}
        {error && <p class="error-box" role="alert">{error}</p>}
        <footer>
          <Button onClick={() => dialog.onClose()}>{cancel}</Button>
          <Button type="submit" variant={danger ? 'danger' : 'primary'} disabled={disabled} aria-disabled={isSaving}>{action}</Button>
        </footer>
      </form>
    </Dialog>
  );
}

/** Shows a dialog from an event handler, and resolves to the value that it closes with. Its content cannot use `useApp`. */
export function showDialog<T>(content: (close: (result?: T) => void) => VNode, signal?: AbortSignal): Promise<T | undefined> {
  const container = document.body.appendChild(document.createElement('div'));
  return new Promise((resolve) => {
    const close = (result?: T): void => {
      render(null, container);
      container.remove();
      resolve(result);
    };
    signal?.addEventListener('abort', () => close());
    render(content(close), container);
  });
}

export interface PromptField {
  name: string;
  label: string;
  /** An input type. A field with `options` is a `select`. */
  type?: 'text' | 'number' | 'tel' | 'date' | 'datetime-local';
  options?: readonly (readonly [value: string, label: string])[];
  value?: string;
  optional?: boolean;
  min?: number;
  /** The maximum of a number, or the maximum length of a text. */
  max?: number;
}

interface FormOptions extends Pick<FormDialogProps, 'title' | 'action' | 'cancel' | 'danger'> {
  text?: string;
  fields?: PromptField[];
  /** Cancels the dialog when it is aborted. */
  signal?: AbortSignal;
}

/** Asks for a few values in a dialog. Resolves to undefined if the user cancels. */
export function showForm({ text, fields = [], signal, ...dialog }: FormOptions): Promise<Record<string, string> | undefined> {
  const valuesOf = (form: HTMLFormElement): Record<string, string> => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  return showDialog((close) => (
    <FormDialog {...dialog} onClose={() => close()} onSubmit={(form) => close(valuesOf(form))}>
      {text && <p>{text}</p>}
      {fields.map(({ name, label, type = 'text', options, value, optional, min, max }) => (
        <Field key={name} label={label} help={type === 'datetime-local' ? common.timeZoneNote(timeZone()) : undefined}>
          {(attributes) => options
            ? <select {...attributes} name={name} value={value ?? options[0]?.[0]} required={!optional}><Options options={options} /></select>
            : <input {...attributes} name={name} type={type as 'text'} defaultValue={value} required={!optional} min={min} max={max} maxLength={max} autocomplete="off" />}
        </Field>
      ))}
    </FormDialog>
  ), signal);
}

export async function confirmAction(dialog: Omit<FormOptions, 'fields'>): Promise<boolean> {
  return await showForm(dialog) !== undefined;
}

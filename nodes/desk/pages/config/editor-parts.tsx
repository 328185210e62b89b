// What the editors of all value types share: their properties, and the frames that show a label, help and errors.
import { createContext, type ComponentChildren, type ComponentType, type VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { Field, type ControlAttributes } from '../ui/field.tsx';
import { t } from './messages.ts';
import type { FieldSchema, ValueType } from './schema.ts';
import type { FieldErrors } from './validation.ts';
import { isWithin, type ConfigValue } from './values.ts';

export interface EditorProps<Type extends ValueType = ValueType> {
  type: Type;
  /** The field that has the value, or of whose value it is a part. */
  field: FieldSchema;
  label: string;
  help?: string;
  path: string;
  value: ConfigValue | undefined;
  /** `undefined` unsets the value. */
  onChange: (value: ConfigValue | undefined) => void;
  /** Whether the value may be unset. The items of a list may not. */
  isOptional?: boolean;
  /** The editor for the parts of a list, a mapping or a section. */
  Editor: ComponentType<EditorProps>;
}

export type TypeOf<Name extends ValueType['type']> = ValueType & { type: Name };

export const ErrorsContext = createContext<FieldErrors>(new Map());

/** Returns the errors of a value. With `includeParts`, these include the errors of its parts, which have no editors of their own. */
function useErrors(path: string, includeParts: boolean): [path: string, message: string][] {
  return [...useContext(ErrorsContext)].filter(([errorPath]) => errorPath === path || (includeParts && isWithin(errorPath, path)));
}

/** The attribute by which the save bar recognises the errors that a field already shows. */
function shownErrors(errors: [string, string][]): { 'data-errors'?: string } {
  return errors.length ? { 'data-errors': errors.map(([path]) => path).join('\n') } : {};
}

interface FrameProps {
  label: string;
  help?: string;
  path: string;
}

interface InputFrameProps extends FrameProps {
  isWide?: boolean;
  /** Names the part to which an error belongs, such as one line of a list. */
  describePart?: (path: string) => string;
  children: (attributes: ControlAttributes) => ComponentChildren;
}

/** The frame of a single input. */
export function InputFrame({ label, help, path, isWide, describePart, children }: InputFrameProps): VNode {
  const errors = useErrors(path, true);
  const error = errors.slice(0, 3).map(([errorPath, message]) => [describePart?.(errorPath), message].filter(Boolean).join(': ')).join(' ');
  return <div class={isWide ? 'config-wide' : undefined} {...shownErrors(errors)}><Field label={label} help={help} error={error}>{children}</Field></div>;
}

export function ErrorText({ path, includeParts = false }: { path: string, includeParts?: boolean }): VNode | null {
  const errors = useErrors(path, includeParts);
  return errors.length ? <p class="field-error" role="alert" {...shownErrors(errors)}>{[...new Set(errors.map(([, message]) => message))].join(' ')}</p> : null;
}

/** The frame of several inputs. */
export function GroupFrame({ label, help, path, includeParts, children }: FrameProps & { includeParts?: boolean, children: ComponentChildren }): VNode {
  return (
    <fieldset class="config-group config-wide">
      <legend>{label}</legend>
      {help && <p class="field-help">{help}</p>}
      {children}
      <ErrorText path={path} includeParts={includeParts} />
    </fieldset>
  );
}

/** Removes a row, and moves the focus to the button that adds one, because the focused button disappears. */
export function RemoveButton({ label, onRemove }: { label: string, onRemove: () => void }): VNode {
  return (
    <Button icon="trash" variant="plain" label={`${t.remove}: ${label}`} onClick={(event) => {
      const group = event.currentTarget.closest('fieldset');
      onRemove();
      requestAnimationFrame(() => [...group?.querySelectorAll<HTMLElement>('button:enabled, select') ?? []].at(-1)?.focus());
    }} />
  );
}

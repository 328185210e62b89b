// The editors of lists and mappings.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../ui/button.tsx';
import { ErrorText, GroupFrame, InputFrame, RemoveButton, type EditorProps, type TypeOf } from './editor-parts.tsx';
import { fieldLabel, kindLabel, valueLabel } from './labels.ts';
import { addItemLabels, t } from './messages.ts';
import { initialValue, type ValueType } from './schema.ts';
import { asList, asMapping, asText, childPath, isEqual, type ConfigMapping, type ConfigValue } from './values.ts';

type ListProps = EditorProps<TypeOf<'list'>>;
type Entry = [key: string, value: ConfigValue];

/** Unsets an optional list when its last item is removed. */
function setItems({ onChange, isOptional }: EditorProps, items: ConfigValue[]): void {
  onChange(items.length || !isOptional ? items : undefined);
}

function AddButton({ label, text, isFull, onAdd }: { label: string, text?: string, isFull: boolean, onAdd: () => void }): VNode {
  return (
    <p>
      <Button icon="plus" label={text ? undefined : `${t.add}: ${label}`} disabled={isFull} onClick={(event) => {
        const group = event.currentTarget.closest('fieldset');
        onAdd();
        requestAnimationFrame(() => [...group?.querySelectorAll(':scope > .config-row') ?? []].at(-1)?.querySelector<HTMLElement>('input, select, textarea')?.focus());
      }}>{text ?? t.add}</Button>
    </p>
  );
}

/** Edits a list of texts, such as phone numbers, in one text area, into which thousands of lines can be pasted. */
function LinesEditor(props: ListProps): VNode {
  const { label, help, path, value } = props;
  const items = asList(value).map(asText);
  const parse = (text: string): string[] => text.split('\n').map((line) => line.trim()).filter(Boolean);
  const [typed, setTyped] = useState('');
  const text = isEqual(parse(typed), items) ? typed : items.join('\n');
  return (
    <InputFrame label={label} help={help} path={path} describePart={(part) => items[Number(/\[(\d+)\]$/.exec(part)?.[1])] ?? ''}>
      {(attributes) => (
        <textarea {...attributes} rows={Math.min(10, Math.max(2, items.length + 1))} placeholder={t.onePerLine} spellcheck={false} value={text} onInput={(event) => {
          setTyped(event.currentTarget.value);
          setItems(props, parse(event.currentTarget.value));
        }} />
      )}
    </InputFrame>
  );
}

/** Edits a list of enum values, which keeps the order in which they were ticked. */
function CheckboxesEditor({ values, ...props }: ListProps & { values: string[] }): VNode {
  const items = asList(props.value);
  return (
    <GroupFrame label={props.label} help={props.help} path={props.path} includeParts>
      <div class="config-checkboxes">
        {values.map((option) => (
          <label key={option} class="checkbox">
            <input type="checkbox" checked={items.includes(option)}
              onChange={(event) => setItems(props, event.currentTarget.checked ? [...items, option] : items.filter((item) => item !== option))} />
            {valueLabel(props.field.key, option)}
          </label>
        ))}
      </div>
    </GroupFrame>
  );
}

export function ListEditor(props: ListProps): VNode {
  const { type, field, label, help, path, value, Editor } = props;
  if (type.item.type === 'text') return <LinesEditor {...props} />;
  if (type.item.type === 'enum') return <CheckboxesEditor {...props} values={type.item.values} />;
  const items = asList(value);
  const isMembership = type.item.type === 'alternatives' && field.key === 'queues';
  const isOrdered = items.length > 1 && !isMembership && type.item.type !== 'reference';
  const move = (from: number, to: number): void => setItems(props, items.toSpliced(from, 1).toSpliced(to, 0, items[from] ?? null));
  return (
    <GroupFrame label={label} help={help} path={path}>
      {items.map((item, index) => (
        <div key={index} class="config-row" role="group" aria-label={`${label} ${index + 1}`}>
          <div class="config-fields">
            <Editor type={type.item} field={field} label={partLabel(type.item, '')} path={childPath(path, index)} value={item} Editor={Editor}
              onChange={(changed) => setItems(props, items.with(index, changed ?? ''))} />
          </div>
          <div class="config-row-actions">
            {isOrdered && <Button icon="up" variant="plain" label={`${t.moveUp}: ${label} ${index + 1}`} disabled={index === 0} onClick={() => move(index, index - 1)} />}
            {isOrdered && <Button icon="down" variant="plain" label={`${t.moveDown}: ${label} ${index + 1}`} disabled={index === items.length - 1} onClick={() => move(index, index + 1)} />}
            <RemoveButton label={`${label} ${index + 1}`} onRemove={() => setItems(props, items.toSpliced(index, 1))} />
          </div>
        </div>
      ))}
      <AddButton label={label} text={(addItemLabels as Record<string, string>)[field.key]} isFull={items.length >= (type.max ?? Infinity)}
        onAdd={() => setItems(props, [...items, initialValue(type.item)])} />
    </GroupFrame>
  );
}

/** Returns the label of a list's item, or of a mapping's key or value. A section without a label is shown without a frame. */
function partLabel(type: ValueType, fallback: string): string {
  if (type.type === 'reference') return kindLabel(type.kind);
  if (type.type === 'choice') return fieldLabel({ section: '', key: 'do' });
  return type.type === 'section' ? '' : fallback || t.value;
}

/** Makes repeated keys unique with trailing spaces, so that no row is lost while the user types. The validation reports them. */
function withUniqueKeys(entries: Entry[]): Entry[] {
  const used = new Set<string>();
  return entries.map(([typed, value]) => {
    let key = typed;
    while (used.has(key)) key += ' ';
    used.add(key);
    return [key, value];
  });
}

/** Returns a mapping's entries in the order in which the user entered them. An object would sort the keys that are numbers. */
export function useEntries({ value, onChange, isOptional }: EditorProps): [entries: Entry[], setEntries: (entries: Entry[]) => void] {
  const [edited, setEdited] = useState<Entry[]>([]);
  const toMapping = (entries: Entry[]): ConfigMapping => Object.fromEntries(withUniqueKeys(entries));
  const entries = isEqual(toMapping(edited), asMapping(value)) ? edited : Object.entries(asMapping(value)).map(([key, item]): Entry => [key, item ?? null]);
  return [entries, (changed) => {
    setEdited(changed);
    onChange(changed.length || !isOptional ? toMapping(changed) : undefined);
  }];
}

export function MappingEditor(props: EditorProps<TypeOf<'mapping'>>): VNode {
  const { type, field, label, help, path, Editor } = props;
  const [entries, setEntries] = useEntries(props);
  const [keyLabel, itemLabel] = ['key', 'value'].map((part) => fieldLabel({ section: field.key, key: `[${part}]` }));
  const keys = withUniqueKeys(entries).map(([key]) => key);
  const firstKey = type.key.type === 'enum' ? type.key.values.find((key) => !keys.includes(key)) ?? '' : '';
  return (
    <GroupFrame label={label} help={help} path={path}>
      {entries.map(([key, item], index) => (
        <div key={index} class="config-row" role="group" aria-label={`${label} ${index + 1}`}>
          <div class="config-fields">
            <Editor type={type.key} field={field} label={partLabel(type.key, keyLabel ?? '')} path={`${path}[key]`} value={key} Editor={Editor}
              onChange={(changed) => setEntries(entries.with(index, [asText(changed), item]))} />
            <Editor type={type.value} field={field} label={partLabel(type.value, itemLabel ?? '')} path={childPath(path, keys[index] ?? key)} value={item} Editor={Editor}
              onChange={(changed) => setEntries(entries.with(index, [key, changed ?? '']))} />
            {type.value.type === 'section' && <ErrorText path={childPath(path, keys[index] ?? key)} />}
          </div>
          <div class="config-row-actions"><RemoveButton label={`${label} ${index + 1}`} onRemove={() => setEntries(entries.toSpliced(index, 1))} /></div>
        </div>
      ))}
      <AddButton label={label} isFull={entries.length >= (type.max ?? Infinity)} onAdd={() => setEntries([...entries, [firstKey, initialValue(type.value)]])} />
    </GroupFrame>
  );
}

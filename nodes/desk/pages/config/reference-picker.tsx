// Chooses a document by name: from a list, or by typing if there are too many. The server then finds the suggestions.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { Options, type ControlAttributes } from '../ui/field.tsx';
import { useDebounced } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useDocumentPage, useShortList } from './documents.ts';
import { t } from './messages.ts';
import { BUILT_IN_PROMPTS } from './schema.ts';

const SELECT_OPTIONS_MAX = 200;
const SUGGESTIONS_MAX = 30;

interface ReferencePickerProps extends Partial<ControlAttributes> {
  kind: string;
  value: string;
  onChange: (name: string) => void;
  /** The text of the option that chooses nothing. */
  emptyLabel?: string;
}

export function ReferencePicker({ kind, value, onChange, emptyLabel = t.choose, ...attributes }: ReferencePickerProps): VNode {
  const { data, error } = useShortList(kind, SELECT_OPTIONS_MAX);
  const isPartial = data !== undefined && data.total > data.documents.length;
  // Only the picker in which the user types sends searches.
  const [hasTyped, setHasTyped] = useState(false);
  const search = useDebounced(value);
  const found = useDocumentPage(kind, isPartial && hasTyped && search ? { search } : undefined).data;
  const documents = (found ?? data)?.documents;
  const options = useMemo(() => {
    const labels = new Map(documents?.map(({ name, title }) => [name, title && title !== name ? `${title} (${name})` : name]));
    if (kind === 'Prompt') for (const name of BUILT_IN_PROMPTS) if (!labels.has(name)) labels.set(name, `${name} (${t.builtIn})`);
    return [...labels];
  }, [documents, kind]);

  if (error ?? (isPartial || options.length > SELECT_OPTIONS_MAX)) {
    const suggestions = options.filter(([, label]) => label.toLowerCase().includes(value.toLowerCase())).slice(0, SUGGESTIONS_MAX);
    return (
      <>
        <input {...attributes} value={value} list={`${attributes.id}-list`} placeholder={common.typeToSearch} autocomplete="off"
          onInput={(event) => { setHasTyped(true); onChange(event.currentTarget.value.trim()); }} />
        <datalist id={`${attributes.id}-list`}><Options options={suggestions} /></datalist>
      </>
    );
  }
  // A name that is not in the list stays selected: the list may still be loading, or the name may be that of a gateway's own prompt.
  const unlisted = value && !options.some(([name]) => name === value) ? [[value, value] as const] : [];
  return (
    <select {...attributes} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      <Options options={[['', emptyLabel], ...unlisted, ...options]} />
    </select>
  );
}

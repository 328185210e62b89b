// A row of filters whose values live in the URL.
import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { useApp } from '../shell/app-context.ts';
import { navigate, replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { canMonitor } from '../shell/sections.ts';
import { AgentPicker } from '../supervisor/agent-picker.tsx';
import { Button } from '../ui/button.tsx';
import { Field, Options } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import type { Choices } from '../ui/names.ts';
import { t } from './messages.ts';

export interface FilterField {
  name: string;
  label: string;
  type?: 'search' | 'tel' | 'number' | 'date' | 'agent';
  choices?: Choices;
  /** Leaves out the choice "All". */
  required?: boolean;
}

interface FilterFormProps {
  fields: FilterField[];
  values: Readonly<Record<string, string>>;
  errors: Readonly<Record<string, string | undefined>>;
  onSearch: () => void;
}

/** A longer list is impractical, so the user types the name instead. */
const CHOICES_MAX = 1000;

export function FilterForm({ fields, values, errors, onSearch }: FilterFormProps): VNode {
  const { path, query } = useRoute();
  const apply = (name: string, value: string): void => replaceRoute(routeTo(path, { ...values, [name]: value }));
  return (
    <form class="card" role="search" aria-label={t.filters} onSubmit={(event) => { event.preventDefault(); onSearch(); }}>
      <div class="contacts-filters">
        {fields.map((field) => <Filter key={field.name} field={field} value={values[field.name] ?? ''} error={errors[field.name]} onCommit={(value) => apply(field.name, value)} />)}
        <div class="buttons">
          <Button type="submit" icon="search" variant="primary">{common.search}</Button>
          <Button icon="close" label={t.clearFilters} disabled={!query.size} onClick={() => navigate(routeTo(path))} />
        </div>
      </div>
    </form>
  );
}

function Filter({ field, value, error, onCommit }: { field: FilterField, value: string, error: string | undefined, onCommit: (value: string) => void }): VNode {
  const { label, type = 'text', choices = [], required } = field;
  const { live, session } = useApp();
  const [typed, setTyped] = useState<string>();
  useLayoutEffect(() => setTyped(undefined), [value]);
  // A link can name a queue that no longer exists.
  const unlisted: Choices = value && !choices.some(([name]) => name === value) ? [[value, value]] : [];
  const isIncomplete = (text: string): boolean => type === 'date' && text !== '' && text < '2000';
  // Other roles do not see all agents, so they type the name.
  if (type === 'agent' && canMonitor(session)) {
    return <Field label={label} error={error}>{(attributes) => <AgentPicker {...attributes} live={live} value={value} onChange={onCommit} emptyLabel={t.all} allowsUnknown />}</Field>;
  }
  return (
    <Field label={label} error={error}>
      {(attributes) => choices.length && choices.length <= CHOICES_MAX
        ? (
          <select {...attributes} value={value} onChange={(event) => onCommit(event.currentTarget.value)}>
            <Options options={[...required ? [] : [['', t.all] as const], ...choices, ...unlisted]} />
          </select>
        )
        : (
          <input {...attributes} type={type === 'agent' ? 'text' : type as 'text'} value={typed ?? value} min={type === 'number' ? 0 : undefined} maxLength={200} autocomplete="off"
            onInput={(event) => setTyped(event.currentTarget.value)} onChange={({ currentTarget }) => isIncomplete(currentTarget.value) || onCommit(currentTarget.value)} />
        )}
    </Field>
  );
}

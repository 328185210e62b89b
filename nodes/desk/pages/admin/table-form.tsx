// The form of a table, whose rows flows and routing rules look up.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ErrorsContext, GroupFrame } from '../config/editor-parts.tsx';
import { scalarProblem } from '../config/validation.ts';
import { asMapping, asText, ownValue, type ConfigDocument, type ConfigMapping, type ConfigValue } from '../config/values.ts';
import { labelOf } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { showForm, type PromptField } from '../ui/dialog.tsx';
import { TextField } from '../ui/field.tsx';
import { DocumentFrame, IdentityFields, usePageEditor, type DocumentFormProps } from './document-form.tsx';
import { KindFields } from './editor-layout.tsx';
import { TableImport } from './table-import.tsx';
import { columnTypes, t } from './table-messages.ts';

const CELL_CHARS_MAX = 256;
const BOOLEAN_CELLS = [['', ''], ['true', t.yes], ['false', t.no]] as const;

type Entry = [name: string, value: ConfigValue | undefined];

interface PartProps {
  table: ConfigDocument;
  onChange: (table: ConfigDocument) => void;
}

export function TableForm(props: DocumentFormProps): VNode {
  const editor = usePageEditor(props);
  return (
    <DocumentFrame editor={editor} basePath={props.basePath}>
      <KindFields editor={editor} omit={['columns', 'rows']}><IdentityFields editor={editor} /></KindFields>
      <div class="card stack"><TableImport editor={editor} /></div>
      <ErrorsContext.Provider value={editor.errors}>
        <div class="card"><Columns table={editor.draft} onChange={editor.setDraft} /></div>
        <div class="card"><Rows table={editor.draft} onChange={editor.setDraft} /></div>
      </ErrorsContext.Provider>
    </DocumentFrame>
  );
}

/** Removes the entry `name`, if any, and adds `entry` unless it has no value. */
function withEntry(mapping: ConfigValue | undefined, name: string | undefined, entry?: Entry): ConfigMapping {
  const others = Object.entries(asMapping(mapping)).filter(([other]) => other !== name);
  return Object.fromEntries(entry?.[1] === undefined ? others : [...others, entry]);
}

/** Shows a dialog until its first field has a valid name. It resolves to the values in the order of the fields, or to undefined if the user cancels. */
async function askValues(title: string, fields: Omit<PromptField, 'name'>[], problemOf: (name: string) => string | undefined, text?: string): Promise<string[] | undefined> {
  const answers = await showForm({ title, text, action: t.accept, fields: fields.map((field, index) => ({ ...field, name: `field-${index}` })) });
  const values = answers && fields.map((_, index) => answers[`field-${index}`]?.trim() ?? '');
  const problem = values && problemOf(values[0] ?? '');
  return problem ? askValues(title, fields.map((field, index) => ({ ...field, value: values[index] })), problemOf, problem) : values;
}

function EntryActions({ name, onEdit, onRemove }: { name: string, onEdit: () => Promise<void>, onRemove: () => void }): VNode {
  return (
    <>
      <Button icon="edit" variant="plain" label={t.edit(name)} onClick={onEdit} />
      <Button icon="trash" variant="plain" label={t.remove(name)} onClick={onRemove} />
    </>
  );
}

function Columns({ table, onChange }: PartProps): VNode {
  const types = asMapping(table.columns);

  // A column's cells are renamed and removed with it.
  function replace(name: string | undefined, column?: Entry): void {
    const moved = (cells: ConfigValue | undefined): ConfigMapping => withEntry(cells, name, column && [column[0], ownValue(asMapping(cells), name ?? '')]);
    const rows = Object.entries(asMapping(table.rows)).map(([key, cells]) => [key, moved(cells)]);
    onChange({ ...table, columns: withEntry(types, name, column), rows: Object.fromEntries(rows) });
  }
  async function edit([name, type]: Partial<Entry> = []): Promise<void> {
    const fields = [{ label: t.column, value: name, max: 64 }, { label: t.type, value: asText(type) || 'text', options: Object.entries(columnTypes) }];
    const problemOf = (chosen: string): string | undefined => chosen !== name && Object.hasOwn(types, chosen) ? t.isTaken(chosen) : scalarProblem({ type: 'text', format: 'name' }, chosen);
    const [chosen, chosenType] = await askValues(name ? t.edit(name) : t.addColumn, fields, problemOf) ?? [];
    if (chosen) replace(name, [chosen, chosenType]);
  }

  const columns: Column<Entry>[] = [{ title: t.column, value: ([name]) => name }, { title: t.type, value: ([, type]) => labelOf(columnTypes, asText(type)) }];
  return (
    <GroupFrame label={t.columns} path="columns" includeParts>
      <DataTable label={t.columns} rows={Object.entries(types)} rowKey={([name]) => name} columns={columns}
        actions={(column) => <EntryActions name={column[0]} onEdit={() => edit(column)} onRemove={() => replace(column[0])} />} />
      <p><Button icon="plus" onClick={() => edit()}>{t.addColumn}</Button></p>
    </GroupFrame>
  );
}

function Rows({ table, onChange }: PartProps): VNode {
  const [search, setSearch] = useState('');
  const types = Object.entries(asMapping(table.columns));
  const rows = asMapping(table.rows);
  const cellOf = (cells: ConfigValue | undefined, column: string): string => asText(ownValue(asMapping(cells), column));

  async function edit([key, cells]: Partial<Entry> = []): Promise<void> {
    const fields = types.map(([name, type]) => ({ label: name, value: cellOf(cells, name), optional: true, max: CELL_CHARS_MAX, options: type === 'boolean' ? BOOLEAN_CELLS : undefined }));
    const problemOf = (chosen: string): string | undefined => chosen !== key && Object.hasOwn(rows, chosen) ? t.isTaken(chosen) : undefined;
    const [chosen, ...values] = await askValues(key ? t.edit(key) : t.addRow, [{ label: t.key, value: key, max: CELL_CHARS_MAX }, ...fields], problemOf) ?? [];
    const filled = types.map(([name], index) => [name, values[index]]).filter(([, value]) => value);
    if (chosen) onChange({ ...table, rows: withEntry(rows, key, [chosen, Object.fromEntries(filled)]) });
  }

  const columns: Column<Entry>[] = [{ title: t.key, value: ([key]) => key }, ...types.map(([name]) => ({ title: name, value: ([, cells]: Entry) => cellOf(cells, name) }))];
  return (
    <GroupFrame label={t.rows} help={t.keyHelp} path="rows" includeParts>
      <TextField label={t.searchRows} type="search" value={search} onChange={setSearch} />
      <DataTable label={t.rows} rows={searchRows<Entry>(Object.entries(rows), columns, search)} rowKey={([key]) => key} columns={columns} initialSort={{ column: 0 }}
        actions={(row) => <EntryActions name={row[0]} onEdit={() => edit(row)} onRemove={() => onChange({ ...table, rows: withEntry(rows, row[0]) })} />} />
      <p><Button icon="plus" onClick={() => edit()}>{t.addRow}</Button></p>
    </GroupFrame>
  );
}

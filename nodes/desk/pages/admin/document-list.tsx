// Lists the documents of a kind, with search, import, and changes to several at once.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { loadDocuments, notifyDocumentsChanged, useDocuments, type ConfigDocument } from '../config/documents.ts';
import { fieldLabel, kindLabel } from '../config/labels.ts';
import { fieldsOf, kindSchema } from '../config/schema.ts';
import { labelOf } from '../i18n.ts';
import { IMPORTABLE_KINDS, showImportDialog } from '../import/import-dialog.tsx';
import { navigate, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { showBulkEditDialog } from './bulk-edit-dialog.tsx';
import { confirmAndDelete } from './change-dialog.tsx';
import { NEW_SEGMENT } from './document-form.tsx';
import { listColumns } from './list-columns.tsx';
import { t } from './messages.ts';
import { useOwnAccount } from './own-account.ts';
import { addLabels, pageSummaries, pageTitles } from './titles.ts';

const nameOf = ({ name }: ConfigDocument): string => name;

export function DocumentList({ kind, basePath }: { kind: string, basePath: string[] }): VNode {
  const [query, { path }] = [useDocuments(kind), kindSchema(kind)];
  const [search, setSearch] = useState('');
  const [ticked, setTicked] = useState<ReadonlySet<string>>(new Set());
  const teams = useQuery(async () => kind === 'Agent' ? (await loadDocuments('Team')).documents : undefined, [kind]).data;
  const listRoute = routeTo(basePath);
  const columns = useMemo((): Column<ConfigDocument>[] => [
    {
      title: kind === 'Number' ? kindLabel(kind) : fieldLabel({ section: '', key: 'name' }),
      value: ({ name }) => name,
      render: ({ name, going }) => <><a href={`${listRoute}/${encodeURIComponent(name)}`}>{name}</a> {going && <span class="badge warning">{t.beingDeleted}</span>}</>,
    },
    { title: fieldLabel({ section: '', key: 'title' }), value: ({ title }) => title ?? '' },
    ...listColumns(kind, teams),
  ], [kind, listRoute, teams]);
  // The text of each row is built once, rather than for each keystroke.
  const texts = useMemo(() => query.data?.documents.map((document) => columns.map((column) => column.value?.(document)).join('\n').toLowerCase()), [query.data, columns]);
  const rows = useMemo(() => {
    const words = search.toLowerCase().split(/\s+/);
    return query.data?.documents.filter((_document, index) => words.every((word) => texts?.[index]?.includes(word))) ?? [];
  }, [query.data, texts, search]);
  // A change never affects rows that the search hides.
  const selected = rows.filter(({ name }) => ticked.has(name)).map(nameOf);
  const toggle = (name: string): void => setTicked(new Set(ticked.has(name) ? [...ticked].filter((other) => other !== name) : [...ticked, name]));
  const isAllSelected = rows.length > 0 && selected.length === rows.length;
  const selection: Column<ConfigDocument> = {
    title: t.select,
    heading: <input type="checkbox" aria-label={t.selectAll} checked={isAllSelected} onChange={() => setTicked(new Set(isAllSelected ? [] : rows.map(nameOf)))} />,
    render: ({ name }) => <input type="checkbox" aria-label={`${t.select}: ${name}`} checked={ticked.has(name)} onChange={() => toggle(name)} />,
  };
  const ownAccount = useOwnAccount(kind, selected);
  const clearIfDone = (isDone: boolean): void => {
    if (!isDone) return;
    setTicked(new Set());
    ownAccount.onChanged();
  };
  return (
    <>
      <div class="page-header">
        <h1>{labelOf(pageTitles, path)}</h1>
        {IMPORTABLE_KINDS.includes(kind) && <Button icon="upload" onClick={() => showImportDialog(kind).then(notifyDocumentsChanged)}>{t.import}</Button>}
        <Button icon="plus" variant="primary" onClick={() => navigate(routeTo([...basePath, NEW_SEGMENT]))}>{labelOf(addLabels, path)}</Button>
      </div>
      <section class="card admin-list">
        <QueryResult query={query}>
          {({ documents }) => !documents.length ? <p class="muted">{Object.hasOwn(pageSummaries, path) && `${labelOf(pageSummaries, path)}. `}{t.empty}</p> : (
            <>
              <div class="buttons">
                <input type="search" class="admin-search" aria-label={common.search} placeholder={common.search} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
                <span class="muted" role="status">{selected.length ? t.selectedCount(selected.length) : t.totalCount(rows.length)}</span>
                {selected.length > 0 && kind !== 'Prompt' && fieldsOf(kind).length > 0 && (
                  <Button icon="edit" onClick={() => showBulkEditDialog(kind, selected, ownAccount.isIncluded).then(clearIfDone)}>{t.editSelected}</Button>
                )}
                {selected.length > 0 && <Button icon="trash" variant="danger" onClick={() => confirmAndDelete(kind, selected, ownAccount.isIncluded).then(clearIfDone)}>{t.deleteSelected}</Button>}
              </div>
              <DataTable label={labelOf(pageTitles, path)} rows={rows} rowKey={nameOf} columns={[selection, ...columns]} emptyText={common.noMatches} />
            </>
          )}
        </QueryResult>
      </section>
    </>
  );
}

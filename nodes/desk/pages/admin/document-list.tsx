// Lists the documents of a kind, with search, import, and changes to several at once.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { LIST_PAGE_SIZE, loadDocuments, notifyDocumentsChanged, useDocumentPage, useShortList, type ConfigDocument, type DocumentPage } from '../config/documents.ts';
import { fieldLabel, kindLabel } from '../config/labels.ts';
import { canChange } from '../config/permissions.ts';
import { fieldsOf, kindSchema } from '../config/schema.ts';
import { useTrunkStateColumn } from '../health/trunk-state.tsx';
import { labelOf } from '../i18n.ts';
import { IMPORTABLE_KINDS, showImportDialog } from '../import/import-dialog.tsx';
import { useApp } from '../shell/app-context.ts';
import { navigate, replaceQuery, routeTo, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, TablePage, useTablePosition, type Column } from '../ui/data-table.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { useDebounced } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { foldForSearch } from '../ui/search-text.ts';
import { showBulkEditDialog } from './bulk-edit-dialog.tsx';
import { confirmAndDelete } from './change-dialog.tsx';
import { NEW_SEGMENT } from './document-form.tsx';
import { listColumns, useUnitColumn, type ListColumn } from './list-columns.tsx';
import { t } from './messages.ts';
import { useOwnAccount } from './own-account.ts';
import { addLabels, pageSummaries, pageTitles } from './titles.ts';
import { SelectedUsersActions } from './user-actions.tsx';
import { t as users } from './user-messages.ts';

/** A longer list is searched, sorted and paged on the server. Searching in the browser also finds translated values. */
const LOCAL_ROWS_MAX = 1000;

const nameOf = ({ name }: ConfigDocument): string => name;
const displayNameOf = ({ name, title }: ConfigDocument): string => title ?? name;

export function DocumentList({ kind, basePath }: { kind: string, basePath: string[] }): VNode {
  const [query, { path }] = [useShortList(kind, LOCAL_ROWS_MAX), kindSchema(kind)];
  const mayAdd = canChange(useApp().session, kind);
  return (
    <>
      <div class="page-header">
        <h1>{labelOf(pageTitles, path)}</h1>
        {mayAdd && IMPORTABLE_KINDS.includes(kind) && <Button icon="upload" onClick={() => showImportDialog(kind).then(notifyDocumentsChanged)}>{t.import}</Button>}
        {mayAdd && <Button icon="plus" variant="primary" onClick={() => navigate(routeTo([...basePath, NEW_SEGMENT]))}>{labelOf(addLabels, path)}</Button>}
      </div>
      <section class="card admin-list">
        <QueryResult query={query}>
          {(list) => list.total
            ? <DocumentTable kind={kind} listRoute={routeTo(basePath)} list={list} />
            : <p class="muted">{Object.hasOwn(pageSummaries, path) && `${labelOf(pageSummaries, path)}. `}{t.empty}</p>}
        </QueryResult>
      </section>
    </>
  );
}

/** The ticked rows. */
interface Selection {
  names: ReadonlySet<string>;
  /** The search with which they were ticked. */
  search: string;
  /** Whether the names of all matches are being loaded. */
  isLoading?: boolean;
}

const NO_SELECTION: Selection = { names: new Set(), search: '' };

function useColumns(kind: string, listRoute: string): ListColumn[] {
  const [names, state] = [useNames(), useTrunkStateColumn(kind)];
  const unit = useUnitColumn(kind, names.of);
  return useMemo((): ListColumn[] => {
    const link = ({ name, going, deactivated }: ConfigDocument, text: string): VNode => (
      <><a href={`${listRoute}/${encodeURIComponent(name)}`}>{text}</a> {going && <span class="badge warning">{t.beingDeleted}</span>}{deactivated && <span class="badge">{users.deactivated}</span>}</>
    );
    const title = { key: 'title', title: fieldLabel({ section: 'common-fields', key: 'title' }) };
    return [
      ...kind === 'Number'
        ? [{ key: 'name', title: kindLabel(kind), value: nameOf, render: (row: ConfigDocument) => link(row, row.name) }, { ...title, value: (row: ConfigDocument) => row.title ?? '' }]
        : [{ ...title, value: displayNameOf, render: (row: ConfigDocument) => link(row, displayNameOf(row)) }],
      ...kind === 'Agent' ? [{ key: 'name', title: t.login, value: nameOf }] : [],
      // The server knows no state, so it sorts a long list by name instead.
      ...state ? [{ ...state, key: 'name' }] : [],
      ...listColumns(kind, names.of),
      ...unit ? [unit] : [],
    ];
  }, [kind, listRoute, names, state, unit]);
}

/** `list` has either all documents or the first page. */
function DocumentTable({ kind, listRoute, list }: { kind: string, listRoute: string, list: DocumentPage }): VNode {
  const app = useApp();
  const columns = useColumns(kind, listRoute);
  // The search is part of the address, so that Back returns to it.
  const typed = useRoute().query.get('search') ?? '';
  const [selection, setSelection] = useState(NO_SELECTION);
  const search = typed.trim();
  const isLocal = list.total === list.documents.length;

  // The text of each row is built once, rather than for each keystroke.
  const texts = useMemo(() => list.documents.map((document) => foldForSearch([document.name, document.login_name, ...columns.map((column) => column.value?.(document))].join('\n'))), [list, columns]);
  const localRows = useMemo(() => {
    const words = foldForSearch(search).split(/\s+/);
    return list.documents.filter((_document, index) => words.every((word) => texts[index]?.includes(word)));
  }, [list, texts, search]);

  const debounced = useDebounced(search);
  const [position, setPosition] = useTablePosition(debounced);
  // The first column has the checkboxes.
  const orderBy = position.sort && `${position.sort.descending ? '-' : ''}${columns[position.sort.column - 1]?.key}`;
  const isFirstPage = !debounced && !orderBy && !position.page;
  const pageQuery = useDocumentPage(kind, isLocal || isFirstPage ? undefined : { search: debounced, orderBy, skip: position.page * LIST_PAGE_SIZE });
  const page = pageQuery.data ?? { ...list, request: { search: '', skip: 0 } };
  const total = isLocal ? localRows.length : page.total;

  // A change never affects rows that the search hides. Only the server knows which those are in a long list, so a new search clears the selection.
  const ticked = isLocal || selection.search === search ? selection : NO_SELECTION;
  const isChangeable = (document: ConfigDocument): boolean => canChange(app.session, kind, document);
  const selectable = localRows.filter(isChangeable).map(nameOf);
  const selected = isLocal ? selectable.filter((name) => ticked.names.has(name)) : [...ticked.names];
  const isAllSelected = Boolean(ticked.isLoading) || (selected.length > 0 && selected.length === (isLocal ? selectable.length : total));
  const toggle = (name: string): void => (
    setSelection({ search, names: new Set(ticked.names.has(name) ? [...ticked.names].filter((other) => other !== name) : [...ticked.names, name]) }));

  async function toggleAll(): Promise<void> {
    if (isAllSelected) return setSelection(NO_SELECTION);
    if (isLocal) return setSelection({ search, names: new Set(selectable) });

    const loading = { search, names: new Set<string>(), isLoading: true };
    setSelection(loading);
    const matches = await withErrorToast(() => loadDocuments(kind, search));
    setSelection((current) => current === loading ? { search, names: new Set(matches?.documents.filter(isChangeable).map(nameOf)) } : current);
  }

  const ownAccount = useOwnAccount(kind, selected);
  const clearIfDone = (isDone: boolean): void => {
    if (!isDone) return;
    setSelection(NO_SELECTION);
    ownAccount.onChanged();
  };

  const isStale = !isLocal && page.request.search !== search;
  const checkboxes: Column<ConfigDocument> = {
    title: t.select,
    heading: <input type="checkbox" aria-label={t.selectAll} checked={isAllSelected} disabled={isLocal && !selectable.length} onChange={toggleAll} />,
    render: (row) => (
      <input type="checkbox" aria-label={`${t.select}: ${kind === 'Number' ? row.name : displayNameOf(row)}`} checked={ticked.names.has(row.name)}
        disabled={isStale || ticked.isLoading || !isChangeable(row)} onChange={() => toggle(row.name)} />
    ),
  };
  const table = { label: labelOf(pageTitles, kindSchema(kind).path), rowKey: nameOf, columns: [checkboxes, ...columns], emptyText: common.noMatches, pageSize: LIST_PAGE_SIZE };
  return (
    <>
      <div class="buttons">
        <input type="search" class="admin-search" aria-label={common.search} placeholder={common.search} maxLength={200} value={typed} onInput={(event) => replaceQuery('search', event.currentTarget.value)} />
        <span class="muted" role="status">{ticked.isLoading ? common.loading : selected.length ? t.selectedCount(selected.length) : t.totalCount(total)}</span>
        {selected.length > 0 && kind !== 'Prompt' && fieldsOf(kind).length > 0 && (
          <Button icon="edit" onClick={() => showBulkEditDialog(app, kind, selected, ownAccount.isIncluded).then(clearIfDone)}>{t.editSelected}</Button>
        )}
        {selected.length > 0 && kind === 'Agent' && <SelectedUsersActions names={selected} onDone={clearIfDone} />}
        {selected.length > 0 && kind !== 'Tenant' && (
          <Button icon="trash" variant="danger" onClick={() => confirmAndDelete(kind, selected, ownAccount.isIncluded).then(clearIfDone)}>{t.deleteSelected}</Button>
        )}
      </div>
      {pageQuery.error && <QueryResult query={pageQuery}>{() => null}</QueryResult>}
      {isLocal
        ? <DataTable {...table} rows={localRows} initialSort={{ column: 1 }} />
        : <TablePage {...table} rows={page.documents} position={position} onMove={setPosition} offset={page.request.skip ?? 0} total={total} />}
    </>
  );
}

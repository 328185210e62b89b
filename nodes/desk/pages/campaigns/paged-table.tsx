// A list that the server returns one page at a time, with its filters and its export as a spreadsheet.
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, asExport } from '../api/client.ts';
import { PAGE_SIZE, Pager, usePaging } from '../contacts/paging.tsx';
import { loadPages } from '../reports/history.tsx';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Sheet } from '../ui/export.ts';
import { Field } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { CampaignResult } from './campaign-state.tsx';
import { t } from './messages.ts';

const EXPORT_PAGE_SIZE = 1000;
/** The browser builds the file in memory, and a session may send only 200 requests in 10 seconds. */
const EXPORT_ROWS_MAX = 100_000;

interface PagedTableProps<Row> {
  label: string;
  /** Identifies the filters. The table returns to its first page when it changes. */
  search: string;
  loadPage: (page: { page_size: number, page_token: string }) => Promise<[rows: Row[], nextToken: string]>;
  rowKey: (row: Row) => string;
  /** They have no `value`, because sorting one page would mislead. */
  columns: Column<Row>[];
  actions?: (row: Row, reload: () => void) => ComponentChildren;
  fileName: string;
  toSheet: (rows: Row[]) => Sheet | Promise<Sheet>;
  emptyText?: string;
  /** The filters. */
  children: ComponentChildren;
}

export function PagedTable<Row>({ label, search, loadPage, rowKey, columns, actions, fileName, toSheet, emptyText = common.noMatches, children }: PagedTableProps<Row>): VNode {
  const paging = usePaging(search);
  const token = paging.tokens.at(-1) ?? '';
  const query = useQuery(() => loadPage({ page_size: PAGE_SIZE, page_token: token }), [search, token]);
  async function exportAll(): Promise<Sheet> {
    const { rows, hasMore } = await loadPages((next) => asExport(() => loadPage({ page_size: EXPORT_PAGE_SIZE, page_token: next })), EXPORT_ROWS_MAX);
    if (hasMore) throw new ApiError('OutOfRange', t.tooManyRows(formatNumber(EXPORT_ROWS_MAX)));
    return toSheet(rows);
  }
  return (
    <section class="card campaigns-table" aria-label={label}>
      <div class="filters">
        {children}
        <Button onClick={query.reload}>{t.refresh}</Button>
        <ExportButtons name={fileName} sheet={exportAll} />
      </div>
      <CampaignResult<[Row[], string]> query={query}>
        {([rows]) => <DataTable<Row> label={label} rows={rows} rowKey={rowKey} columns={columns} emptyText={emptyText} actions={actions && ((row) => actions(row, query.reload))} />}
      </CampaignResult>
      <Pager paging={paging} count={query.data?.[0].length} nextToken={query.data?.[1]} />
    </section>
  );
}

/** The filter for one phone number. It applies when the user submits it or empties it. */
export function NumberFilter({ onSearch }: { onSearch: (number: string) => void }): VNode {
  const [text, setText] = useState('');
  return (
    <form class="filters" onSubmit={(event) => {
      event.preventDefault();
      onSearch(text.trim());
    }}>
      <Field label={t.number}>
        {(attributes) => (
          <input {...attributes} type="search" inputMode="tel" maxLength={32} value={text} onInput={({ currentTarget: { value } }) => {
            setText(value);
            if (!value) onSearch('');
          }} />
        )}
      </Field>
      <Button type="submit" icon="search" label={common.search} />
    </form>
  );
}

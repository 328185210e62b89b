// Tables with sorting and paging. `DataTable` does both in the browser, and `TablePage` shows a page that the server has selected.
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { locale } from '../i18n.ts';
import { Button } from './button.tsx';
import { formatNumber } from './format.ts';
import { common } from './messages.ts';
import { foldForSearch } from './search-text.ts';

export interface Column<Row> {
  title: string;
  /** The value for sorting and searching. A column without one, such as a column of checkboxes, cannot be sorted. */
  value?: (row: Row) => string | number;
  /** Renders the cell, if it should not simply show the value. */
  render?: (row: Row) => ComponentChildren;
  /** Renders the heading, if it should not simply show the title. */
  heading?: ComponentChildren;
  /** Explains the column when the pointer rests on its heading. */
  description?: string;
  numeric?: boolean;
}

export interface SortOrder {
  column: number;
  descending?: boolean;
}

/** The sort order and the page that the user has chosen. */
export interface TablePosition {
  sort: SortOrder | undefined;
  page: number;
}

interface TableProps<Row> {
  label: string;
  rows: readonly Row[];
  rowKey: (row: Row) => string;
  /** The first column with a `value` names the row. */
  columns: readonly Column<Row>[];
  /** Renders the controls at the end of a row. */
  actions?: (row: Row) => ComponentChildren;
  /** A row of totals, which stays below the others on every page. */
  footer?: Row;
  /** The text of a table without rows. */
  emptyText?: string;
}

interface DataTableProps<Row> extends TableProps<Row> {
  /** If unset, the rows keep their order until the user sorts them. */
  initialSort?: SortOrder;
  pageSize?: number;
}

interface TablePageProps<Row> extends TableProps<Row> {
  position: TablePosition;
  onMove: (position: TablePosition) => void;
  pageSize: number;
  /** The number of rows before `rows`. It differs from the chosen page while that is loading. */
  offset: number;
  /** The number of rows on all pages. */
  total: number;
}

const collator = new Intl.Collator(locale, { numeric: true });

/** Returns the rows in which each word of the search occurs in some column. */
export function searchRows<Row>(rows: readonly Row[], columns: readonly Column<Row>[], search: string): readonly Row[] {
  const words = foldForSearch(search).split(/\s+/).filter(Boolean);
  if (!words.length) return rows;
  return rows.filter((row) => {
    const text = foldForSearch(columns.map((column) => column.value?.(row)).join('\n'));
    return words.every((word) => text.includes(word));
  });
}

/** Rows whose value is NaN have none, and come last in both directions. */
export function sortRows<Row>(rows: readonly Row[], value: (row: Row) => string | number, rowKey: (row: Row) => string, descending: boolean): Row[] {
  const keyed = rows.map((row) => ({ row, value: value(row), key: rowKey(row) }));
  keyed.sort((left, right) => {
    const order = typeof left.value === 'number' && typeof right.value === 'number' ? left.value - right.value : collator.compare(String(left.value), String(right.value));
    return Number(Number.isNaN(left.value)) - Number(Number.isNaN(right.value)) || (descending ? -order : order) || collator.compare(left.key, right.key);
  });
  return keyed.map(({ row }) => row);
}

export function DataTable<Row>({ rows, initialSort, pageSize = 50, ...table }: DataTableProps<Row>): VNode {
  const [{ sort, page: wantedPage }, setPosition] = useState<TablePosition>({ sort: initialSort, page: 0 });
  const { rowKey } = table;
  const sortValue = sort && table.columns[sort.column]?.value;
  const isDescending = Boolean(sort?.descending);
  // Sorting thousands of rows again is skipped if the caller keeps the rows and both functions the same.
  const sorted = useMemo(() => sortValue ? sortRows(rows, sortValue, rowKey, isDescending) : rows, [rows, sortValue, rowKey, isDescending]);

  const page = Math.min(wantedPage, lastPageOf(rows.length, pageSize));
  const offset = page * pageSize;
  return <TablePage {...table} rows={sorted.slice(offset, offset + pageSize)} position={{ sort, page }} onMove={setPosition} pageSize={pageSize} offset={offset} total={rows.length} />;
}

function lastPageOf(total: number, pageSize: number): number {
  return Math.max(0, Math.ceil(total / pageSize) - 1);
}

/** Holds the position in a table that the server pages. It returns to the first page when `filter` changes. */
export function useTablePosition(filter: string, initialSort?: SortOrder): [TablePosition, (position: TablePosition) => void] {
  const [state, setState] = useState({ sort: initialSort, page: 0, filter });
  useLayoutEffect(() => setState((last) => last.filter === filter ? last : { ...last, page: 0, filter }), [filter]);
  return [{ sort: state.sort, page: state.filter === filter ? state.page : 0 }, (position) => setState({ ...position, filter })];
}

export function TablePage<Row>({ label, rows, rowKey, columns, actions, footer, emptyText = common.none, ...paging }: TablePageProps<Row>): VNode {
  const { position: { sort, page }, onMove, pageSize, offset, total } = paging;
  const lastPage = lastPageOf(total, pageSize);
  // The chosen page ceases to exist if enough rows are removed.
  useLayoutEffect(() => { if (page > lastPage) onMove({ sort, page: lastPage }); });

  const nameColumn = columns.find((column) => column.value) ?? columns[0];
  const cells = (row: Row): VNode[] => columns.map((column, index) => {
    const content = column.render ? column.render(row) : column.value?.(row);
    return column === nameColumn ? <th key={index} scope="row">{content}</th> : <td key={index} class={column.numeric ? 'numeric' : undefined}>{content}</td>;
  });
  const sortBy = (column: number): void => (
    onMove({ sort: { column, descending: sort?.column === column ? !sort.descending : Boolean(columns[column]?.numeric) }, page: 0 }));
  return (
    <>
      <div class="scroll" role="group" aria-label={label} tabIndex={0}>
        <table>
          <thead>
            <tr>
              {columns.map((column, index) => (
                <th key={index} scope="col" class={column.numeric ? 'numeric' : undefined} aria-sort={sort?.column !== index ? undefined : sort.descending ? 'descending' : 'ascending'}>
                  {column.heading ?? (column.value ? <Button variant="plain" title={column.description} onClick={() => sortBy(index)}>{column.title}</Button> : column.title)}
                </th>
              ))}
              {actions && <th scope="col" class="row-actions"><span class="visually-hidden">{common.actions}</span></th>}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr key={rowKey(row)}>
                {cells(row)}
                {actions && <td class="row-actions">{actions(row)}</td>}
              </tr>
            ))}
          </tbody>
          {footer && <tfoot><tr>{cells(footer)}</tr></tfoot>}
        </table>
      </div>
      {!total && <p class="muted">{emptyText}</p>}
      {lastPage > 0 && (
        <p class="pager">
          <span class="muted" role="status">{formatNumber(offset + 1)}–{formatNumber(offset + rows.length)} / {formatNumber(total)}</span>
          <Button icon="left" label={common.previousPage} disabled={page === 0} onClick={() => onMove({ sort, page: page - 1 })} />
          <Button icon="right" label={common.nextPage} disabled={page === lastPage} onClick={() => onMove({ sort, page: page + 1 })} />
        </p>
      )}
    </>
  );
}

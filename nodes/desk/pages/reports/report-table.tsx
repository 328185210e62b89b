// A card with a sortable table, its export buttons and the definitions of its columns.
import { Fragment, type ComponentChildren, type VNode } from 'preact';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Sheet } from '../ui/export.ts';
import { AgainstGoal, formatAgainstGoal } from '../ui/goal.tsx';
import { useNames } from '../ui/names.ts';
import { formatValue, toSheet, type NumberColumn, type ReportColumn } from './columns.ts';
import { linkOf } from './contact-links.ts';
import { t } from './messages.ts';

interface ReportTableProps<Row> {
  title: string;
  fileName: string;
  columns: readonly ReportColumn<Row>[];
  rows: readonly Row[];
  rowKey: (row: Row) => string;
  /** The sum of the rows, which is shown if there are several. */
  total?: Row;
  /** Whether more rows are still loading. The total and the export are not offered until then. */
  isPartial?: boolean;
  /** Builds the exported table, if it has more rows than the page has loaded. */
  sheet?: () => Promise<Sheet>;
  pageSize?: number;
  /** Notes below the table. */
  children?: ComponentChildren;
}

export function ReportTable<Row>({ title, fileName, columns, rows, rowKey, total, isPartial, sheet, pageSize, children }: ReportTableProps<Row>): VNode {
  const names = useNames();
  const footer = rows.length > 1 && !isPartial ? total : undefined;
  const definitions = columns.flatMap((column) => (column.format && column.definition ? [column] : []));
  return (
    <section class="card reports-table" aria-label={title}>
      <CardHeader title={title}>
        {rows.length > 0 && !isPartial && <ExportButtons name={fileName} sheet={sheet ?? (() => names.complete(() => toSheet(columns, footer ? [...rows, footer] : rows)))} />}
      </CardHeader>
      <DataTable label={title} columns={columns.map(tableColumn)} rows={rows} rowKey={rowKey} footer={footer} emptyText={t.noData} pageSize={pageSize} />
      {children}
      {definitions.length > 0 && (
        <details>
          <summary>{t.definitions}</summary>
          <dl class="details">{definitions.map((column) => <Fragment key={column.title}><dt>{column.title}</dt><dd>{column.definition}</dd></Fragment>)}</dl>
        </details>
      )}
    </section>
  );
}

export function CardHeader({ title, children }: { title: string, children: ComponentChildren }): VNode {
  return <div class="reports-card-header"><h2>{title}</h2>{children}</div>;
}

/** Shows a value with the link to its calls, and against its goal. */
export function FigureValue<Row>({ column, row }: { column: NumberColumn<Row>, row: Row }): VNode {
  const value = column.value(row);
  const goal = column.goal?.(row);
  const link = linkOf(column, row);
  const text = value !== undefined && goal !== undefined ? formatAgainstGoal(value, goal) : formatValue(column.format, value);
  const content = link ? <a {...link}>{text}</a> : <span title={column.definition}>{text}</span>;
  return <AgainstGoal ratio={value} goal={goal}>{content}</AgainstGoal>;
}

export function tableColumn<Row>(column: ReportColumn<Row>): Column<Row> {
  if (!column.format) return column;
  const { title, format, value, comparison, definition } = column;
  const render = (row: Row): VNode => (
    <>
      <FigureValue column={column} row={row} />
      {comparison && <span class="reports-comparison"><span class="visually-hidden">{t.comparison}: </span>{formatValue(format, comparison(row))}</span>}
    </>
  );
  return { title, description: definition, numeric: true, value: (row) => value(row) ?? NaN, render };
}

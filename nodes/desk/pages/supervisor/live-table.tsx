// A card with a table of live rows, and the parts that its cells share.
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useReducer, useRef } from 'preact/hooks';
import { useApp } from '../shell/app-context.ts';
import { DataTable, type Column, type SortOrder } from '../ui/data-table.tsx';
import { formatNumber } from '../ui/format.ts';
import { MenuButton, type MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { SeverityIcon } from './severity-icon.tsx';
import type { Severity } from './thresholds.ts';

export interface RowFilter {
  search: string;
  onlyAlerts: boolean;
}

interface LiveTableProps<Row> {
  title: string;
  emptyText: string;
  filter: RowFilter;
  /** Returns the current rows. */
  rows: () => Row[];
  rowKey: (row: Row) => string;
  searchText: (row: Row) => string;
  hasAlert?: (row: Row) => boolean;
  columns: Column<Row>[];
  initialSort: SortOrder;
  actions?: (row: Row) => ComponentChildren;
}

const PAGE_SIZE = 25;
/** Rows cross thresholds without a server update, so the table is also rendered at this interval. */
const REFRESH_MS = 1000;

export function LiveTable<Row>({ title, emptyText, filter, rows, searchText, hasAlert, ...table }: LiveTableProps<Row>): VNode {
  const { live } = useApp();
  const card = useRef<HTMLElement>(null);
  const [, rerender] = useReducer((count: number, _action: void) => count + 1, 0);
  useLayoutEffect(() => {
    // The rows stand still while a menu is open, because a row that moves would close its menu.
    const update = (): void => { if (!card.current?.querySelector(':popover-open')) rerender(); };
    const timer = setInterval(update, REFRESH_MS);
    live.addEventListener('change', update);
    return () => {
      clearInterval(timer);
      live.removeEventListener('change', update);
    };
  }, [live, rerender]);
  const words = filter.search.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = (text: string): boolean => words.every((word) => text.includes(word));
  const all = rows();
  const found = all.filter((row) => (!filter.onlyAlerts || hasAlert?.(row)) && (!words.length || matches(searchText(row).toLowerCase())));
  return (
    <section ref={card} class="card" aria-label={title}>
      <h2>{title}: {formatNumber(found.length)}</h2>
      <DataTable {...table} label={title} rows={found} pageSize={PAGE_SIZE} emptyText={!live.updatedAtMs ? common.loading : all.length ? common.noMatches : emptyText} />
    </section>
  );
}

/** A cell's value, marked if it breaches a threshold. The style sheet then highlights the whole row. */
export function Measured({ severity, children }: { severity: Severity, children: ComponentChildren }): VNode {
  return <span class="supervisor-measured" data-severity={severity}><SeverityIcon severity={severity} />{children}</span>;
}

export function RowMenu({ name, items }: { name: string, items: () => (MenuItem | false)[] }): VNode {
  return <MenuButton icon="more" variant="plain" label={`${common.actions}: ${name}`} items={items} />;
}

/** Returns the display name of an agent, a queue or a schedule. */
export function titleOf(row: { name: string, title: string }): string {
  return row.title || row.name;
}

/** Returns the display name of the row with this name. A row that the user cannot see keeps its name. */
export function titleIn(rows: ReadonlyMap<string, { title: string }>, name: string): string {
  return rows.get(name)?.title || name;
}

// Cards with tables of live rows, and the parts that their cells share.
import type { ComponentChildren, RefObject, VNode } from 'preact';
import { useLayoutEffect, useReducer, useRef } from 'preact/hooks';
import { queryKey, type LiveQuery, type ViewPage } from '../api/live-view.ts';
import type { DeskAgent, Session, ViewColumn } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { TablePage, useTablePosition, type Column, type SortOrder } from '../ui/data-table.tsx';
import { formatNumber } from '../ui/format.ts';
import { MenuButton, type MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { SeverityIcon } from './severity-icon.tsx';
import type { Severity } from './thresholds.ts';

export interface RowFilter {
  search: string;
  onlyAlerts: boolean;
}

export const NO_FILTER: RowFilter = { search: '', onlyAlerts: false };

/** A column that the server sorts. One without `order` must have no `value` either. */
export interface LiveColumn<Row> extends Column<Row> {
  order?: ViewColumn;
  /** Whether the column ascends when `order` descends, as a time of day does when its age is sorted. */
  isReversed?: boolean;
}

interface LiveTableProps<Row> {
  title: string;
  emptyText: string;
  viewId: string;
  filter: RowFilter;
  /** The table and its filters. The order and the page are added here. */
  query: LiveQuery;
  rows: (page: ViewPage) => Row[];
  rowKey: (row: Row) => string;
  columns: LiveColumn<Row>[];
  initialSort: SortOrder;
  pageSize?: number;
  actions?: (row: Row) => ComponentChildren;
  /** The controls beside the heading. */
  children?: ComponentChildren;
}

export const PAGE_SIZE = 25;
/** The pixels that the overview needs apart from its rows, with a line of alerts. */
const OVERVIEW_HEIGHT_USED = 500;
const OVERVIEW_ROW_HEIGHT = 29;
const OVERVIEW_ROWS_MIN = 7;
/** Rows cross thresholds without a server update, so the table is also rendered at this interval. */
const REFRESH_MS = 1000;

/** The overview fits the window, so its pages have only the rows that are visible without scrolling. */
export function pageSizeOf(isCompact = false): number {
  const fitting = Math.floor((innerHeight - OVERVIEW_HEIGHT_USED) / OVERVIEW_ROW_HEIGHT);
  return isCompact ? Math.min(PAGE_SIZE, Math.max(OVERVIEW_ROWS_MIN, fitting)) : PAGE_SIZE;
}

/** A table that the server searches, sorts and pages. */
export function LiveTable<Row>({ title, emptyText, viewId, filter, query, rows, initialSort, pageSize = PAGE_SIZE, children, ...table }: LiveTableProps<Row>): VNode {
  const { live } = useApp();
  const card = useLiveCard();
  const [position, setPosition] = useTablePosition(queryKey(query), initialSort);
  const sortColumn = position.sort && table.columns[position.sort.column];
  const order_by = sortColumn?.order ? [{ column: sortColumn.order, descending: Boolean(position.sort?.descending) !== Boolean(sortColumn.isReversed) }] : [];
  const { page } = useOpenView(live, viewId, { ...query, order_by, offset: position.page * pageSize, limit: pageSize });

  const total = page?.total ?? 0;
  return (
    <section ref={card} class="card" aria-label={title}>
      <CardHeading title={`${title}: ${formatNumber(total)}`}>{children}</CardHeading>
      <TablePage {...table} label={title} rows={page ? rows(page) : []} position={position} onMove={setPosition} pageSize={pageSize} offset={page?.query.offset ?? 0} total={total}
        emptyText={!page ? common.loading : page.unfilteredTotal && (filter.search || filter.onlyAlerts) ? common.noMatches : emptyText} />
    </section>
  );
}

export function CardHeading({ title, children }: { title: string, children: ComponentChildren }): VNode {
  return <div class="supervisor-heading"><h2>{title}</h2>{children}</div>;
}

/** Renders a table's card again when the live state changes, and returns the reference for the card's element. A whole page need not use it. */
export function useLiveCard(): RefObject<HTMLElement | null> {
  const { live } = useApp();
  const card = useRef<HTMLElement>(null);
  const [, rerender] = useReducer((count: number, _action: void) => count + 1, 0);
  useLayoutEffect(() => {
    // The rows stand still while a menu is open, because a row that moves would close its menu.
    const update = (): void => { if (!(card.current ?? document).querySelector(':popover-open')) rerender(); };
    const timer = setInterval(update, REFRESH_MS);
    live.addEventListener('change', update);
    return () => {
      clearInterval(timer);
      live.removeEventListener('change', update);
    };
  }, [live, rerender]);
  return card;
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

/** Returns an agent's display name, followed by the login if one of `others` has the same display name. */
export function distinctTitleOf(agent: DeskAgent, others: readonly DeskAgent[] = []): string {
  const title = titleOf(agent);
  return others.some((other) => other.name !== agent.name && titleOf(other) === title) ? `${title} (${agent.name})` : title;
}

/** Returns the display name of a queue. */
export function queueTitle({ queues }: Session, name: string): string {
  return (Object.hasOwn(queues, name) && queues[name]) || name;
}

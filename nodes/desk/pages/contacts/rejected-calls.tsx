// The calls that were turned away. Totals by cause come first, so that a flood cannot hide the other causes on later pages.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { RefusedCall } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { dateTimeOf } from '../ui/days.ts';
import { QueryResult } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Sheet } from '../ui/export.ts';
import { formatDateTime, formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { FilterForm } from './filter-form.tsx';
import { t as contacts } from './messages.ts';
import { causes, t } from './rejected-messages.ts';

/** The placeholder for dialled numbers that the gateway does not keep. */
const OTHER_NUMBERS = 'others';

type CauseTotal = Pick<RefusedCall, 'cause' | 'times' | 'last_ms'>;

export function readRejectedFilters(query: URLSearchParams): { cause: string } {
  const cause = query.get('cause') ?? '';
  return { cause: Object.hasOwn(causes, cause) ? cause : '' };
}

export function RejectedCallsLink(): VNode | null {
  const { session } = useApp();
  return can(session, 'Admin/ListRejectedCalls') ? <a class="button" href={routeTo(['contacts', 'rejected-calls'])}>{t.rejectedCalls}</a> : null;
}

export function RejectedCalls({ filters, backRoute }: { filters: { cause: string }, backRoute: string }): VNode {
  const { session: { zone } } = useApp();
  const query = useQuery(() => rpc('Admin/ListRejectedCalls', filters), [filters.cause]);
  const rows = query.data?.rejected_calls ?? [];
  const columns = callColumns(rows, zone);
  const sheet = (): Sheet => [columns.map(({ title }) => title), ...rows.map((row) => columns.map((column) => column.value?.(row)))];
  return (
    <>
      <div class="page-header">
        <a class="button" href={backRoute}><Icon name="left" />{contacts.contacts}</a>
        <h1>{t.rejectedCalls}</h1>
        {rows.length > 0 && <ExportButtons name="rejected-calls" sheet={sheet} />}
      </div>
      <p class="muted">{t.introduction}</p>
      <FilterForm fields={[{ name: 'cause', label: t.reason, choices: Object.entries(causes) }]} values={filters} errors={{}} onSearch={query.reload} />
      {!filters.cause && rows.length > 0 && (
        <section class="card contacts-table">
          <DataTable label={t.summary} rows={totalsByCause(rows)} rowKey={(total) => total.cause} columns={totalColumns()} />
        </section>
      )}
      <section class="card contacts-table">
        <QueryResult query={query}>
          {() => (
            <DataTable label={t.rejectedCalls} rows={rows.map((row, position) => ({ ...row, position }))} rowKey={(row) => String(row.position)} columns={columns}
              emptyText={filters.cause ? common.noMatches : t.none} />
          )}
        </QueryResult>
      </section>
    </>
  );
}

/** `rows` are sorted newest first, and so are the totals. */
function totalsByCause(rows: readonly RefusedCall[]): CauseTotal[] {
  const totals = new Map<string, CauseTotal>();
  for (const { cause, times, last_ms } of rows) {
    const total = totals.get(cause) ?? { cause, times: 0, last_ms };
    totals.set(cause, { ...total, times: total.times + times });
  }
  return [...totals.values()];
}

function totalColumns(): Column<CauseTotal>[] {
  const link = ({ cause }: CauseTotal): VNode => <a href={routeTo(['contacts', 'rejected-calls'], { cause })}>{labelOf(causes, cause)}</a>;
  return [
    { title: t.reason, value: (total) => labelOf(causes, total.cause), render: link },
    { title: t.calls, value: (total) => total.times, render: (total) => formatNumber(total.times), numeric: true },
    { title: t.latest, value: (total) => total.last_ms, render: (total) => formatDateTime(total.last_ms) },
  ];
}

function callColumns(rows: readonly RefusedCall[], zone: string): Column<RefusedCall>[] {
  const time = (title: string, field: 'first_ms' | 'last_ms'): Column<RefusedCall> => (
    { title, value: (row) => dateTimeOf(row[field], zone), render: (row) => formatDateTime(row[field]) }
  );
  // The caller IDs of calls that have a record are in the contact search.
  const number = (row: RefusedCall): VNode | string => {
    if (row.number === OTHER_NUMBERS) return t.otherNumbers;
    return row.has_cdr ? <a href={routeTo(['contacts'], { number: row.number })}>{row.number}</a> : row.number;
  };
  // Only the tenant `main` is told where calls came from.
  const origin: Column<RefusedCall>[] = [{ title: t.trunk, value: (row) => row.trunk }, { title: t.source, value: (row) => row.source }];
  return [
    time(t.latest, 'last_ms'),
    { title: t.reason, value: (row) => labelOf(causes, row.cause) },
    { title: contacts.dialledNumber, value: (row) => row.number, render: number },
    { title: t.calls, value: (row) => row.times, render: (row) => formatNumber(row.times), numeric: true },
    time(t.first, 'first_ms'),
    ...rows.some((row) => row.source) ? origin : [],
    { title: t.gateway, value: (row) => row.gateway },
    { title: t.sipStatus, value: (row) => String(row.sip_status || '') },
    { title: t.details, value: (row) => row.reason, render: (row) => <div class="health-details" lang="en">{row.reason}</div> },
  ];
}

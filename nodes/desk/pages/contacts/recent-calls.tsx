// Searches the call records that the nodes hold, for clusters without a history database.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { CallInfo, CallList, SearchCursor } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { addDays, dateTimeOf, startOfDay } from '../ui/days.ts';
import { QueryResult } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Sheet } from '../ui/export.ts';
import { formatDateTime, formatNumber, formatRoundedDuration } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { filterErrors, type Filters } from './contact-filters.ts';
import { FilterForm, type FilterField } from './filter-form.tsx';
import { outcomes, t } from './messages.ts';
import { RejectedCallsLink } from './rejected-calls.tsx';
import { ResultBadge } from './result-badge.tsx';

/** The maximum number of results, newest first. Users find older calls by choosing a period. */
const CALLS_MAX = 1000;

export function RecentCalls({ filters }: { filters: Filters }): VNode {
  const [{ session: { zone } }, names, search] = [useApp(), useNames(), JSON.stringify(filters)];
  const shownSearch = useRef('');
  useLayoutEffect(() => {
    shownSearch.current = search;
    return () => { shownSearch.current = ''; };
  }, [search]);
  const query = useQuery(() => searchCalls(filters, zone, () => shownSearch.current === search), [search, zone]);
  const fields: FilterField[] = [
    { name: 'caller', label: t.callerNumber, type: 'tel' },
    { name: 'agent', label: common.agent, type: 'agent' },
    { name: 'queue', label: common.queue, choices: names.queues },
    { name: 'outcome', label: t.outcome, choices: Object.entries(outcomes) },
    { name: 'from', label: t.from, type: 'date' },
    { name: 'to', label: t.to, type: 'date' },
  ];
  const columns: Column<CallInfo>[] = [
    { title: t.ended, value: (call) => dateTimeOf(call.ended_ms, zone), render: (call) => <a href={routeTo(['contacts', call.call])}>{formatDateTime(call.ended_ms)}</a> },
    { title: common.caller, value: (call) => call.caller || t.unknownCaller },
    { title: t.dialledNumber, value: (call) => call.number },
    { title: common.queue, value: (call) => names.queue(call.queue) },
    { title: common.agent, value: (call) => names.agent(call.agent) },
    { title: t.waitTime, value: (call) => Math.round(call.waited_ms / 1000), render: (call) => formatRoundedDuration(call.waited_ms), numeric: true },
    { title: t.outcome, value: (call) => labelOf(outcomes, call.outcome), render: (call) => <ResultBadge call={{ outcome: call.outcome }} /> },
  ];
  const sheet = (): Sheet => [
    columns.map(({ title, numeric }) => (numeric ? `${title} (${t.secondsUnit})` : title)),
    ...(query.data?.calls ?? []).map((call) => columns.map((column) => column.value?.(call))),
  ];
  return (
    <>
      <div class="page-header">
        <h1>{t.contacts}</h1>
        <RejectedCallsLink />
        {Boolean(query.data?.calls.length) && <ExportButtons name="contacts" sheet={() => names.complete(sheet)} />}
      </div>
      <p class="info-box">{t.limitedSearch(formatNumber(CALLS_MAX))}</p>
      <FilterForm fields={fields} values={filters} errors={filterErrors(filters)} onSearch={query.reload} />
      <section class="card contacts-table">
        <QueryResult query={query}>
          {({ calls, sinceMs }) => (
            <>
              <DataTable label={t.contacts} rows={calls} rowKey={(call) => `${call.call} ${call.ended_ms}`} columns={columns} emptyText={common.noMatches} />
              {sinceMs > 0 && <p class="muted">{t.availableFrom} {formatDateTime(sinceMs)}</p>}
            </>
          )}
        </QueryResult>
      </section>
    </>
  );
}

/** Each response covers a part of the records, and returns a cursor for the next part. */
async function searchCalls({ caller, agent, queue, outcome, from, to }: Filters, zone: string, isWanted: () => boolean): Promise<{ calls: CallInfo[], sinceMs: number }> {
  const period = { from_ms: from ? startOfDay(from, zone) : 0, until_ms: to ? startOfDay(addDays(to, 1), zone) : 0 };
  const found = { calls: [] as CallInfo[], sinceMs: 0 };
  if (filterErrors({ from, to }).to) return found;
  for (let search: Partial<SearchCursor> | undefined = {}; search && found.calls.length < CALLS_MAX && isWanted();) {
    const response: CallList = await rpc('Admin/ListCalls', { ended: true, limit: CALLS_MAX, search, caller, agent, queue, ...period });
    found.calls.push(...response.calls.filter((call) => !outcome || call.outcome === outcome).slice(0, CALLS_MAX - found.calls.length));
    [search, found.sinceMs] = [response.rest, response.since_ms];
  }
  return found;
}

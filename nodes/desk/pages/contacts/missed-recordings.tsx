// The report of the calls that should have been recorded and were not.
import type { VNode } from 'preact';
import { asExport, rpc } from '../api/client.ts';
import type { ListMissedRecordingsRequest, MissedRecording } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { addDays, dateTimeOf } from '../ui/days.ts';
import { QueryResult, showError } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Cell, Sheet } from '../ui/export.ts';
import { formatDateTime, formatNumber, formatRoundedDuration } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { useNames, type Names } from '../ui/names.ts';
import { filterErrors, readDate } from './contact-filters.ts';
import { EXPORT_PAGE_SIZE, EXPORT_ROWS_MAX } from './contact-list.tsx';
import { FilterForm, type FilterField } from './filter-form.tsx';
import { directions, player, t as contacts } from './messages.ts';
import { reasons, t } from './missed-messages.ts';
import { PAGE_SIZE, Pager, type Paging } from './paging.tsx';

/** `from` and `to` are dates, and `to` is included. */
export type MissedFilters = Record<'reason' | 'agent' | 'queue' | 'from' | 'to', string>;

const DURATIONS = [
  [player.recording, 'recording_ms'], [player.stopped, 'stopped_ms'], [player.paused, 'paused_ms'], [player.oneWay, 'one_way_ms'], [player.gap, 'gap_ms'],
] as const;

export function readMissedFilters(query: URLSearchParams): MissedFilters {
  const read = (name: string): string => query.get(name)?.trim() ?? '';
  const reason = Object.hasOwn(reasons, read('reason')) ? read('reason') : '';
  return { reason, agent: read('agent'), queue: read('queue'), from: readDate(read('from')), to: readDate(read('to')) };
}

export function MissedRecordings({ filters, paging, backRoute }: { filters: MissedFilters, paging: Paging, backRoute: string }): VNode {
  const [{ session }, names, errors] = [useApp(), useNames(), filterErrors(filters)];
  const [isValid, pageToken] = [!Object.keys(errors).length, paging.tokens.at(-1) ?? ''];
  const query = useQuery(
    async () => (isValid ? rpc('History/ListMissedRecordings', { ...requestOf(filters), page_size: PAGE_SIZE, page_token: pageToken }) : { calls: [], next_page_token: '' }),
    [JSON.stringify(filters), pageToken],
  );
  const fields: FilterField[] = [
    { name: 'reason', label: t.reason, choices: Object.entries(reasons) },
    { name: 'agent', label: common.agent, type: 'agent' },
    { name: 'queue', label: common.queue, choices: names.queues },
    { name: 'from', label: contacts.from, type: 'date' },
    { name: 'to', label: contacts.to, type: 'date' },
  ];
  return (
    <>
      <div class="page-header">
        <a class="button" href={backRoute}><Icon name="left" />{contacts.contacts}</a>
        <h1>{t.missedRecordings}</h1>
        {Boolean(query.data?.calls.length) && <ExportButtons name="missed-recordings" sheet={() => exportCalls(filters, names, session.zone)} />}
      </div>
      <p class="muted">{t.introduction}</p>
      <FilterForm fields={fields} values={filters} errors={errors} onSearch={query.reload} />
      <section class="card contacts-table">
        <QueryResult query={query}>
          {({ calls }) => (
            <DataTable label={t.missedRecordings} rows={calls} rowKey={(call) => `${call.call_id} ${call.started_at_ms}`} columns={columns(names)}
              pageSize={PAGE_SIZE} emptyText={Object.values(filters).some(Boolean) ? common.noMatches : t.none} />
          )}
        </QueryResult>
        <Pager paging={paging} count={query.data?.calls.length} nextToken={query.data?.next_page_token} />
      </section>
    </>
  );
}

function requestOf({ to, ...rest }: MissedFilters): Partial<ListMissedRecordingsRequest> {
  return { ...rest, until: to && addDays(to, 1) };
}

function reasonsOf(call: MissedRecording): string {
  return call.reasons.map((reason) => labelOf(reasons, reason)).join(', ');
}

function columns(names: Names): Column<MissedRecording>[] {
  // A recording can outlive its contact, and then there is no page to link to.
  const start = (call: MissedRecording): VNode | string => {
    const time = formatDateTime(call.started_at_ms);
    return call.contact_id ? <a href={routeTo(['contacts', call.call_id], { contact: String(call.contact_id) })}>{time}</a> : time;
  };
  return [
    { title: contacts.started, render: start },
    { title: common.caller, render: (call) => call.caller || contacts.unknownCaller },
    { title: common.queue, render: (call) => names.queue(call.queue) },
    { title: common.agent, render: (call) => names.agent(call.agent) },
    { title: t.reason, render: reasonsOf },
    ...DURATIONS.map(([title, field]) => ({ title, render: (call: MissedRecording) => (call[field] ? formatRoundedDuration(call[field]) : ''), numeric: true })),
  ];
}

async function exportCalls(filters: MissedFilters, names: Names, zone: string): Promise<Sheet> {
  type SheetColumn = [title: string, cell: (call: MissedRecording) => Cell];
  const cells: SheetColumn[] = [
    [`${contacts.started} (${zone || 'UTC'})`, (call) => dateTimeOf(call.started_at_ms, zone)],
    [contacts.direction, (call) => labelOf(directions, call.direction)],
    [common.caller, (call) => call.caller],
    [contacts.dialledNumber, (call) => call.number],
    [common.queue, (call) => names.queue(call.queue)],
    [common.agent, (call) => names.agent(call.agent)],
    [t.reason, reasonsOf],
    ...DURATIONS.map(([title, field]): SheetColumn => [`${title} (${contacts.secondsUnit})`, (call) => call[field] / 1000]),
    [contacts.callId, (call) => call.call_id],
  ];
  const rows: Cell[][] = [cells.map(([title]) => title)];
  let token = '';
  do {
    const page = await asExport(() => rpc('History/ListMissedRecordings', { ...requestOf(filters), page_size: EXPORT_PAGE_SIZE, page_token: token }));
    rows.push(...await names.complete(() => page.calls.map((call) => cells.map(([, cell]) => cell(call)))));
    token = page.next_page_token;
  } while (token && rows.length <= EXPORT_ROWS_MAX);
  if (token) showError(contacts.exportLimited(formatNumber(rows.length - 1)));
  return rows;
}

// The Audit log section: who did what in this tenant, searched and paged on the server.
import type { VNode } from 'preact';
import { asExport, rpc } from '../api/client.ts';
import type { AuditEntry, ListAuditEntriesRequest } from '../api/types.ts';
import { valueLabel } from '../config/labels.ts';
import { filterErrors, readDate } from '../contacts/contact-filters.ts';
import { EXPORT_PAGE_SIZE, EXPORT_ROWS_MAX } from '../contacts/contact-list.tsx';
import { FilterForm, type FilterField } from '../contacts/filter-form.tsx';
import { t as contacts } from '../contacts/messages.ts';
import { PAGE_SIZE, Pager, usePaging } from '../contacts/paging.tsx';
import { labelOf } from '../i18n.ts';
import { sectionTitles } from '../shell/messages.ts';
import { useRoute } from '../shell/router.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { addDays, dateTimeOf } from '../ui/days.ts';
import { QueryResult, showError } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Cell, Sheet } from '../ui/export.ts';
import { formatDateTime, formatNumber, formatTimestamp, timeZone } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { actionLabels, areaTitles, failureLabels, t } from './messages.ts';

/** `from` and `to` are dates, and `to` is included. */
type Filters = Record<'search' | 'user' | 'area' | 'result' | 'from' | 'to', string>;

/** How the methods of each area start. */
const AREA_METHODS: Record<keyof typeof areaTitles, string[]> = {
  configuration: ['Admin.Apply', 'Admin.Delete', 'Admin.RestoreVersion', 'FlowDrafts.', 'Alerts.', 'Preferences.', 'Webhooks.', 'Secrets.'],
  logins: ['Desk.LogIn', 'Desk.EndSession', 'Desk.CreateEmbedSession'],
  roles: ['Users.ChangeAccess'],
  access: ['Users.', 'Scim.', 'Tokens.', 'Desk.EndSession', 'Desk.CreateEmbedSession', 'Desk.ResetSso', 'Desk.ChangePassword', 'Desk.SetPassword', 'Desk.SetScreen'],
  searches: [
    'History.', 'Recordings.ListRecordings', 'Transcripts.SearchTranscripts', 'Conversations.SearchConversations', 'Quality.ListEvaluations', 'Sms.ListSms',
    'Campaigns.List', 'Shifts.ListShifts', 'Shifts.GetAdherenceReport', 'AuditLog.List', 'Users.ListAccess',
  ],
  recordings: ['Recording', 'Retention.', 'Transcripts.', 'Erasure.', 'Messages.'],
  monitoring: ['Admin.MonitorCall', 'Admin.FollowAgent', 'Admin.StopMonitoring', 'Monitoring.'],
  calls: ['Admin.ChangeAgent', 'Admin.ActOnCall', 'Admin.HangUpCall', 'Admin.Switch', 'Agents.', 'Staffing.', 'Desk.SetNotice'],
  conversations: ['Conversations.'],
  campaigns: ['Campaigns.', 'Sms.'],
  quality: ['Quality.'],
  planning: ['Forecasts.', 'Shifts.'],
  system: ['AuditLog.Expire', 'Cluster.', 'Backup.', 'HistoryDatabase.', 'Steward.', 'Admin.DrainGateway', 'Admin.AddStatistics', 'Admin.ResendReport'],
};

const FIELDS: FilterField[] = [
  { name: 'search', label: t.text, type: 'search' },
  { name: 'user', label: t.user, type: 'agent' },
  { name: 'area', label: t.area, choices: Object.entries(areaTitles) },
  { name: 'result', label: t.result, choices: [['failed', t.onlyFailed]] },
  { name: 'from', label: contacts.from, type: 'date' },
  { name: 'to', label: contacts.to, type: 'date' },
];

const COLUMNS: Column<AuditEntry>[] = [
  { title: common.time, render: (entry) => formatTimestamp(entry.at_ms) },
  { title: t.user, render: (entry) => <span title={[entry.user, roleOf(entry), entry.client_address].filter(Boolean).join(', ')}>{userOf(entry)}</span> },
  { title: t.action, render: (entry) => <span title={entry.method}>{actionOf(entry)}</span> },
  { title: t.details, render: detailsOf },
  { title: t.result, render: (entry) => <span class={`badge ${entry.outcome.startsWith('done') ? 'success' : 'warning'}`}>{resultOf(entry)}</span> },
];

export default function AuditPage(): VNode {
  const filters = readFilters(useRoute().query);
  const [errors, key] = [filterErrors(filters), JSON.stringify(filters)];
  const paging = usePaging(key);
  const pageToken = paging.tokens.at(-1) ?? '';
  const query = useQuery(async () => Object.keys(errors).length
    ? { entries: [], next_page_token: '', searched_since_ms: 0 }
    : rpc('AuditLog/ListAuditEntries', { ...requestOf(filters), page_size: PAGE_SIZE, page_token: pageToken }), [key, pageToken]);
  return (
    <div class="page">
      <div class="page-header">
        <h1>{sectionTitles.audit}</h1>
        {Boolean(query.data?.entries.length) && <ExportButtons name="audit-log" sheet={() => exportEntries(filters)} />}
      </div>
      <FilterForm fields={FIELDS} values={filters} errors={errors} onSearch={query.reload} />
      {Boolean(query.data?.searched_since_ms) && <p class="info-box">{t.searchedSince(formatDateTime(query.data?.searched_since_ms ?? 0))}</p>}
      <section class="card audit-table">
        <QueryResult query={query}>
          {({ entries }) => (
            <DataTable label={sectionTitles.audit} rows={entries} rowKey={(entry) => `${entry.at_ms} ${entry.number}`} columns={COLUMNS} pageSize={PAGE_SIZE}
              emptyText={Object.values(filters).some(Boolean) ? common.noMatches : t.empty} />
          )}
        </QueryResult>
        <Pager paging={paging} count={query.data?.entries.length} nextToken={query.data?.next_page_token} />
      </section>
    </div>
  );
}

function readFilters(query: URLSearchParams): Filters {
  const read = (name: string): string => query.get(name)?.trim() ?? '';
  const area = Object.hasOwn(areaTitles, read('area')) ? read('area') : '';
  return { search: read('search'), user: read('user'), area, result: read('result') && 'failed', from: readDate(read('from')), to: readDate(read('to')) };
}

function requestOf({ search, user, area, result, from, to }: Filters): Partial<ListAuditEntriesRequest> {
  return { search, user, methods: area ? AREA_METHODS[area as keyof typeof areaTitles] : [], failed_only: result !== '', from, until: to && addDays(to, 1) };
}

function userOf({ user, user_title: title }: AuditEntry): string {
  return title || (user === 'somebody' ? t.anonymous : user);
}

function roleOf({ role }: AuditEntry): string {
  return role === 'none' ? '' : valueLabel('role', role);
}

function actionOf({ method, subject }: AuditEntry): string {
  // A search and an export use the same method.
  if (subject.startsWith('export ')) return t.exportData;
  if (Object.hasOwn(actionLabels, method)) return labelOf(actionLabels, method);
  if (subject.startsWith('search ')) return t.searchData;
  const [area] = Object.entries(AREA_METHODS).filter(([id]) => id !== 'searches').find(([, starts]) => starts.some((start) => method.startsWith(start))) ?? [];
  return area ? `${labelOf(areaTitles, area)} (${method})` : method;
}

/** The outcome of a configuration change names its documents, which says more than the size of the request. */
function detailsOf({ method, subject, outcome }: AuditEntry): string {
  const reason = outcome.replace(/^(done|failed|refused)[:,]? ?/, '');
  const remark = outcome.startsWith('failed') && Object.hasOwn(failureLabels, reason) ? labelOf(failureLabels, reason) : reason;
  return method === 'Admin.Apply' && remark ? remark : [subject, remark].filter(Boolean).join(' – ');
}

function resultOf({ outcome }: AuditEntry): string {
  if (outcome.startsWith('done')) return t.done;
  if (outcome.startsWith('refused')) return t.refused;
  return outcome ? t.failed : t.unknown;
}

async function exportEntries(filters: Filters): Promise<Sheet> {
  const zone = timeZone();
  const cells: [title: string, cell: (entry: AuditEntry) => Cell][] = [
    [`${common.time} (${zone})`, (entry) => dateTimeOf(entry.at_ms, zone)],
    [t.user, userOf],
    [t.username, (entry) => entry.user],
    [t.role, roleOf],
    [t.address, (entry) => entry.client_address],
    [t.action, actionOf],
    [t.details, (entry) => entry.subject],
    [t.result, (entry) => entry.outcome],
    [t.method, (entry) => entry.method],
    [t.number, (entry) => entry.number],
  ];
  const rows: Cell[][] = [cells.map(([title]) => title)];
  let token = '';
  do {
    const page = await asExport(() => rpc('AuditLog/ListAuditEntries', { ...requestOf(filters), page_size: EXPORT_PAGE_SIZE, page_token: token }));
    rows.push(...page.entries.map((entry) => cells.map(([, cell]) => cell(entry))));
    token = page.next_page_token;
  } while (token && rows.length <= EXPORT_ROWS_MAX);
  if (token) showError(contacts.exportLimited(formatNumber(rows.length - 1)));
  return rows;
}

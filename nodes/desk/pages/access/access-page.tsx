// The Access review section: who has which rights, how they log in and when they were last active.
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { scopeLabel } from '../admin/token-scopes.tsx';
import { asExport, can, rpc } from '../api/client.ts';
import type { AccessEntry } from '../api/types.ts';
import { notifyDocumentsChanged } from '../config/documents.ts';
import { kindLabel, valueLabel } from '../config/labels.ts';
import { describeError } from '../config/server-errors.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { sectionTitles } from '../shell/messages.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { dateTimeOf } from '../ui/days.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { QueryResult, showError, showToast, withErrorToast } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Cell, Sheet } from '../ui/export.ts';
import { SelectField, TextField } from '../ui/field.tsx';
import { formatDateTime, formatNumber, timeZone } from '../ui/format.ts';
import { useDebounced, useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { kindLabels, methodLabels, refusedActions, statusLabels, t } from './messages.ts';

interface Filters {
  search: string;
  kind: string;
  status: string;
  role: string;
  needsAttention: boolean;
}

const ROLES = ['admin', 'operator', 'auditor', 'supervisor', 'viewer', 'agent'];

const COLUMNS: Column<AccessEntry>[] = [
  { title: t.name, value: ({ name, title }) => title || name },
  { title: t.identifier, value: ({ name }) => name },
  { title: t.kind, value: ({ kind }) => labelOf(kindLabels, kind) },
  { title: common.status, value: ({ status }) => labelOf(statusLabels, status) },
  { title: t.role, value: roleOf },
  { title: t.limits, value: limitsOf },
  { title: t.loginMethods, value: methodsOf },
  { title: t.lastActive, description: t.lastActiveHelp, value: (entry) => entry.last_active_at_ms, render: ({ last_active_at_ms: atMs }) => atMs ? formatDateTime(atMs) : t.notRecorded },
  {
    title: t.remarks,
    value: (entry) => [...warningsOf(entry), ...remarksOf(entry)].join(', '),
    render: (entry) => <>{warningsOf(entry).map((text) => <span key={text} class="badge warning">{text}</span>)} {remarksOf(entry).join(', ')}</>,
  },
];
/** A search for digits must not match the timestamps behind the dates. */
const SEARCHED_COLUMNS = COLUMNS.filter(({ title }) => title !== t.lastActive);

const rowKey = ({ kind, name }: AccessEntry): string => `${kind} ${name}`;

export default function AccessPage(): VNode {
  const { session } = useApp();
  const query = useQuery(() => rpc('Users/ListAccess'), []);
  const [filters, setFilters] = useState<Filters>({ search: '', kind: '', status: '', role: '', needsAttention: false });
  const [search, { kind, status, role, needsAttention }] = [useDebounced(filters.search), filters];
  const rows = useMemo(() => select(query.data?.entries ?? [], { search, kind, status, role, needsAttention }), [query.data, search, kind, status, role, needsAttention]);

  const choice = (key: 'kind' | 'status' | 'role', label: string, options: [value: string, label: string][]): VNode => (
    <SelectField label={label} value={filters[key]} options={[['', t.all], ...options]} onChange={(value) => setFilters({ ...filters, [key]: value })} />);
  const actions = (entry: AccessEntry): VNode | false => entry.status === 'ACCESS_STATUS_DELETED' && (
    <Button icon="undo" label={`${t.reactivate}: ${entry.title || entry.name}`} onClick={() => reactivate(entry).then(query.reload)}>{t.reactivate}</Button>);
  return (
    <div class="page">
      <div class="page-header">
        <h1>{sectionTitles.access}</h1>
        {rows.length > 0 && <ExportButtons name="access-review" sheet={() => exportEntries(filters)} />}
      </div>
      <section class="card">
        <div class="filters" role="search">
          <TextField label={common.search} type="search" value={filters.search} onChange={(text) => setFilters({ ...filters, search: text })} />
          {choice('kind', t.kind, Object.entries(kindLabels))}
          {choice('status', common.status, Object.entries(statusLabels))}
          {choice('role', t.role, ROLES.map((name) => [name, valueLabel('role', name)]))}
          <label class="checkbox"><input type="checkbox" checked={needsAttention} onChange={() => setFilters({ ...filters, needsAttention: !needsAttention })} />{t.onlyWarnings}</label>
        </div>
        <QueryResult query={query}>
          {({ entries }) => (
            <>
              <p class="muted" role="status">{t.shown(formatNumber(rows.length), formatNumber(entries.length))}</p>
              <DataTable label={sectionTitles.access} rows={rows} rowKey={rowKey} columns={COLUMNS} initialSort={{ column: 0 }} emptyText={common.noMatches}
                actions={can(session, 'Users/ReactivateUser') ? actions : undefined} />
            </>
          )}
        </QueryResult>
      </section>
    </div>
  );
}

function select(entries: AccessEntry[], { search, kind, status, role, needsAttention }: Filters): readonly AccessEntry[] {
  const matches = (entry: AccessEntry): boolean => (
    (!kind || entry.kind === kind) && (!status || entry.status === status) && (!role || entry.role === role) && (!needsAttention || warningsOf(entry).length > 0));
  return searchRows(entries.filter(matches), SEARCHED_COLUMNS, search);
}

function roleOf({ role, custom_role: customRole }: AccessEntry): string {
  const builtIn = role && valueLabel('role', role);
  return customRole ? `${customRole} (${builtIn})` : builtIn;
}

function limitsOf({ role_units: units = [], supervised_teams: teams, scopes }: AccessEntry): string {
  return [...units.map((unit) => `${kindLabel('Unit')} ${unit}`), ...teams.map(t.team), ...scopes.map(scopeLabel)].join(', ');
}

function methodsOf(entry: AccessEntry): string {
  return entry.login_methods.map((method) => labelOf(methodLabels, method)).join(', ');
}

/** Returns what an admin must decide about. */
function warningsOf(entry: AccessEntry): string[] {
  return [entry.creator_has_left ? t.creatorHasLeft : '', entry.refused_action && t.refused(labelOf(refusedActions, entry.refused_action))].filter(Boolean);
}

function remarksOf(entry: AccessEntry): string[] {
  return [
    entry.is_emergency_account ? t.emergencyAccount : '',
    entry.is_provisioned ? t.provisioned : '',
    entry.created_by && t.createdBy(entry.created_by),
    entry.expires_at_ms ? t.validUntil(formatDateTime(entry.expires_at_ms)) : '',
  ].filter(Boolean);
}

async function reactivate({ name, title }: AccessEntry): Promise<void> {
  if (!await confirmAction({ title: `${t.reactivate}: ${title || name}`, text: t.reactivateEffect, action: t.reactivate })) return;
  await withErrorToast(async () => {
    const [error] = (await rpc('Users/ReactivateUser', { name })).errors;
    if (error) return showError(describeError(error));
    notifyDocumentsChanged();
    showToast(t.reactivated);
  });
}

/** Loads the list again, so that the file is current and the audit log records the export. */
async function exportEntries(filters: Filters): Promise<Sheet> {
  const zone = timeZone();
  const cells: [title: string, cell: (entry: AccessEntry) => Cell][] = [
    ...SEARCHED_COLUMNS.map(({ title, value }): [string, (entry: AccessEntry) => Cell] => [title, (entry) => value?.(entry)]),
    [`${t.lastActive} (${zone})`, ({ last_active_at_ms: atMs }) => atMs ? dateTimeOf(atMs, zone) : undefined],
  ];
  const { entries } = await asExport(() => rpc('Users/ListAccess'));
  return [cells.map(([title]) => title), ...select(entries, filters).map((entry) => cells.map(([, cell]) => cell(entry)))];
}

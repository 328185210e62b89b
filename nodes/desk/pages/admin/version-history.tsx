// The versions of the configuration, with what each changed, their differences and rollback.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import type { ApplyReply, ConfigVersion, VersionChange } from '../api/types.ts';
import { notifyDocumentsChanged } from '../config/documents.ts';
import { kindLabel } from '../config/labels.ts';
import { changeActions, t as editorText } from '../config/messages.ts';
import { KIND_LABELS } from '../config/value-labels.ts';
import { labelOf, locale } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { SelectField, TextField } from '../ui/field.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useDebounced, useQuery } from '../ui/hooks.ts';
import { MenuButton, type MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { showChangeDialog } from './change-dialog.tsx';
import { t } from './messages.ts';
import { pageTitles } from './titles.ts';

/** The number of documents that a row names. */
const SHOWN_CHANGES_MAX = 3;
const KIND_CHOICES = Object.keys(KIND_LABELS).map((kind) => [kind, kindLabel(kind)] as const).sort((one, other) => one[1].localeCompare(other[1], locale));

function describeChange({ kind, name, title, action, tenant }: VersionChange, ownTenant: string): string {
  return `${kindLabel(kind)} ${title || name}${tenant === ownTenant ? '' : ` (${tenant})`}: ${labelOf(changeActions, action)}`;
}

export function VersionHistory(): VNode {
  const [{ session, refreshSession }, names, route] = [useApp(), useNames(), useRoute()];
  // `name` selects exactly one document. A document's page links to it.
  const [kind = '', name = '', typed = ''] = ['kind', 'name', 'document'].map((key) => route.query.get(key) ?? '');
  const documentSearch = useDebounced(typed.trim());
  const isFiltered = Boolean(kind || name || documentSearch);
  const query = useQuery(async () => (await rpc('Admin/ListVersions', isFiltered ? { kind, name, search: documentSearch } : {})).versions, [kind, name, documentSearch]);
  const [search, setSearch] = useState('');
  const versions = query.data ?? [];
  const isCurrent = (version: ConfigVersion): boolean => !isFiltered && version === versions[0];
  const hasGaps = !isFiltered && versions.some(({ number }, index) => number !== (versions[0]?.number ?? 0) - index);
  const setFilter = (filter: { kind: string, document: string }): void => replaceRoute(routeTo(route.path, filter));

  async function compare(from: number, to: number): Promise<ApplyReply> {
    const reply = await rpc('Admin/GetVersionChanges', { from, to });
    return name ? { ...reply, changes: reply.changes.filter((change) => change.kind === kind && change.name === name) } : reply;
  }

  const showChanges = ({ number }: ConfigVersion): Promise<boolean> => showChangeDialog({ title: `${t.showChanges}: ${number}`, preview: () => compare(number - 1, number) });

  async function restore(number: number): Promise<void> {
    const isRestored = await showChangeDialog({
      title: `${t.restore}: ${t.version} ${number}`,
      preview: () => rpc('Admin/RestoreVersion', { number, dry_run: true }),
      action: { label: t.restore, warning: t.restoreWarning, run: (note) => rpc('Admin/RestoreVersion', { number, note }) },
    });
    if (!isRestored) return;
    notifyDocumentsChanged();
    query.reload();
    await withErrorToast(refreshSession);
  }

  function menuItems(version: ConfigVersion): (MenuItem | false)[] {
    const { number } = version;
    // The unfiltered list of the whole cluster ends with the oldest stored version, which has nothing to be compared with.
    const hasPrevious = isFiltered || Boolean(session.tenant) || version !== versions.at(-1);
    return [
      hasPrevious && { label: t.showChanges, onSelect: () => showChanges(version) },
      !isCurrent(version) && { label: t.changesSince, onSelect: () => showChangeDialog({ title: `${t.changesSince}: ${number}`, preview: () => compare(number, 0) }) },
      !isCurrent(version) && can(session, 'Admin/RestoreVersion') && { label: t.restore, danger: true, onSelect: () => restore(number) },
    ];
  }

  function renderChanges(version: ConfigVersion): VNode | string {
    // A node of the previous release sends only the number.
    const { changes = [], documents } = version;
    if (!changes.length) return documents ? `${t.documents}: ${documents}` : '';
    const shown = changes.slice(0, SHOWN_CHANGES_MAX);
    return (
      <Button variant="plain" class="admin-version-changes" title={t.showChanges} onClick={() => showChanges(version)}>
        {shown.map((change, index) => <span key={index}>{describeChange(change, session.tenant)}</span>)}
        {documents > shown.length && <span class="muted">{editorText.moreChanges(documents - shown.length)}</span>}
      </Button>
    );
  }

  const columns: Column<ConfigVersion>[] = [
    { title: t.version, value: (row) => row.number, render: (row) => <>{row.number} {isCurrent(row) && <span class="badge success">{t.current}</span>}</> },
    { title: common.time, value: (row) => row.at_ms, render: (row) => row.at_ms ? formatTimestamp(row.at_ms) : '' },
    { title: t.changedBy, value: (row) => names.agent(row.by) },
    { title: t.changes, render: renderChanges },
    { title: t.comment, value: (row) => row.note },
  ];
  return (
    <>
      <div class="page-header"><h1>{pageTitles.versions}</h1></div>
      <div class="card admin-versions">
        <div class="admin-version-filters">
          <SelectField label={t.documentKind} value={kind} options={[['', t.allKinds], ...KIND_CHOICES]} onChange={(chosen) => setFilter({ kind: chosen, document: typed })} />
          <TextField label={t.documentName} type="search" maxLength={200} value={name ? names.of(kind, name) : typed} onChange={(text) => setFilter({ kind, document: text })} />
          <TextField label={t.authorOrComment} type="search" value={search} onChange={setSearch} />
        </div>
        <QueryResult query={query}>
          {() => (
            <DataTable label={pageTitles.versions} rows={searchRows(versions, columns, search)} rowKey={(row) => String(row.number)} columns={columns} emptyText={search || isFiltered ? common.noMatches : t.empty}
              actions={(row) => menuItems(row).some(Boolean) && <MenuButton icon="more" variant="plain" label={`${common.actions}: ${t.version} ${row.number}`} items={() => menuItems(row)} />} />
          )}
        </QueryResult>
      </div>
      {hasGaps && <p class="muted">{t.versionGaps}</p>}
    </>
  );
}

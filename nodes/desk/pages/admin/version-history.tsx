// The versions of the whole cluster's configuration, with their differences and rollback.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { ConfigVersion } from '../api/types.ts';
import { notifyDocumentsChanged } from '../config/documents.ts';
import { useApp } from '../shell/app-context.ts';
import { DataTable, searchRows, type Column } from '../ui/data-table.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { MenuButton, type MenuItem } from '../ui/menu.tsx';
import { common } from '../ui/messages.ts';
import { showChangeDialog } from './change-dialog.tsx';
import { t } from './messages.ts';
import { pageTitles } from './titles.ts';

export function VersionHistory(): VNode {
  const { refreshSession } = useApp();
  const query = useQuery(async () => (await rpc('Admin/ListVersions')).versions, []);
  const [search, setSearch] = useState('');
  const versions = query.data ?? [];
  const columns: Column<ConfigVersion>[] = [
    { title: t.version, value: (row) => row.number, render: (row) => <>{row.number} {row === versions[0] && <span class="badge success">{t.current}</span>}</> },
    { title: common.time, value: (row) => row.at_ms, render: (row) => row.at_ms ? formatTimestamp(row.at_ms) : '' },
    { title: t.changedBy, value: (row) => row.by },
    { title: t.comment, value: (row) => row.note },
    { title: t.documents, value: (row) => row.documents, numeric: true },
  ];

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

  function menuItems(version: ConfigVersion): (MenuItem | false | undefined)[] {
    const [previous, isPast] = [versions[versions.indexOf(version) + 1], version !== versions[0]];
    const showChanges = (label: string, from: number, to: number): MenuItem => (
      { label, onSelect: () => showChangeDialog({ title: `${label}: ${version.number}`, preview: () => rpc('Admin/GetVersionChanges', { from, to }) }) }
    );
    return [
      previous && showChanges(t.showChanges, previous.number, version.number),
      isPast && showChanges(t.changesSince, version.number, 0),
      isPast && { label: t.restore, danger: true, onSelect: () => restore(version.number) },
    ];
  }

  return (
    <>
      <div class="page-header"><h1>{pageTitles.versions}</h1></div>
      <div class="card">
        <input type="search" class="admin-search" aria-label={common.search} placeholder={common.search} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
        <QueryResult query={query}>
          {() => (
            <DataTable label={pageTitles.versions} rows={searchRows(versions, columns, search)} rowKey={(row) => String(row.number)} columns={columns} emptyText={search ? common.noMatches : t.empty}
              actions={(row) => versions.length > 1 && <MenuButton icon="more" variant="plain" label={`${common.actions}: ${t.version} ${row.number}`} items={() => menuItems(row)} />} />
          )}
        </QueryResult>
      </div>
    </>
  );
}

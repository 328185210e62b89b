// The numbers that campaigns never call or text.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, can, rpc } from '../api/client.ts';
import type { DoNotCallEntry } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { showToast, withErrorToast } from '../ui/errors.tsx';
import { useNames } from '../ui/names.ts';
import { formatDateTime } from '../ui/format.ts';
import { showListImportDialog } from './list-import-dialog.tsx';
import { DO_NOT_CALL_IMPORT } from './list-import.ts';
import { doNotCallSources, t } from './messages.ts';
import { lookUpNumber } from './number-lookup.tsx';
import { NumberFilter, PagedTable } from './paged-table.tsx';
import { doNotCallSheet } from './result-sheets.ts';

/** The server rejects longer reasons. */
const REASON_LENGTH_MAX = 200;

async function addNumber(): Promise<void> {
  const entry = await showForm({
    title: t.addNumber, action: t.add, fields: [{ name: 'number', label: t.number, type: 'tel' }, { name: 'reason', label: t.reason, optional: true, max: REASON_LENGTH_MAX }],
  });
  if (!entry) return;
  const { added, errors: [error] } = await rpc('Campaigns/AddDoNotCall', { entries: [entry] });
  if (error) throw new ApiError('InvalidArgument', error.message);
  showToast(added ? t.numberAdded : t.alreadyListed);
}

async function removeNumber(number: string): Promise<void> {
  if (await confirmAction({ title: `${t.remove}: ${number}`, text: t.removeHelp, action: t.remove, danger: true })) await rpc('Campaigns/RemoveDoNotCall', { number });
}

export function DoNotCallList(): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const [number, setNumber] = useState('');
  const [changeCount, setChangeCount] = useState(0);
  const change = (work: () => Promise<void>): Promise<void> => withErrorToast(work).then(() => setChangeCount((count) => count + 1));
  const removeButton = (entry: DoNotCallEntry, reload: () => void): VNode => (
    <Button icon="trash" variant="plain" label={`${t.remove}: ${entry.number}`} onClick={() => withErrorToast(() => removeNumber(entry.number)).then(reload)} />
  );
  return (
    <>
      <p class="muted">{t.doNotCallHelp}</p>
      {can(session, 'Campaigns/AddDoNotCall') && (
        <div class="buttons">
          <Button icon="plus" variant="primary" onClick={() => change(addNumber)}>{t.addNumber}</Button>
          <Button icon="upload" onClick={() => change(() => showListImportDialog({ title: t.importNumbers, help: t.numberFileHelp, list: DO_NOT_CALL_IMPORT }))}>{t.importNumbers}</Button>
        </div>
      )}
      {session.supervised_teams.length > 0 ? <p class="info-box">{t.entriesHidden}</p> : (
        <PagedTable<DoNotCallEntry> label={t.doNotCallList} search={`${changeCount} ${number}`} rowKey={(entry) => entry.number}
          fileName="do-not-call" toSheet={(rows) => doNotCallSheet(rows, session.zone)} actions={can(session, 'Campaigns/RemoveDoNotCall') ? removeButton : undefined}
          loadPage={(page) => rpc('Campaigns/ListDoNotCall', { number, ...page }).then((list) => [list.entries, list.next_page_token])}
          columns={[
            { title: t.number, render: (entry) => entry.number },
            { title: t.reason, render: (entry) => entry.reason },
            { title: t.source, render: (entry) => labelOf(doNotCallSources, entry.source) },
            { title: t.addedBy, render: (entry) => names.agent(entry.added_by) },
            { title: t.addedAt, render: (entry) => formatDateTime(entry.added_at_ms) },
          ]}>
          <NumberFilter onSearch={setNumber} />
          <Button onClick={() => withErrorToast(lookUpNumber)}>{t.lookUpNumber}</Button>
        </PagedTable>
      )}
    </>
  );
}

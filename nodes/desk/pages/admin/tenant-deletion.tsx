// Schedules, lists and cancels the deletions of tenants, through the REST API.
import { Fragment, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, can, send } from '../api/client.ts';
import { hasBusinessUnits } from '../api/cluster-version.ts';
import { serverTime } from '../api/server-clock.ts';
import { kindLabel } from '../config/labels.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { DataTable } from '../ui/data-table.tsx';
import { FormDialog, showDialog } from '../ui/dialog.tsx';
import { QueryResult, errorMessage, showToast, withErrorToast } from '../ui/errors.tsx';
import { TextField } from '../ui/field.tsx';
import { formatDateTime, formatLocalInput, formatNumber, parseLocalInput, timeZone } from '../ui/format.ts';
import { useQuery, useRefresh, type Query } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { dataLabels, stateLabels, t } from './tenant-messages.ts';

const REFRESH_MS = 10_000;
/** The preview counts the tenant's history, for which the server allows itself a minute. */
const TIMEOUT_MS = 65_000;

/** A `TenantDeletion` as the REST API writes it. */
interface Deletion {
  name: string;
  state: string;
  delete_at: string;
  requested_by: string;
  deleted_at: string | null;
  waiting_for: string[];
}

/** A `TenantDeletionPreview` as the REST API writes it. */
interface Preview {
  deletion: Deletion;
  documents: Record<string, number>;
  phone_numbers: string[];
  live_calls: number;
  voicemails: number;
  api_tokens: number;
  history: Record<string, number> | null;
}

/** Reads a path of the REST API, or posts `body` to it. */
async function rest<Reply>(path: string, body?: object): Promise<Reply> {
  const post = body && { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await send(`/api/v1/${path}`, { ...post, signal: AbortSignal.timeout(TIMEOUT_MS) });
  return response.json().catch(() => { throw new ApiError('Unavailable', ''); });
}

function deleteTenant(name: string, request: { dry_run?: boolean, delete_at?: string }): Promise<Preview> {
  return rest(`tenants/${encodeURIComponent(name)}/delete`, request);
}

/** Keeps loading the scheduled and the finished deletions. The list is empty for a user who may not see them. */
export function useTenantDeletions(): Query<Deletion[]> {
  const { session } = useApp();
  const isEnabled = hasBusinessUnits(session) && can(session, 'Tenants/ListTenantDeletions');
  const query = useQuery(async () => isEnabled ? (await rest<{ deletions: Deletion[] }>('tenant-deletions?page_size=1000')).deletions : [], [isEnabled]);
  useRefresh(query, REFRESH_MS);
  return query;
}

export function TenantDeletions(): VNode {
  const query = useTenantDeletions();
  return <QueryResult query={query}>{(deletions) => deletions.length > 0 && <DeletionTable deletions={deletions} onChanged={query.reload} />}</QueryResult>;
}

export function DeletionTable({ deletions, onChanged }: { deletions: Deletion[], onChanged: () => void }): VNode {
  const mayCancel = can(useApp().session, 'Tenants/CancelTenantDeletion');
  const timeOf = (deletion: Deletion): number => Date.parse(deletion.deleted_at ?? deletion.delete_at);
  async function cancel(name: string): Promise<void> {
    if (await withErrorToast(() => rest(`tenants/${encodeURIComponent(name)}/cancel-deletion`, {}))) showToast(t.cancelled(name));
    onChanged();
  }
  return (
    <section class="card" aria-label={t.deletions}>
      <h2>{t.deletions}</h2>
      <DataTable label={t.deletions} rows={deletions} rowKey={({ name }) => name} columns={[
        { title: kindLabel('Tenant'), value: ({ name }) => name },
        { title: common.status, value: ({ state }) => labelOf(stateLabels, state), render: ({ state }) => <span class={state === 'deleted' ? 'badge' : 'badge warning'}>{labelOf(stateLabels, state)}</span> },
        { title: t.deleteAt, value: timeOf, render: (deletion) => formatDateTime(timeOf(deletion)) },
        { title: t.requestedBy, value: (deletion) => deletion.requested_by },
        { title: t.waitingFor, render: (deletion) => <span lang="en">{deletion.waiting_for.join(', ')}</span> },
      ]} actions={({ name, state }) => mayCancel && state === 'suspended' && <Button icon="undo" label={`${t.cancelDeletion}: ${name}`} onClick={() => cancel(name)}>{t.cancelDeletion}</Button>} />
    </section>
  );
}

/** Shows what the deletion would remove, and schedules it once the user has typed the tenant's name. */
export async function confirmTenantDeletion(name: string): Promise<void> {
  await showDialog((close) => <DeletionDialog name={name} onClose={() => close()} />);
}

function DeletionDialog({ name, onClose }: { name: string, onClose: () => void }): VNode {
  const preview = useQuery(() => deleteTenant(name, { dry_run: true }), [name]);
  const [chosenTime, setChosenTime] = useState<string>();
  const [typedName, setTypedName] = useState('');
  const [state, setState] = useState<{ isBusy?: boolean, error?: string }>({});

  async function schedule(): Promise<void> {
    setState({ isBusy: true });
    try {
      await deleteTenant(name, chosenTime ? { delete_at: new Date(parseLocalInput(chosenTime)).toISOString() } : {});
      onClose();
    } catch (error) {
      setState({ error: errorMessage(error) });
    }
  }

  return (
    <FormDialog title={`${t.deleteTenant}: ${name}`} action={t.deleteTenant} danger error={state.error} disabled={state.isBusy || typedName.trim() !== name} onSubmit={schedule} onClose={onClose}>
      <p class="warning-box">{t.effect}</p>
      <QueryResult query={preview}>
        {(data) => (
          <>
            <PreviewDetails preview={data} />
            <TextField label={t.deleteAt} help={`${t.gracePeriod} ${common.timeZoneNote(timeZone())}`} type="datetime-local" required min={formatLocalInput(serverTime())}
              value={chosenTime ?? formatLocalInput(Date.parse(data.deletion.delete_at))} onChange={setChosenTime} />
            <TextField label={t.typeName(name)} autocomplete="off" value={typedName} onChange={setTypedName} />
          </>
        )}
      </QueryResult>
    </FormDialog>
  );
}

function PreviewDetails({ preview: { deletion, documents, phone_numbers: numbers, live_calls: liveCalls, voicemails, api_tokens, history } }: { preview: Preview }): VNode {
  const stored: Record<string, number> = { ...history, voicemails, api_tokens };
  const counts = [
    ...Object.entries(documents).map(([kind, count]) => [kindLabel(kind), count] as const),
    ...Object.entries(dataLabels).map(([key, label]) => [label, stored[key] ?? 0] as const),
  ];
  return (
    <>
      <b>{t.removed}</b>
      <dl class="details">{counts.filter(([, count]) => count > 0).map(([label, count]) => <Fragment key={label}><dt>{label}</dt><dd>{formatNumber(count)}</dd></Fragment>)}</dl>
      {numbers.length > 0 && <p>{t.stoppedNumbers}: {numbers.join(', ')}</p>}
      {liveCalls > 0 && <p>{t.liveCalls}: {formatNumber(liveCalls)}</p>}
      {deletion.waiting_for.length > 0 && <p class="info-box"><span>{t.waitingFor}: <span lang="en">{deletion.waiting_for.join(', ')}</span></span></p>}
    </>
  );
}

// Shows what the tenant knows about a phone number, over all campaigns.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { NumberRecord } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { Dialog, showDialog, showForm } from '../ui/dialog.tsx';
import { formatDateTime } from '../ui/format.ts';
import { attemptOutcomes, doNotCallSources, numberLimits, t } from './messages.ts';

function NumberDetails({ record }: { record: NumberRecord }): VNode {
  const time = (ms: number): string => ms ? formatDateTime(ms) : '';
  const join = (...parts: string[]): string => parts.filter(Boolean).join(' · ');
  const entry = record.do_not_call;
  const rows: [title: string, value: string][] = [
    [t.doNotCallList, entry ? join(time(entry.added_at_ms), labelOf(doNotCallSources, entry.source), entry.reason) : ''],
    [t.timeZones, record.time_zones.join(', ')],
    [t.attemptsInDays(record.attempts_days), record.attempts_max ? `${record.attempts} / ${record.attempts_max}` : String(record.attempts)],
    [t.lastAttempt, join(time(record.last_attempt_at_ms), record.last_campaign, record.last_outcome && labelOf(attemptOutcomes, record.last_outcome))],
    [t.lastContact, time(record.last_contact_at_ms)],
    [t.limitedUntil, entry ? '' : time(record.next_attempt_at_ms)],
    [t.agentGuaranteedUntil, time(record.agent_guarantee_ends_at_ms)],
  ];
  return (
    <div class="stack">
      <p role="status">{record.limited_by ? labelOf(numberLimits, record.limited_by) : t.mayBeCalled}</p>
      <dl class="details">
        {rows.filter(([, value]) => value).flatMap(([title, value]) => [<dt key={title}>{title}</dt>, <dd key={`${title} value`}>{value}</dd>])}
      </dl>
    </div>
  );
}

/** Asks for a phone number, and shows its record. */
export async function lookUpNumber(): Promise<void> {
  const request = await showForm({ title: t.lookUpNumber, action: t.lookUp, fields: [{ name: 'number', label: t.number, type: 'tel' }] });
  if (!request) return;
  const record = await rpc('Campaigns/GetNumberRecord', request);
  await showDialog((close) => <Dialog title={record.number} onClose={() => close()}><NumberDetails record={record} /></Dialog>);
}

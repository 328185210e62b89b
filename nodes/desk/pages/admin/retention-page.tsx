// Shows the retention periods with their pending changes, and manages the legal holds on customers, agents and periods.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import type { RetentionPeriod, RetentionRule, ScopedLegalHold } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { DataTable } from '../ui/data-table.tsx';
import { confirmAction, showForm } from '../ui/dialog.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { formatDateTime, formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { useNames } from '../ui/names.ts';
import { t } from './retention-messages.ts';
import { pageTitles } from './titles.ts';

const REASON_LENGTH_MAX = 200;
const formatTime = (ms: number): string => (ms ? formatDateTime(ms) : '');

/** Shows a rule's value, followed by the pending one if that differs. */
function withPending({ current, pending }: RetentionRule, format: (period: RetentionPeriod) => string): string {
  return [...new Set([current, pending].flatMap((period) => (period ? [format(period)] : [])))].join(' → ');
}

function RetentionPeriods(): VNode {
  const names = useNames();
  const query = useQuery(() => rpc('Retention/GetRecordingRetention'), []);
  return (
    <section class="card">
      <h2>{t.periods}</h2>
      <QueryResult query={query}>
        {({ rules, impact }) => (
          <div class="stack">
            {rules.some((rule) => rule.pending) && (
              <div class="warning-box">
                <p>{t.pending}</p>
                {impact && <p>{t.affected}: {formatNumber(impact.affected_recordings)}. {t.expiring}: {formatNumber(impact.expiring_recordings)}.</p>}
              </div>
            )}
            <DataTable label={t.periods} rows={rules} rowKey={({ queue }) => queue} columns={[
              { title: t.queue, value: ({ queue }) => names.queue(queue) || t.otherCalls },
              { title: t.days, value: (rule) => withPending(rule, ({ days }) => (days ? formatNumber(days) : t.unlimited)) },
              { title: t.minimumDays, value: (rule) => withPending(rule, (period) => formatNumber(period.minimum_days)) },
              { title: t.takesEffect, value: (rule) => rule.effective_at_ms, render: (rule) => formatTime(rule.effective_at_ms) },
            ]} />
          </div>
        )}
      </QueryResult>
    </section>
  );
}

function LegalHolds(): VNode {
  const query = useQuery(async () => (await rpc('Retention/ListLegalHolds')).holds, []);
  const names = useNames();
  const [covered, setCovered] = useState<number>();
  async function place(): Promise<void> {
    const form = await showForm({ title: t.addHold, action: t.addHold, text: t.criteriaHelp, fields: [
      { name: 'reason', label: t.reason, max: REASON_LENGTH_MAX },
      { name: 'customer', label: t.customer, optional: true },
      { name: 'agent', label: t.agent, optional: true },
      { name: 'from', label: t.from, type: 'datetime-local', optional: true },
      { name: 'until', label: t.until, type: 'datetime-local', optional: true },
    ] });
    if (!form) return;
    await withErrorToast(async () => {
      const created = await rpc('Retention/CreateLegalHold', { reason: form.reason, customer: form.customer, agent: form.agent, from: form.from, until: form.until });
      setCovered(created.is_counted ? created.recordings : undefined);
    });
    query.reload();
  }
  async function release({ id, reason }: ScopedLegalHold): Promise<void> {
    if (!await confirmAction({ title: `${t.release}: ${reason}`, text: t.releaseWarning, action: t.release, danger: true })) return;
    await withErrorToast(() => rpc('Retention/DeleteLegalHold', { id }));
    setCovered(undefined);
    query.reload();
  }
  return (
    <section class="card">
      <div class="page-header">
        <h2>{t.holds}</h2>
        <Button icon="plus" variant="primary" onClick={place}>{t.addHold}</Button>
      </div>
      {covered !== undefined && <p role="status">{t.covered}: {formatNumber(covered)}</p>}
      <QueryResult query={query}>
        {(holds) => (!holds.length ? <p class="muted">{t.noHolds}</p> : (
          <DataTable label={t.holds} rows={holds} rowKey={({ id }) => String(id)} columns={[
            { title: t.reason, value: ({ reason }) => reason },
            { title: t.customer, value: ({ customer }) => customer },
            { title: t.agent, value: ({ agent }) => names.agent(agent) },
            { title: t.from, value: (hold) => hold.from_ms, render: (hold) => formatTime(hold.from_ms) },
            { title: t.until, value: (hold) => hold.until_ms, render: (hold) => formatTime(hold.until_ms) },
          ]} actions={(hold) => <Button variant="danger" label={`${t.release}: ${hold.reason}`} onClick={() => release(hold)}>{t.release}</Button>} />
        ))}
      </QueryResult>
    </section>
  );
}

export function RetentionPage(): VNode {
  const { session } = useApp();
  return (
    <>
      <h1>{pageTitles.retention}</h1>
      <RetentionPeriods />
      {can(session, 'Retention/CreateLegalHold') && <LegalHolds />}
    </>
  );
}

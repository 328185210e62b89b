// The record of every attempt of a campaign.
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { CampaignAttemptInfo } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { SelectField } from '../ui/field.tsx';
import { formatDateTime, formatRoundedDuration } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { attemptOutcomes, attemptReasons, t } from './messages.ts';
import { PagedTable } from './paged-table.tsx';
import { PeriodFields, usePeriod } from './period-fields.tsx';
import { attemptSheet, hexCallId } from './result-sheets.ts';

export function AttemptTable({ name }: { name: string }): VNode {
  const [{ session }, names, period] = [useApp(), useNames(), usePeriod()];
  const [outcome, setOutcome] = useState('');
  const started = (attempt: CampaignAttemptInfo): ComponentChildren => {
    const text = formatDateTime(attempt.started_at_ms);
    return attempt.answered_at_ms ? <a href={routeTo(['contacts', hexCallId(attempt.call_id)])}>{text}</a> : text;
  };
  return (
    <PagedTable<CampaignAttemptInfo> label={t.attempts} search={`${outcome} ${period.first} ${period.last}`} rowKey={(attempt) => String(attempt.call_id)}
      fileName={`${name}-attempts`} toSheet={(rows) => attemptSheet(rows, session.zone)}
      loadPage={(page) => rpc('Campaigns/ListCampaignAttempts', { name, outcome, ...period.request, ...page }).then((list) => [list.attempts, list.next_page_token])}
      columns={[
        { title: t.started, render: started },
        { title: t.number, render: (attempt) => attempt.number },
        { title: t.name, render: (attempt) => attempt.contact_name },
        { title: t.outcome, render: (attempt) => attempt.outcome ? labelOf(attemptOutcomes, attempt.outcome) : t.inProgress },
        { title: t.reason, render: (attempt) => labelOf(attemptReasons, attempt.reason) },
        { title: common.disposition, render: (attempt) => attempt.disposition },
        { title: common.agent, render: (attempt) => names.agent(attempt.agent) },
        { title: t.talkTime, render: ({ answered_at_ms: from, ended_at_ms: until }) => from && until ? formatRoundedDuration(until - from) : '', numeric: true },
        { title: t.sipStatus, render: (attempt) => attempt.sip_status || '', numeric: true },
      ]}>
      <PeriodFields period={period} />
      <SelectField label={t.outcome} value={outcome} options={[['', t.all], ...Object.entries(attemptOutcomes)]} onChange={setOutcome} />
    </PagedTable>
  );
}

// Scheduled e-mail reports: their Report documents, for users who may edit them, and the delivery status of each recipient.
import type { VNode } from 'preact';
import { useEffect } from 'preact/hooks';
import { DocumentPages } from '../admin/document-pages.tsx';
import { can, rpc } from '../api/client.ts';
import type { MailState, ReportMail } from '../api/types.ts';
import { canChange } from '../config/permissions.ts';
import { useApp } from '../shell/app-context.ts';
import { useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { addDays, formatDate } from '../ui/days.ts';
import { QueryResult, showToast, withErrorToast } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';

const BASE_PATH = ['reports', 'scheduled'];
const REFRESH_MS = 5000;

const STATES: Record<MailState, { label: string, tone: string }> = {
  MAIL_STATE_UNSPECIFIED: { label: t.notDue, tone: '' },
  MAIL_STATE_WAITING: { label: t.pending, tone: 'info' },
  MAIL_STATE_SENT: { label: t.sent, tone: 'success' },
  MAIL_STATE_REFUSED: { label: t.rejected, tone: 'danger' },
  MAIL_STATE_GIVEN_UP: { label: t.failed, tone: 'danger' },
};

const hasFailed = ({ state }: ReportMail): boolean => state === 'MAIL_STATE_REFUSED' || state === 'MAIL_STATE_GIVEN_UP';

const COLUMNS: Column<ReportMail>[] = [
  { title: t.report, value: (mail) => mail.report },
  { title: t.recipient, value: (mail) => mail.to },
  { title: t.dueOn, value: (mail) => mail.day, render: (mail) => (mail.day ? formatDate(addDays('1970-01-01', mail.day)) : '–') },
  { title: common.status, value: (mail) => STATES[mail.state].label, render: (mail) => <span class={`badge ${STATES[mail.state].tone}`}>{STATES[mail.state].label}</span> },
  { title: t.attempts, value: (mail) => mail.tries, numeric: true },
  { title: t.lastError, value: (mail) => mail.why },
];

export function ScheduledReports(): VNode {
  const [{ session }, { path }] = [useApp(), useRoute()];
  const canEdit = canChange(session, 'Report');
  return (
    <>
      {canEdit && <DocumentPages kind="Report" basePath={BASE_PATH} />}
      {(!canEdit || path.length === BASE_PATH.length) && <DeliveryStatus canEdit={canEdit} />}
    </>
  );
}

function DeliveryStatus({ canEdit }: { canEdit: boolean }): VNode {
  const query = useQuery(() => rpc('Admin/ListReports'), []);
  const mayResend = can(useApp().session, 'Admin/ResendReport');
  const { reload, isLoading } = query;
  useEffect(() => {
    const timer = isLoading ? undefined : setTimeout(reload, REFRESH_MS);
    return () => clearTimeout(timer);
  }, [reload, isLoading]);
  async function resend({ report }: ReportMail): Promise<void> {
    if (await withErrorToast(() => rpc('Admin/ResendReport', { name: report }))) showToast(t.resending);
    reload();
  }
  return (
    <section class="card" aria-label={t.deliveryStatus}>
      <h2>{t.deliveryStatus}</h2>
      <QueryResult query={query}>
        {({ mails }) => (
          <DataTable label={t.deliveryStatus} columns={COLUMNS} rows={mails} rowKey={(mail) => `${mail.report} ${mail.to}`} emptyText={t.noScheduledReports}
            actions={(mail) => mayResend && hasFailed(mail) && <Button label={`${t.resend}: ${mail.report}`} onClick={() => resend(mail)}>{t.resend}</Button>} />
        )}
      </QueryResult>
      {!canEdit && <p class="field-help">{t.scheduledByAdministrators}</p>}
    </section>
  );
}

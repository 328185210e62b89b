// The card on a queue's page that shows its alert thresholds and recipients.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import { storesUserSettings } from '../api/cluster-version.ts';
import type { AlertSettingsReply } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { canEditAlerts } from './alert-dialog.tsx';
import { AlertSettingsButton } from './alert-settings-button.tsx';
import { t, thresholdLabels } from './alert-settings-messages.ts';
import { QUEUE_METRICS, thresholdsFromApi, type Metric } from './thresholds.ts';

/** `queue` is the queue's name. */
export function QueueAlertsCard({ queue }: { queue: string }): VNode | null {
  const { session } = useApp();
  const isOnServer = storesUserSettings(session);
  const query = useQuery(async () => isOnServer ? rpc('Alerts/GetAlertSettings', { queue }) : null, [isOnServer, queue]);
  // Another business unit's queue shares only its statistics.
  if (query.error?.code === 'PermissionDenied') return null;
  return (
    <section class="card supervisor-alert-card" aria-label={t.alertThresholds}>
      <header>
        <h2>{t.alertThresholds}</h2>
        {isOnServer ? canEditAlerts(session, queue) && <AlertSettingsButton queue={queue} onClosed={query.reload} /> : <AlertSettingsButton />}
      </header>
      <QueryResult query={query}>{(stored) => stored ? <Settings stored={stored} /> : <p class="muted">{t.aboutBrowser}</p>}</QueryResult>
    </section>
  );
}

function Settings({ stored: { settings, inherited, can_send_mail: canSendMail } }: { stored: AlertSettingsReply }): VNode {
  const [own, defaults] = [thresholdsFromApi(settings), thresholdsFromApi(inherited)];
  const level = (title: string, index: 0 | 1): Column<Metric> => {
    const value = (metric: Metric): number => (own[metric] ?? defaults[metric])?.[index] ?? 0;
    return { title, value, render: (metric) => value(metric) ? formatNumber(value(metric)) : t.off, numeric: true };
  };
  const columns: Column<Metric>[] = [
    { title: t.threshold, value: (metric) => thresholdLabels[metric], render: (metric) => <>{thresholdLabels[metric]} {!own[metric] && <small class="muted">{t.isDefault}</small>}</> },
    level(t.warning, 0),
    level(t.critical, 1),
  ];
  const recipients = [...new Set([...settings?.mail_to ?? [], ...inherited?.mail_to ?? []])];
  return (
    <>
      <DataTable label={t.alertThresholds} columns={columns} rows={QUEUE_METRICS} rowKey={(metric) => metric} />
      <p class="muted">{recipients.length ? t.recipients(recipients.join(', ')) : t.noRecipients}</p>
      {recipients.length > 0 && !canSendMail && <p class="warning-box">{t.noMailServer}</p>}
    </>
  );
}

// Shows the active alerts above every page. Each links to its queue or agent.
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useReducer, useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { hasTelephonySettings } from '../api/cluster-version.ts';
import { ALL_QUEUES, type LiveQuery } from '../api/live-view.ts';
import type { ActiveAlert } from '../api/types.ts';
import { useApp, useLiveState } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery, useRefresh } from '../ui/hooks.ts';
import { useServerTime } from '../ui/timer.tsx';
import { describeBreach, t } from './alert-messages.ts';
import { useBrowserAlertSettings } from './alert-settings.ts';
import { AlertTracker } from './alert-tracker.ts';
import { useAlerts } from './alerts.ts';
import { shareEmergencyCalls, type Alert } from './emergency-calls.tsx';
import { SeverityIcon } from './severity-icon.tsx';
import { breachesOf, byUrgency, type Breach } from './thresholds.ts';

const SHOWN_MAX = 3;
/** The most agents that are received for each severity, longest first. The others are only counted. */
const AGENTS_MAX = 50;
const EMERGENCY_REFRESH_MS = 5000;

export default function AlertBanner(): VNode {
  const [settings, nowMs] = [useBrowserAlertSettings(), useServerTime()];
  const { alerts, unlistedCount } = useActiveAlerts();
  const [tracker] = useState(() => new AlertTracker());
  const [, rerender] = useReducer((count: number, _action: void) => count + 1, 0);
  useLayoutEffect(() => {
    const fresh = tracker.update(alerts, nowMs);
    if (settings.notify && fresh.length) notify(fresh);
  });
  useEffect(() => shareEmergencyCalls(alerts));
  useEffect(() => () => shareEmergencyCalls([]), []);
  const visible = alerts.filter((alert) => !tracker.isDismissed(alert));
  const moreCount = Math.max(0, visible.length - SHOWN_MAX) + unlistedCount;
  const dismiss = (dismissed: Alert[]): void => {
    dismissed.forEach((alert) => tracker.dismiss(alert));
    rerender();
  };
  return (
    <ul class="supervisor-alerts" aria-label={t.alerts} aria-live="polite" hidden={!visible.length && !moreCount}>
      {visible.slice(0, SHOWN_MAX).map((alert) => (
        <li key={alert.key} data-severity={alert.severity}>
          <SeverityIcon severity={alert.severity} /><a href={alert.href}>{describe(alert)}</a>
          <Button icon="close" variant="plain" label={`${t.dismiss}: ${describe(alert)}`} onClick={() => dismiss([alert])} />
        </li>
      ))}
      {(visible.length > 1 || moreCount > 0) && (
        <li aria-live="off">
          {moreCount > 0 && <a href={routeTo(['supervisor'], { show: 'alerts' })}>{t.more(formatNumber(moreCount))}</a>}
          {visible.length > 1 && <Button variant="plain" onClick={() => dismiss(visible)}>{t.dismissAll}</Button>}
        </li>
      )}
    </ul>
  );
}

/** Returns the alerts with the most urgent first, and the number of agents that were left out. */
function useActiveAlerts(): { alerts: Alert[], unlistedCount: number } {
  const [live, source] = [useLiveState(), useAlerts()];
  const agentQuery = (severity: 1 | 2): LiveQuery => ({
    table: 'VIEW_TABLE_AGENTS', ...source.filter('VIEW_TABLE_AGENTS', severity), order_by: [{ column: 'VIEW_COLUMN_DURATION', descending: true }], limit: AGENTS_MAX,
  });
  const queues = useOpenView(live, 'queue-alerts', source.isEnabled ? { ...ALL_QUEUES, ...source.filter('VIEW_TABLE_QUEUES') } : undefined).page?.queues ?? [];
  const all = useOpenView(live, 'agent-alerts', source.isEnabled ? agentQuery(1) : undefined).page;
  // Many long breaks must not hide a critical wrap-up, which is shorter.
  const critical = useOpenView(live, 'critical-agent-alerts', all && all.total > AGENTS_MAX ? agentQuery(2) : undefined).page;
  const emergencies = usePolledEmergencies((critical?.total ?? 0) > AGENTS_MAX);

  const pages = [all, critical].filter((page) => page !== undefined);
  const agents = new Map(pages.flatMap((page) => page.agents).map((agent) => [agent.name, agent]));
  const calls = new Map(pages.flatMap((page) => [...page.callsById]));
  const alertsOf = (page: string, { name, title }: { name: string, title: string }, breaches: Breach[]): Alert[] => (
    breaches.map((breach) => ({ ...breach, key: alertKey(breach, name), subject: title || name, href: routeTo(['supervisor', page, name]) })));
  const alerts = [
    ...queues.flatMap((queue) => alertsOf('queues', queue, source.ofQueue(queue))),
    ...[...agents.values()].flatMap((agent) => alertsOf('agents', agent, source.ofAgent(agent, calls))),
    ...emergencies.filter(({ agent }) => !agents.has(agent))
      .flatMap((alert) => alertsOf('agents', { name: alert.agent, title: live.titles.of(alert.agent) }, breachesOf({ alerts: [alert] }))),
  ];
  return { alerts: alerts.sort(byUrgency), unlistedCount: Math.max(0, (all?.total ?? 0) - agents.size) };
}

/** Polls for emergency calls while there are more critical agents than the live view holds, because it may then leave out the caller. */
function usePolledEmergencies(isViewFull: boolean): ActiveAlert[] {
  const isEnabled = hasTelephonySettings(useApp().session) && isViewFull;
  const query = useQuery(async () => isEnabled ? (await rpc('Alerts/ListAlerts')).alerts : [], [isEnabled]);
  useRefresh({ ...query, isLoading: query.isLoading || !isEnabled }, EMERGENCY_REFRESH_MS);
  return query.data?.filter(({ metric }) => metric === 'ALERT_METRIC_EMERGENCY_CALL') ?? [];
}

/** Each emergency call and each match of categories has its own key, so that dismissing one does not hide the agent's next. */
function alertKey({ metric, emergencyCall, categoryMatch }: Breach, subject: string): string {
  if (categoryMatch) return `${metric} ${subject} ${categoryMatch.call} ${categoryMatch.categories.join()}`;
  return emergencyCall ? `${metric} ${subject} ${emergencyCall.call}` : `${metric} ${subject}`;
}

function describe(alert: Alert): string {
  return `${alert.subject}: ${describeBreach(alert)}`;
}

function notify(alerts: Alert[]): void {
  if (globalThis.Notification?.permission !== 'granted') return;
  const lines = alerts.slice(0, SHOWN_MAX).map(describe);
  if (alerts.length > SHOWN_MAX) lines.push(t.more(formatNumber(alerts.length - SHOWN_MAX)));
  try {
    // The tag merges the notifications of several tabs.
    new Notification(`Cordboard: ${t.alerts}`, { body: lines.join('\n'), tag: `cordboard ${alerts[0]?.key}` }).onclick = () => window.focus();
  } catch {
    // Mobile browsers allow notifications only from service workers. The banner still shows the alerts.
  }
}

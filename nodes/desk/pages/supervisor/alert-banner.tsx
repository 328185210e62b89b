// Shows the breaches of the user's alert thresholds above every page.
import type { VNode } from 'preact';
import { useLayoutEffect, useReducer, useState } from 'preact/hooks';
import { ALL_QUEUES, type LiveQuery } from '../api/live-view.ts';
import { useLiveState } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { formatNumber } from '../ui/format.ts';
import { useServerTime } from '../ui/timer.tsx';
import { useAlertSettings } from './alert-settings.ts';
import { AlertTracker, agentThresholds, findAlerts, hasQueueThresholds, hasThresholds, type Alert, type AlertSettings } from './alerts.ts';
import { alertTexts, t } from './header-messages.ts';
import { SeverityIcon } from './severity-icon.tsx';

const SHOWN_MAX = 3;
/** The most agents that are received for each severity, longest first. The others are only counted. */
const AGENTS_MAX = 50;

export function AlertBanner(): VNode | null {
  const settings = useAlertSettings();
  // New thresholds bring dismissed alerts back.
  return hasThresholds(settings) ? <AlertList key={JSON.stringify(settings)} settings={settings} /> : null;
}

function AlertList({ settings }: { settings: AlertSettings }): VNode {
  const nowMs = useServerTime();
  const { alerts, unlistedCount } = useAlerts(settings, nowMs);
  const [tracker] = useState(() => new AlertTracker());
  const [, rerender] = useReducer((count: number, _action: void) => count + 1, 0);
  useLayoutEffect(() => {
    const fresh = tracker.update(alerts, nowMs);
    if (settings.notify && fresh.length) notify(fresh);
  });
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
          <SeverityIcon severity={alert.severity} /><span>{describe(alert)}</span>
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

function useAlerts(settings: AlertSettings, nowMs: number): { alerts: Alert[], unlistedCount: number } {
  const live = useLiveState();
  const agentQuery = (severity: 1 | 2): LiveQuery | undefined => {
    const thresholds = agentThresholds(settings, severity);
    if (Object.values(thresholds).every((ms) => ms === undefined)) return undefined;
    return { table: 'VIEW_TABLE_AGENTS', thresholds, order_by: [{ column: 'VIEW_COLUMN_DURATION', descending: true }], limit: AGENTS_MAX };
  };
  const queues = useOpenView(live, 'queues', hasQueueThresholds(settings) ? ALL_QUEUES : undefined).page?.queues ?? [];
  const all = useOpenView(live, 'agent-alerts', agentQuery(1)).page;
  // Many long breaks must not hide a critical wrap-up, which is shorter.
  const critical = useOpenView(live, 'critical-agent-alerts', all && all.total > AGENTS_MAX ? agentQuery(2) : undefined).page;

  const pages = [all, critical].filter((page) => page !== undefined);
  const agents = new Map(pages.flatMap((page) => page.agents).map((agent) => [agent.name, agent]));
  const calls = new Map(pages.flatMap((page) => [...page.callsById]));
  return { alerts: findAlerts({ queues, agents: agents.values(), calls }, settings, nowMs), unlistedCount: Math.max(0, (all?.total ?? 0) - agents.size) };
}

function describe({ subject, metric, threshold }: Alert): string {
  return `${subject}: ${alertTexts[metric].replace('#', formatNumber(threshold))}`;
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

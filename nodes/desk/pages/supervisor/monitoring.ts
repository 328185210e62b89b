// Starts, changes and stops call monitoring, and answers the monitoring call in the browser phone.
import { decimalCallId, rpc } from '../api/client.ts';
import type { MonitorInfo, MonitorMode } from '../api/types.ts';
import type { App } from '../shell/app-context.ts';
import { navigate, routeTo } from '../shell/router.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { showError, withErrorToast } from '../ui/errors.tsx';
import { t } from './header-messages.ts';

export const MODES = ['MONITOR_MODE_LISTEN', 'MONITOR_MODE_WHISPER', 'MONITOR_MODE_BARGE'] as const;

/** The caller name of a monitoring call (`CALLER_NAME` in acd's `monitor_legs.rs`). */
const MONITORING_CALLER = 'Call monitoring';
/** The storage key for the time of this tab's latest request. It survives a reload, so that following an agent continues. */
const REQUESTED_AT_KEY = 'monitoring-requested-at';
/** How long a request may take to appear in the live state. */
const REQUEST_GRACE_MS = 10_000;

/** Returns what the user is monitoring. */
export function ownMonitoring({ live, session }: App): MonitorInfo | undefined {
  return live.agents.get(session.name)?.monitoring ?? undefined;
}

/**
 * Answers a monitoring call that this tab has requested. Any other monitoring call rings as usual, because other users can start one for
 * this supervisor and must not be able to turn on the microphone.
 */
export function answerIfRequested(app: App): void {
  const requestedAt = Number(sessionStorage.getItem(REQUESTED_AT_KEY));
  if (!requestedAt) return;
  if (!ownMonitoring(app) && Date.now() - requestedAt > REQUEST_GRACE_MS) {
    if (app.live.isFresh) sessionStorage.removeItem(REQUESTED_AT_KEY);
  } else if (app.phone?.state === 'ringing' && app.phone.call?.caller === MONITORING_CALLER) {
    app.phone.answer();
  }
}

/** Joins a call, or changes the mode if the user already monitors it. Resolves to whether the request succeeded. */
export function monitorCall(app: App, call: string, mode: MonitorMode): Promise<boolean> {
  return request(app, ownMonitoring(app)?.call === call, () => rpc('Admin/MonitorCall', { call: decimalCallId(call), supervisor: app.session.name, mode }));
}

/** Monitors an agent's current call and each later one. */
export function followAgent(app: App, agent: string, mode: MonitorMode): Promise<boolean> {
  return request(app, ownMonitoring(app)?.agent === agent, () => rpc('Admin/FollowAgent', { agent, supervisor: app.session.name, mode }));
}

/** Takes a call over after a confirmation, and opens the Desk page, which has the call controls. */
export async function takeOver(app: App, call: string, agentTitle: string): Promise<void> {
  if (!await confirmAction({ title: `${t.takeOver}: ${agentTitle}`, action: t.takeOver, text: t.takeOverWarning, danger: true })) return;
  if (await monitorCall(app, call, 'MONITOR_MODE_TAKE_OVER')) navigate(routeTo(['desk']));
}

export async function stopMonitoring({ session }: App): Promise<void> {
  sessionStorage.removeItem(REQUESTED_AT_KEY);
  await withErrorToast(() => rpc('Admin/StopMonitoring', { supervisor: session.name }));
}

async function request(app: App, staysInCall: boolean, send: () => Promise<unknown>): Promise<boolean> {
  if (!app.live.agents.get(app.session.name)?.reachable) {
    showError(t.noPhone);
    return false;
  }
  // The new INVITE can overtake the BYE of the previous monitoring call, and the phone would then reject it as busy.
  if (!staysInCall && ownMonitoring(app)?.call && app.phone?.call?.caller === MONITORING_CALLER) app.phone.hangUp();
  sessionStorage.setItem(REQUESTED_AT_KEY, String(Date.now()));
  return await withErrorToast(send) !== undefined;
}

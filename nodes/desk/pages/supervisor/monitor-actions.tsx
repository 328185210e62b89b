// The controls with which a row of the call or agent table starts monitoring.
import type { VNode } from 'preact';
import { can } from '../api/client.ts';
import type { DeskCall } from '../api/types.ts';
import type { App } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import type { MenuItem } from '../ui/menu.tsx';
import { modeLabels, t } from './header-messages.ts';
import { MODES, monitorCall, ownMonitoring, stopMonitoring, takeOver } from './monitoring.ts';

/** Returns whether another agent is talking in the call, and the user may listen. */
export function canBeMonitored({ session }: App, call: DeskCall | undefined): call is DeskCall {
  return can(session, 'Admin/MonitorCall') && Boolean(call?.talks_since_ms && call.hands.length && !call.hands.includes(session.name));
}

export function monitorMenuItems(app: App, call: DeskCall | undefined): MenuItem[] {
  if (!canBeMonitored(app, call)) return [];
  const agent = call.hands.includes(call.agent) ? call.agent : call.hands[0] ?? '';
  return [
    ...MODES.map((mode) => ({ label: modeLabels[mode], onSelect: () => monitorCall(app, call.call, mode) })),
    { label: t.takeOver, onSelect: () => takeOver(app, call.call, app.live.titles.of(agent)) },
  ];
}

export function ListenButton({ app, call, name }: { app: App, call: DeskCall | undefined, name: string }): VNode | null {
  if (!canBeMonitored(app, call)) return null;
  return (
    <Button icon="headset" variant="plain" label={`${modeLabels.MONITOR_MODE_LISTEN}: ${name}`} aria-pressed={ownMonitoring(app)?.call === call.call}
      onClick={() => ownMonitoring(app)?.call === call.call ? stopMonitoring(app) : monitorCall(app, call.call, 'MONITOR_MODE_LISTEN')} />
  );
}

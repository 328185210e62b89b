// Shows on every page whom the supervisor is monitoring and who can hear them.
import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { MonitorInfo, MonitorMode } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp, useLiveState, usePhone } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { Timer } from '../ui/timer.tsx';
import { modeEffects, modeLabels, t } from './header-messages.ts';
import { MODES, answerIfRequested, followAgent, monitorCall, ownMonitoring, stopMonitoring, takeOver } from './monitoring.ts';

export function MonitoringBar(): VNode | null {
  const [app, live, phone] = [useApp(), useLiveState(), usePhone()];
  useLayoutEffect(() => answerIfRequested(app));
  const monitoring = ownMonitoring(app);
  const { page } = useOpenView(live, 'monitored-call', monitoring?.call ? { table: 'VIEW_TABLE_CALLS', keys: [monitoring.call], limit: 1 } : undefined);
  if (!monitoring) return null;
  const agentTitle = live.titles.of(monitoring.agent);
  const [call, phoneCall] = [page?.callsById.get(monitoring.call), phone?.call];
  const setMode = (mode: MonitorMode): Promise<boolean> => monitoring.call ? monitorCall(app, monitoring.call, mode) : followAgent(app, monitoring.agent, mode);
  return (
    <section class="supervisor-monitoring" aria-label={t.monitoring}>
      <p>
        <Icon name="headset" />
        <b>{monitoring.following ? `${t.following}: ${agentTitle}` : agentTitle}</b>
        {call && <span>{call.placed_by ? call.number : call.caller_title || call.caller}</span>}
        {call && <Timer sinceMs={call.talks_since_ms} />}
        <span role="status">{statusText(monitoring, Boolean(phoneCall?.answered))}</span>
      </p>
      <div class="buttons" role="group" aria-label={t.mode}>
        {MODES.map((mode) => <Button key={mode} aria-pressed={monitoring.mode === mode} onClick={() => setMode(mode)}>{modeLabels[mode]}</Button>)}
      </div>
      <div class="buttons">
        {call && phoneCall?.answered && <Button icon="mute" label={t.mute} aria-pressed={phoneCall.muted} onClick={() => phone?.mute(!phoneCall.muted)} />}
        {call && <Button onClick={() => takeOver(app, call.call, agentTitle)}>{t.takeOver}</Button>}
        <Button variant="danger" onClick={() => stopMonitoring(app)}>{t.stop}</Button>
      </div>
    </section>
  );
}

function statusText({ state, muted, mode }: MonitorInfo, isAnsweredHere: boolean): string {
  if (state === 'waiting') return t.waitingForCall;
  if (state === 'connecting') return isAnsweredHere ? t.connecting : t.answerYourPhone;
  return muted ? t.noAudio : labelOf(modeEffects, mode);
}

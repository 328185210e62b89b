// Shows and changes the state of a campaign.
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import type { CampaignInfo } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { confirmAction } from '../ui/dialog.tsx';
import { QueryResult, showError, withErrorToast } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import type { Query } from '../ui/hooks.ts';
import { useNames } from '../ui/names.ts';
import { campaignStates, t } from './messages.ts';

export const LIVE_REFRESH_MS = 2000;

const STATE_BADGES: Record<string, string> = { running: 'badge success', paused: 'badge warning', finished: 'badge info' };

/** Like `QueryResult`, but explains a missing history database. */
export function CampaignResult<T>({ query, children }: { query: Query<T>, children: (data: T) => ComponentChildren }): VNode {
  if (query.error?.code !== 'FailedPrecondition') return <QueryResult query={query}>{children}</QueryResult>;
  return <p class="info-box" role="status">{t.unavailable} {query.error.message}</p>;
}

export function CampaignBadge({ campaign: { state } }: { campaign: CampaignInfo }): VNode {
  return <span class={STATE_BADGES[state] ?? 'badge'}>{labelOf(campaignStates, state)}</span>;
}

export function CampaignProgress({ campaign: { name, contacts, contacts_done: done } }: { campaign: CampaignInfo }): VNode {
  const title = useNames().of('Campaign', name);
  return (
    <span class="campaigns-progress">
      <progress aria-label={`${t.progress}: ${title}`} max={contacts || 1} value={done} />
      {formatNumber(done)} / {formatNumber(contacts)}
    </span>
  );
}

/** The buttons that start, pause and stop a campaign. */
export function CampaignControls({ campaign: { name, state }, onChanged }: { campaign: CampaignInfo, onChanged: () => void }): VNode | null {
  const title = useNames().of('Campaign', name);
  const { session } = useApp();
  const [isBusy, setBusy] = useState(false);
  if (!can(session, 'Campaigns/StartCampaign')) return null;
  async function change(action: 'Start' | 'Pause' | 'Stop'): Promise<void> {
    if (isBusy || (action === 'Stop' && !await confirmAction({ title: `${t.stop}: ${title}`, text: t.stopHelp, action: t.stop, danger: true }))) return;
    setBusy(true);
    const changed = await withErrorToast(() => rpc(`Campaigns/${action}Campaign`, { name })).finally(() => setBusy(false));
    if (changed?.start_warning) showError(`${t.startedWithWarning} ${changed.start_warning}`);
    onChanged();
  }
  const isRunning = state === 'running';
  const text = isRunning ? t.pause : state === 'paused' ? t.resume : t.start;
  return (
    <span class="buttons campaigns-controls">
      <Button icon={isRunning ? 'pause' : 'play'} label={`${text}: ${title}`} aria-disabled={isBusy} onClick={() => change(isRunning ? 'Pause' : 'Start')}>{text}</Button>
      {(isRunning || state === 'paused') && <Button icon="stop" variant="danger" label={`${t.stop}: ${title}`} aria-disabled={isBusy} onClick={() => change('Stop')}>{t.stop}</Button>}
    </span>
  );
}

// Lets an agent dial or skip the contact that a campaign in preview mode offers.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { decimalCallId, rpc } from '../api/client.ts';
import { useApp, useLiveState } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { withErrorToast } from '../ui/errors.tsx';
import { Icon } from '../ui/icon.tsx';
import { campaignTexts } from './campaign-messages.ts';

/** `onDial` runs during the click, when the browser still allows a window to be opened. */
export function PreviewButtons({ callId, onDial }: { callId: string, onDial: () => void }): VNode {
  const [isDecided, setDecided] = useState(false);
  async function decide(skip: boolean): Promise<void> {
    if (isDecided) return;
    setDecided(true);
    if (!skip) onDial();
    if (!await withErrorToast(() => rpc('Campaigns/DecideCampaignPreview', { call_id: decimalCallId(callId), skip }))) setDecided(false);
  }
  return (
    <>
      <Button icon="phone" variant="primary" shortcut="a" aria-disabled={isDecided} onClick={() => decide(false)}>{campaignTexts.dial}</Button>
      <Button icon="forward" shortcut="e" aria-disabled={isDecided} onClick={() => decide(true)}>{campaignTexts.skip}</Button>
    </>
  );
}

/** Tells an agent who is on another page about a preview, for which no phone rings. */
export function PreviewBanner(): VNode | null {
  const [{ session }, live] = [useApp(), useLiveState()];
  const contact = live.agents.get(session.name)?.calls.map((id) => live.calls.get(id)?.campaign).find((card) => card?.stage === 'preview');
  if (!contact) return null;
  return (
    <p class="banner agent-ringing-banner" role="alert">
      <Icon name="outbound" /><span>{campaignTexts.contactToPreview}: {contact.name || contact.number}</span>
      <a class="button" href={routeTo(['desk'])}>{campaignTexts.showContact}</a>
    </p>
  );
}

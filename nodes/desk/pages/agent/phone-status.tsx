// Shows whether the browser phone can take calls, and offers its settings.
import type { VNode } from 'preact';
import { labelOf } from '../i18n.ts';
import { usePhone } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { showAudioSettings } from './audio-settings.tsx';
import { isInThisTab, useMicrophoneDenied } from './microphone-permission.ts';
import { mediaFailureLabels, phoneStateLabels, phoneTexts } from './phone-messages.ts';
import { switchToBrowserPhone, switchToExternalPhone } from './softphone.ts';

export function PhoneStatus(): VNode | null {
  const [phone, isMicrophoneDenied] = [usePhone(), useMicrophoneDenied()];
  if (!phone) return null;
  const isHere: boolean = isInThisTab(phone);
  const warning = isMicrophoneDenied ? phoneTexts.microphoneDenied
    : labelOf(mediaFailureLabels, phone.mediaFailure) || (phone.autoplayBlocked ? phoneTexts.enableRingtone : '');
  return (
    <section class="card agent-phone" data-phone={phone.state} aria-label={phoneTexts.phone}>
      <p class="agent-phone-state">
        <b>{phoneTexts.phone}</b><span>{phoneStateLabels[phone.state]}</span>
        <Button icon="settings" variant="plain" label={phoneTexts.audioSettings} onClick={() => showAudioSettings(phone)} />
      </p>
      <p class="warning-box agent-notice" role="status">{isHere && warning}</p>
      {isHere
        ? !phone.call && <Button onClick={() => switchToExternalPhone(phone)}>{phoneTexts.useExternalPhone}</Button>
        : <Button onClick={() => switchToBrowserPhone(phone)}>{phoneTexts.useBrowserPhone}</Button>}
    </section>
  );
}

// The controls of a call that continues after the session has ended.
import type { VNode } from 'preact';
import { phoneStateLabels, phoneTexts } from '../agent/phone-messages.ts';
import type { Phone } from '../phone/phone.js';
import { Button } from '../ui/button.tsx';
import { useChanges } from '../ui/hooks.ts';
import { t } from './messages.ts';

export function ContinuingCall({ phone }: { phone: Phone }): VNode {
  useChanges(phone);
  return (
    <section class="stack" aria-label={phoneStateLabels.talking}>
      <p><strong>{phoneStateLabels.talking}: {phone.call?.caller}</strong></p>
      <p>{t.callContinues}</p>
      <div class="buttons">
        <Button icon="mute" aria-pressed={Boolean(phone.call?.muted)} onClick={() => phone.mute(!phone.call?.muted)}>{phoneTexts.mute}</Button>
        <Button icon="hangUp" variant="danger" onClick={() => phone.hangUp()}>{phoneTexts.hangUp}</Button>
      </div>
    </section>
  );
}

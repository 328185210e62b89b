// The banner that appears on every page when the browser phone rings or has lost its connection.
import type { VNode } from 'preact';
import { usePhone } from '../shell/app-context.ts';
import { navigate, routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { phoneStateLabels, phoneTexts } from './phone-messages.ts';
import { switchToExternalPhone } from './softphone.ts';

export function PhoneBanner(): VNode | null {
  const phone = usePhone();
  if (phone?.state === 'lost') {
    return (
      <p class="banner" role="alert">
        <Icon name="warning" /><span>{phoneStateLabels.lost}</span>
        <Button onClick={() => switchToExternalPhone(phone)}>{phoneTexts.useExternalPhone}</Button>
      </p>
    );
  }
  if (phone?.state !== 'ringing') return null;
  const answer = (): void => {
    phone.answer();
    navigate(routeTo(['desk']));
  };
  return (
    <p class="banner agent-ringing-banner" role="alert">
      <Icon name="bell" /><span>{phoneStateLabels.ringing}: {phone.call?.caller}</span>
      <Button icon="phone" variant="success" shortcut="a" onClick={answer}>{phoneTexts.answer}</Button>
    </p>
  );
}

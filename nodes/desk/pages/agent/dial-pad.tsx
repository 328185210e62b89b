// Dials a number or a feature code on the browser phone.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Phone } from '../phone/phone.js';
import { Button } from '../ui/button.tsx';
import { dialString } from './dial-targets.ts';
import { Keypad } from './keypad.tsx';
import { t } from './messages.ts';

const NUMBER_LENGTH_MAX = 40;

interface DialPadProps {
  phone: Phone;
  isHidden: boolean;
  /** Replaces dialling by the phone itself. */
  onDial?: (number: string) => void;
}

/** It is hidden rather than removed during a call, so that an incoming call does not discard a half-typed number. */
export function DialPad({ phone, isHidden, onDial = (number) => phone.dial(number) }: DialPadProps): VNode {
  const [number, setNumber] = useState('');
  const canDial = phone.state === 'ready' && dialString(number) !== '';

  function dial(event: Event): void {
    event.preventDefault();
    if (!canDial) return;
    onDial(dialString(number));
    setNumber('');
  }

  return (
    <section class="card" aria-label={t.dialPad} hidden={isHidden}>
      <h2>{t.dialPad}</h2>
      <form class="agent-dial-pad" onSubmit={dial}>
        <input type="tel" value={number} maxLength={NUMBER_LENGTH_MAX} placeholder={t.phoneNumber} aria-label={t.phoneNumber} autocomplete="off"
          onInput={(event) => setNumber(event.currentTarget.value)} />
        <Button icon="backspace" variant="plain" label={t.deleteDigit} onClick={() => setNumber((typed) => typed.slice(0, -1))} />
        <Keypad onKey={(key) => setNumber((typed) => (typed + key).slice(0, NUMBER_LENGTH_MAX))} />
        <Button type="submit" icon="phone" variant="primary" disabled={!canDial}>{t.dial}</Button>
      </form>
    </section>
  );
}

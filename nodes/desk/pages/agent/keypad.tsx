import type { VNode } from 'preact';
import { phoneTexts } from './phone-messages.ts';

/** The keys of a telephone with their letters (ITU-T E.161). */
const KEYS = [
  ['1', ''], ['2', 'ABC'], ['3', 'DEF'], ['4', 'GHI'], ['5', 'JKL'], ['6', 'MNO'], ['7', 'PQRS'], ['8', 'TUV'], ['9', 'WXYZ'], ['*', ''], ['0', ''], ['#', ''],
] as const;

/** A telephone keypad, for dialling and for DTMF. While it has the focus, the keyboard's digits press its keys. */
export function Keypad({ onKey }: { onKey: (key: string) => void }): VNode {
  const onKeyDown = (event: KeyboardEvent): void => {
    if (/^[\d*#]$/.test(event.key) && !event.repeat && !event.ctrlKey && !event.metaKey) onKey(event.key);
  };
  return (
    <div class="agent-keypad" role="group" aria-label={phoneTexts.keypad} onKeyDown={onKeyDown}>
      {KEYS.map(([key, letters]) => <button key={key} type="button" data-letters={letters} aria-label={key} onClick={() => onKey(key)}>{key}</button>)}
    </div>
  );
}

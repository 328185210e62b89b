// A text area for a list of phrases, one per line.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { InputFrame } from '../config/editor-parts.tsx';
import { isEqual } from '../config/values.ts';
import { t } from './messages.ts';

interface LinesFieldProps {
  label: string;
  help?: string;
  path: string;
  lines: string[];
  /** An empty list is reported as undefined, which removes the setting. */
  onChange: (lines: string[] | undefined) => void;
}

const parse = (text: string): string[] => text.split('\n').map((line) => line.trim()).filter(Boolean);

export function LinesField({ lines, onChange, ...frame }: LinesFieldProps): VNode {
  // The typed text keeps the spaces and empty lines that the document does not store.
  const [typed, setTyped] = useState('');
  function onInput(text: string): void {
    setTyped(text);
    onChange(parse(text).length ? parse(text) : undefined);
  }
  const quoteLine = (errorPath: string): string => lines[Number(/\[(\d+)\]$/.exec(errorPath)?.[1])]?.replace(/^(.{30}).+/u, '$1…') ?? '';
  return (
    <div class="ivr-wide">
      <InputFrame {...frame} describePart={quoteLine}>
        {(attributes) => (
          <textarea {...attributes} rows={Math.min(8, Math.max(2, lines.length + 1))} placeholder={t.onePhrasePerLine}
            value={isEqual(parse(typed), lines) ? typed : lines.join('\n')} onInput={(event) => onInput(event.currentTarget.value)} />
        )}
      </InputFrame>
    </div>
  );
}

// Edits the phrases of a spoken intent, and how callers confirm it.
import type { VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ErrorText, ErrorsContext, InputFrame } from '../config/editor-parts.tsx';
import { isEqual, type ConfigValue } from '../config/values.ts';
import { OptionalPrompt } from './action-editor.tsx';
import { replaceStep, withIntentSetting } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { ALWAYS_CONFIRM, BUILT_IN_INTENTS, CONFIRM_PROMPT, intentOf, phrasesOf, textOf, valueOf } from './flow-model.ts';
import { branchPath, promptPath } from './flow-problems.ts';
import { t } from './messages.ts';

interface IntentProps {
  index: number;
  name: string;
}

function useIntentSetter({ index, name }: IntentProps): (key: string, value: ConfigValue | undefined) => void {
  const editor = useFlowEditor();
  return (key, value) => editor.setSteps(replaceStep(editor.steps, index, withIntentSetting(editor.steps[index], name, key, value)));
}

export function IntentPhrases({ index, name }: IntentProps): VNode {
  const [editor, set] = [useFlowEditor(), useIntentSetter({ index, name })];
  const phrases = phrasesOf(editor.steps[index], name);
  const parse = (text: string): string[] => text.split('\n').map((line) => line.trim()).filter(Boolean);
  // The typed text keeps the spaces and empty lines that the document does not store.
  const [typed, setTyped] = useState('');
  function onInput(text: string): void {
    setTyped(text);
    set('phrases', parse(text).length ? parse(text) : undefined);
  }
  return (
    <div class="ivr-wide">
      <InputFrame label={t.phrases} help={BUILT_IN_INTENTS.includes(name) ? t.builtInIntentHelp : undefined} path={`${branchPath(index, { group: 'intents', name })}.phrases`}>
        {(attributes) => (
          <textarea {...attributes} rows={Math.min(8, Math.max(2, phrases.length + 1))} placeholder={t.onePhrasePerLine}
            value={isEqual(parse(typed), phrases) ? typed : phrases.join('\n')} onInput={(event) => onInput(event.currentTarget.value)} />
        )}
      </InputFrame>
    </div>
  );
}

export function IntentConfirmation({ index, name }: IntentProps): VNode {
  const [editor, set, errors] = [useFlowEditor(), useIntentSetter({ index, name }), useContext(ErrorsContext)];
  const [intent, path] = [intentOf(editor.steps[index], name), branchPath(index, { group: 'intents', name })];
  const [isAlways, prompt] = [valueOf(intent, ALWAYS_CONFIRM) === true, textOf(intent, CONFIRM_PROMPT)];
  const [startsOpen] = useState(isAlways || prompt !== '');
  const hasError = [promptPath(index, prompt), `${path}.${CONFIRM_PROMPT}`, `${path}.${ALWAYS_CONFIRM}`].some((errorPath) => errors.has(errorPath));
  return (
    <details class="ivr-wide" open={startsOpen || undefined} ref={(details) => { if (details && hasError) details.open = true; }}>
      <summary>{t.confirmation}</summary>
      <div class="stack">
        <p class="field-help">{t.confirmationHelp}</p>
        <label class="checkbox"><input type="checkbox" checked={isAlways} onChange={(event) => set(ALWAYS_CONFIRM, event.currentTarget.checked || undefined)} />{t.alwaysConfirm}</label>
        <ErrorText path={`${path}.${ALWAYS_CONFIRM}`} />
        <OptionalPrompt index={index} name={prompt} addLabel={t.addConfirmationPrompt} onChange={(changed) => set(CONFIRM_PROMPT, changed)} />
        <ErrorText path={`${path}.${CONFIRM_PROMPT}`} />
      </div>
    </details>
  );
}

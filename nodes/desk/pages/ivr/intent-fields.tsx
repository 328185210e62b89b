// Edits the phrases of a spoken intent, and how callers confirm it.
import type { VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ErrorText, ErrorsContext } from '../config/editor-parts.tsx';
import type { ConfigValue } from '../config/values.ts';
import { OptionalPrompt } from './action-editor.tsx';
import { replaceStep, withIntentSetting } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { ALWAYS_CONFIRM, BUILT_IN_INTENTS, CONFIRM_PROMPT, intentOf, phrasesOf, textOf, valueOf } from './flow-model.ts';
import { branchPath, promptPath } from './flow-problems.ts';
import { LinesField } from './lines-field.tsx';
import { LIMITS_BEFORE_UPGRADE } from './menu-examples.ts';
import { t } from './messages.ts';
import { t as speech } from './speech-messages.ts';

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
  const help = BUILT_IN_INTENTS.includes(name) ? t.builtInIntentHelp : editor.isUpgraded ? speech.phrasesHelp : speech.shortPhrasesHelp(LIMITS_BEFORE_UPGRADE.characters);
  const path = `${branchPath(index, { group: 'intents', name })}.phrases`;
  return <LinesField label={t.phrases} help={help} path={path} lines={phrasesOf(editor.steps[index], name)} onChange={(lines) => set('phrases', lines)} />;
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

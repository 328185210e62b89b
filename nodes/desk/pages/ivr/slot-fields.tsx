// Edits a slot question: the type of its answer, its choices, and the prompt that explains its keys.
import type { VNode } from 'preact';
import { ErrorText, InputFrame } from '../config/editor-parts.tsx';
import { fieldLabel } from '../config/labels.ts';
import { asList, asText, withKey, type ConfigMapping, type ConfigValue } from '../config/values.ts';
import { labelOf } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { Options } from '../ui/field.tsx';
import { OptionalPrompt } from './action-editor.tsx';
import { withField, withSlotType } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { CONFIRM_PROMPT, KEYPAD_PROMPT, choicesOf, textOf, valueOf, type Step } from './flow-model.ts';
import { stepPath } from './flow-problems.ts';
import { LinesField } from './lines-field.tsx';
import { t as flowTexts } from './messages.ts';
import { dateRanges, slotHelp, slotTypes, t } from './speech-messages.ts';

const CHOICES_MAX = 99;
/** The settings that limit the answers of each type, with an example value. */
const LIMIT_EXAMPLES: Record<string, Record<string, string>> = {
  date: { earliest: 'today-120y', latest: 'today+90d' },
  time: { day: 'day', earliest: '09:00', latest: '17:00' },
};

interface StepFieldsProps {
  index: number;
  onChange: (step: Step) => void;
}

export function SlotFields({ index, onChange }: StepFieldsProps): VNode {
  const [step, path] = [useFlowEditor().steps[index], stepPath(index)];
  const type = textOf(step, 'type');
  return (
    <>
      <InputFrame label={t.slotType} help={`${labelOf(slotHelp, type)} ${t.readBackHelp}`} path={`${path}.type`}>
        {(attributes) => <select {...attributes} value={type} onChange={(event) => onChange(withSlotType(step, event.currentTarget.value))}><Options options={Object.entries(slotTypes)} /></select>}
      </InputFrame>
      {type === 'date' && (
        <InputFrame label={fieldLabel({ section: 'ask-step', key: 'dates' })} path={`${path}.dates`}>
          {(attributes) => (
            <select {...attributes} value={textOf(step, 'dates')} onChange={(event) => onChange(withField(step, 'dates', event.currentTarget.value || undefined))}>
              <Options options={Object.entries(dateRanges)} />
            </select>
          )}
        </InputFrame>
      )}
      {type === 'date' && (
        <label class="checkbox">
          <input type="checkbox" checked={valueOf(step, 'require-year') === true} onChange={(event) => onChange(withField(step, 'require-year', event.currentTarget.checked || undefined))} />
          {fieldLabel({ section: 'ask-step', key: 'require-year' })}
        </label>
      )}
      {Object.entries(LIMIT_EXAMPLES[type] ?? {}).map(([key, example]) => (
        <InputFrame key={key} label={fieldLabel({ section: 'ask-step', key })} path={`${path}.${key}`}>
          {(attributes) => (
            <input {...attributes} value={textOf(step, key)} placeholder={example} autocomplete="off" onInput={(event) => onChange(withField(step, key, event.currentTarget.value || undefined))} />
          )}
        </InputFrame>
      ))}
      {type === 'choice' && <Choices index={index} onChange={onChange} />}
    </>
  );
}

function Choices({ index, onChange }: StepFieldsProps): VNode {
  const [step, path] = [useFlowEditor().steps[index], `${stepPath(index)}.choices`];
  const choices = choicesOf(step);
  // A choice that has only a value is written as that value.
  const setChoices = (changed: ConfigMapping[]): void => onChange(withField(step, 'choices', changed.map((choice) => Object.keys(choice).length > 1 ? choice : choice['value'] ?? '')));
  /** Moves the focus to the last element of the list that matches the selector, once the list has been drawn again. */
  const focusLast = (button: HTMLElement, selector: string): void => {
    const list = button.closest('.ivr-branch-list');
    requestAnimationFrame(() => [...list?.querySelectorAll<HTMLElement>(selector) ?? []].at(-1)?.focus());
  };
  return (
    <div class="ivr-branch-list">
      {choices.map((choice, position) => {
        const [title, choicePath] = [t.choiceNumbered(position + 1), `${path}[${position}]`];
        const set = (key: string, value: ConfigValue | undefined): void => setChoices(choices.with(position, withKey(choice, key, value)));
        return (
          <div key={position} class="ivr-branch-fields ivr-named" role="group" aria-label={title}>
            <InputFrame label={title} path={`${choicePath}.value`}>
              {(attributes) => <input {...attributes} class="ivr-choice" value={asText(choice['value'])} maxLength={64} autocomplete="off" onInput={(event) => set('value', event.currentTarget.value)} />}
            </InputFrame>
            <ErrorText path={choicePath} />
            <LinesField label={t.synonyms} path={`${choicePath}.synonyms`} lines={asList(choice['synonyms']).map(asText)} onChange={(lines) => set('synonyms', lines)} />
            <OptionalPrompt index={index} name={asText(choice[CONFIRM_PROMPT])} addLabel={t.addChoicePrompt} onChange={(name) => set(CONFIRM_PROMPT, name)} />
            <Button class="ivr-remove" icon="trash" variant="plain" label={flowTexts.remove(title)} onClick={(event) => {
              focusLast(event.currentTarget, 'button');
              setChoices(choices.toSpliced(position, 1));
            }} />
          </div>
        );
      })}
      <ErrorText path={path} />
      <p>
        <Button icon="plus" disabled={choices.length >= CHOICES_MAX} onClick={(event) => {
          focusLast(event.currentTarget, '.ivr-choice');
          setChoices([...choices, { value: '' }]);
        }}>{t.addChoice}</Button>
      </p>
    </div>
  );
}

export function KeypadPrompt({ index, onChange }: StepFieldsProps): VNode {
  const step = useFlowEditor().steps[index];
  const name = textOf(step, KEYPAD_PROMPT);
  const prompt = <OptionalPrompt index={index} name={name} addLabel={t.addKeypadPrompt} onChange={(changed) => onChange(withField(step, KEYPAD_PROMPT, changed))} />;
  return !name ? prompt : (
    <fieldset class="config-group">
      <legend>{fieldLabel({ section: 'ask-step', key: KEYPAD_PROMPT })}</legend>
      <p class="field-help">{t.keypadPromptHelp}</p>
      {prompt}
      <ErrorText path={`${stepPath(index)}.${KEYPAD_PROMPT}`} />
    </fieldset>
  );
}

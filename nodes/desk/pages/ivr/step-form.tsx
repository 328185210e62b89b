// The form of the selected step. Common settings have editors of their own, and the rest are derived from the schema.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorsContext, InputFrame } from '../config/editor-parts.tsx';
import { fieldLabel } from '../config/labels.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { asMapping } from '../config/values.ts';
import { Button } from '../ui/button.tsx';
import { ActionEditor } from './action-editor.tsx';
import { BranchEditor, NamedBranches } from './branch-editors.tsx';
import { ButtonFields } from './button-fields.tsx';
import { ConditionEditor } from './condition-editor.tsx';
import { replaceStep, setLabel, withField, withoutIdleSpeechSettings } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import {
  ALWAYS_CONFIRM, KEYPAD_PROMPT, acceptsSpeech, actionKind, canFail, fieldsOf, isComputed, isConditional, smsSettings, speechKey, spokenIntents, stepKind, textOf, valueOf,
  type Action, type Step, type StepKind,
} from './flow-model.ts';
import { stepPath } from './flow-problems.ts';
import { MatchingFields } from './matching-fields.tsx';
import { t } from './messages.ts';
import { KeypadPrompt, SlotFields } from './slot-fields.tsx';
import { SpeechEditor } from './speech-editor.tsx';
import { t as speechTexts } from './speech-messages.ts';
import { SplitEditor } from './split-editor.tsx';

/** The schema's section for each kind of step, with the keys that are always shown and those under "More settings". */
const SCHEMA_FIELDS: Partial<Record<StepKind, { section: string, main?: string[], more?: string[] }>> = {
  'menu': { section: 'ask-step', more: ['wait', 'tries', 'extensions'] },
  'digits': { section: 'ask-step', main: ['keep', 'digits', 'secret', 'speech'], more: ['wait', 'tries'] },
  'slot': { section: 'ask-step', main: ['keep'], more: ['wait', 'tries'] },
  'survey': { section: 'ask-step', main: ['csat', 'speech'], more: ['wait', 'tries'] },
  'wait': { section: 'flow-step', main: ['wait'] },
  'agent': { section: 'flow-step', main: ['ring'], more: ['press-a-key'] },
  'number': { section: 'flow-step', main: ['ring', 'press-a-key'] },
  'sip': { section: 'flow-step', main: ['ring', 'press-a-key'] },
  'http-lookup': { section: 'http-lookup-step', main: ['http-lookup', 'method', 'keep'], more: ['headers', 'send', 'body', 'oauth', 'within'] },
  'bot': { section: 'voice-bot-step', main: ['bot'], more: ['send', 'keep', 'wait', 'at-most'] },
};

/** The field that makes a step what it is. It stays when the user empties it. */
const DEFINING_KEYS: Partial<Record<StepKind, string>> = { 'digits': 'keep', 'survey': 'csat', 'wait': 'wait', 'http-lookup': 'http-lookup', 'bot': 'bot' };

/** Replaces the action of a step, and keeps the other fields that still apply. */
function withAction(step: Step | undefined, action: Action | undefined): Step {
  const rings = ['agent', 'number', 'sip'].includes(actionKind(action) ?? '');
  const replaced = [actionKind(step) ?? '', ...rings ? [] : ['ring', 'press-a-key']];
  const rest = fieldsOf(replaced.reduce<Step>((remaining, key) => withField(remaining, key, undefined), fieldsOf(step)));
  return Object.keys(rest).length ? { ...rest, ...fieldsOf(action) } : action ?? rest;
}

export function StepForm({ index, onClose }: { index: number, onClose: () => void }): VNode {
  const editor = useFlowEditor();
  const errors = useContext(ErrorsContext);
  const [step, path] = [editor.steps[index], stepPath(index)];
  const [kind, speech] = [stepKind(step), speechKey(step)];
  const setStep = (changed: Step): void => editor.setSteps(replaceStep(editor.steps, index, changed));
  const { section = '', main, more } = SCHEMA_FIELDS[kind] ?? {};
  const definingKey = DEFINING_KEYS[kind];
  const schemaFields = (keys: string[] | undefined): VNode | undefined => keys && (
    <SchemaFields section={section} only={keys} path={path} errors={errors} value={fieldsOf(step)}
      onChange={(changed) => setStep(definingKey && valueOf(changed, definingKey) === undefined ? withField(step, definingKey, '') : withoutIdleSpeechSettings(changed))} />
  );
  const laterSettings = kind === 'menu' ? [KEYPAD_PROMPT] : [ALWAYS_CONFIRM, KEYPAD_PROMPT];
  const isDecision = kind === 'jump' && isConditional(step);
  const condition = <ConditionEditor index={index} onChange={(when) => setStep(withField(step, 'when', when))} />;
  const otherwise = <BranchEditor index={index} branch={{ group: 'otherwise', name: '', action: valueOf(step, 'otherwise') }} />;
  const needsFallback = speech === 'ask' || kind === 'http-lookup' || kind === 'bot' || isComputed(step);
  return (
    <div class="ivr-form" onKeyDown={(event) => event.key === 'Escape' && !document.querySelector('dialog[open]') && onClose()}>
      {isDecision && condition}
      {speech && <SpeechEditor index={index} field={speech} onChange={(parts) => setStep(withField(step, speech, parts))} />}
      {actionKind(step) && (
        <ActionEditor index={index} path={path} label={isDecision ? t.then : t.action} action={step} isStep
          place={(steps, action) => replaceStep(steps, index, withAction(steps[index], action))} />
      )}
      {kind === 'set' && (
        <SchemaFields section="set-step" path={`${path}.set`} errors={errors} value={asMapping(valueOf(step, 'set'))} onChange={(set) => setStep(withField(step, 'set', set))} />
      )}
      {kind === 'sms' && <SchemaFields section="sms-step" path={`${path}.sms`} errors={errors} value={smsSettings(step)} onChange={(sms) => setStep(withField(step, 'sms', sms))} />}
      {kind === 'split' && <SplitEditor index={index} onChange={setStep} />}
      {kind === 'unknown' && <p class="muted">{t.unknownStepHelp}</p>}
      {kind === 'slot' && <SlotFields index={index} onChange={setStep} />}
      {schemaFields(main)}
      {editor.isUpgraded && valueOf(step, 'speech') === true && schemaFields([ALWAYS_CONFIRM])}
      {(kind === 'menu' || kind === 'bot' || valueOf(step, 'keys') !== undefined) && <NamedBranches index={index} group={kind === 'bot' ? 'intents' : 'keys'} />}
      {kind === 'menu' && <NamedBranches index={index} group="intents" />}
      {spokenIntents(step).length > 0 && <MatchingFields index={index} onChange={setStep} />}
      {editor.isUpgraded && acceptsSpeech(step) && textOf(step, 'type') !== 'text' && <KeypadPrompt index={index} onChange={setStep} />}
      {!editor.isUpgraded && acceptsSpeech(step) && <p class="muted">{laterSettings.map((key) => fieldLabel({ section: 'ask-step', key })).join(', ')}: {speechTexts.needsUpgrade}</p>}
      {needsFallback && otherwise}
      <details open={[...errors.keys()].some((errorPath) => ['when', 'label', 'buttons', ...needsFallback ? [] : ['otherwise'], ...more ?? []].some((key) => errorPath.startsWith(`${path}.${key}`))) || undefined}>
        <summary>{t.moreSettings}</summary>
        <div class="stack">
          {schemaFields(more)}
          {editor.hasExpressions && speech === 'ask' && <ButtonFields index={index} onChange={setStep} />}
          {!needsFallback && (kind === 'say' || (editor.hasExpressions && kind !== 'unknown' && canFail(step))) && otherwise}
          {!isDecision && condition}
          <InputFrame label={t.label} help={t.labelHelp} path={`${path}.label`}>
            {(attributes) => (
              <input {...attributes} key={textOf(step, 'label')} defaultValue={textOf(step, 'label')} maxLength={64}
                onChange={(event) => editor.setSteps(setLabel(editor.steps, index, event.currentTarget.value.trim()))} />
            )}
          </InputFrame>
        </div>
      </details>
      <p><Button icon="check" onClick={onClose}>{t.done}</Button></p>
    </div>
  );
}

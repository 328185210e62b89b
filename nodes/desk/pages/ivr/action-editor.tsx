// Edits where a step or a branch sends the call.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorText, InputFrame } from '../config/editor-parts.tsx';
import { QueueChannelsContext, ReferencePicker } from '../config/reference-picker.tsx';
import { asMapping, asText, isMapping, withKey, type ConfigMapping, type ConfigValue } from '../config/values.ts';
import { Button } from '../ui/button.tsx';
import { Field, Options, SelectField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { CallbackFields } from './callback-fields.tsx';
import { ExpressionFields } from './expression-fields.tsx';
import { t as expressionTexts } from './expression-messages.ts';
import { appendSequence, ensureLabel } from './flow-edits.ts';
import { OpenStepContext, useFlowEditor } from './flow-editor-state.ts';
import {
  ACTION_KINDS, COMPUTED_KINDS, VERSION_16_KINDS, actionKind, callbackSettings, isComputed, keyOf, promptOfAction, textOf, valueOf, type Action, type ActionKind, type Step,
} from './flow-model.ts';
import { recordingActions, stepNames, t } from './messages.ts';
import { PromptChoice } from './speech-editor.tsx';
import { describeStep, stepTitle } from './step-descriptions.ts';
import { newAction, newStep } from './step-templates.ts';

const SUMMARY_CHARS_MAX = 40;
/** Precedes the kind of a destination in the option that an expression names. */
const COMPUTED = 'computed ';
const REFERENCES: Partial<Record<ActionKind, [kind: string, label: string]>> = {
  queue: ['Queue', common.queue], agent: ['Agent', common.agent], flow: ['Flow', t.flow], call: ['Flow', t.flow],
};

interface ActionEditorProps {
  index: number;
  path: string;
  label?: string;
  action: Action | undefined;
  /** Returns the steps with the action in its place. */
  place: (steps: readonly Step[], action: Action | undefined) => Step[];
  /** Stores an action that is not part of a step. */
  onChange?: (action: Action | undefined) => void;
  /** Whether the action is the whole step, rather than one of its branches. */
  isStep?: boolean;
  /** Says what happens without an action. If unset, the action is required. */
  emptyLabel?: string;
  canRepeat?: boolean;
}

/** Returns the function that stores an action, together with any changes that it has made to the steps. */
function useActionSetter({ place, onChange }: ActionEditorProps): (action: Action | undefined, steps?: readonly Step[]) => void {
  const editor = useFlowEditor();
  return (action, steps = editor.steps) => {
    editor.setSteps(place(steps, action));
    onChange?.(action);
  };
}

export function ActionEditor(props: ActionEditorProps): VNode {
  const { path, label = t.action, action, place, isStep, emptyLabel, canRepeat } = props;
  const [editor, setAction] = [useFlowEditor(), useActionSetter(props)];
  const openStep = useContext(OpenStepContext);
  const kind = actionKind(action);
  function choose(choice: string): void {
    if (choice.startsWith(COMPUTED)) return setAction({ [choice.slice(COMPUTED.length)]: { expr: '' } });
    if (choice !== 'menu' && choice !== 'say') return setAction(choice ? newAction(choice as ActionKind) : undefined);
    const { steps, label: target, start } = appendSequence(place(editor.steps, newAction('jump')), [newStep(editor, choice)]);
    setAction({ jump: target }, steps);
    openStep(start);
  }
  const kinds = [...ACTION_KINDS.filter((other) => editor.hasExpressions || !VERSION_16_KINDS.includes(other)), ...canRepeat ? ['again' as const] : []];
  return (
    <>
      <Field label={label}>
        {(attributes) => (
          <select {...attributes} value={`${isComputed(action) ? COMPUTED : ''}${kind ?? ''}`} onChange={(event) => choose(event.currentTarget.value)}>
            {emptyLabel && <option value="">{emptyLabel}</option>}
            <Options options={kinds.map((option) => [option, stepNames[option]])} />
            <optgroup label={t.newSteps}><Options options={[['menu', t.submenu], ['say', t.messageThenSteps]]} /></optgroup>
            {editor.hasExpressions && (
              <optgroup label={expressionTexts.computedDestinations}>
                <Options options={COMPUTED_KINDS.map((option) => [COMPUTED + option, expressionTexts.computed(stepNames[option])])} />
              </optgroup>
            )}
          </select>
        )}
      </Field>
      {kind && kind !== 'again' && <TargetFields {...props} kind={kind} />}
      {!isStep && <ErrorText path={path} />}
    </>
  );
}

function TargetFields(props: ActionEditorProps & { kind: ActionKind }): VNode {
  const { index, path, action, kind } = props;
  const [editor, setAction] = [useFlowEditor(), useActionSetter(props)];
  const [key, value] = [keyOf(action, kind), valueOf(action, kind)];
  const set = (changed: ConfigValue): void => setAction(changed === true ? kind : { [key]: changed });
  const frame = { path: `${path}.${key}` };
  if (isComputed(action)) return <ExpressionFields {...frame} section="computed-destination" hasAllowList={kind === 'number'} value={asMapping(value)} onChange={set} />;
  const [referenceKind, referenceLabel = ''] = REFERENCES[kind] ?? [];
  if (referenceKind) {
    return (
      <QueueChannelsContext.Provider value={editor.queueChannels}>
        <InputFrame {...frame} label={referenceLabel}>{(attributes) => <ReferencePicker {...attributes} kind={referenceKind} value={asText(value)} onChange={set} />}</InputFrame>
      </QueueChannelsContext.Provider>
    );
  }
  switch (kind) {
    case 'callback': return <CallbackFields {...frame} settings={callbackSettings(action)} onChange={set} />;
    case 'voicemail': return <MailboxFields index={index} path={frame.path} box={asMapping(value)} onChange={set} />;
    case 'hang-up': {
      const setPrompt = (prompt: string | undefined): void => {
        const settings = withKey(isMapping(value) ? value : {}, 'prompt', prompt);
        set(Object.keys(settings).length ? settings : true);
      };
      return <OptionalPrompt index={index} name={promptOfAction(action)} addLabel={t.addGoodbye} onChange={setPrompt} />;
    }
    case 'recording': return (
      <InputFrame {...frame} label={stepNames.recording}>
        {(attributes) => <select {...attributes} value={asText(value)} onChange={(event) => set(event.currentTarget.value)}><Options options={Object.entries(recordingActions)} /></select>}
      </InputFrame>
    );
    case 'do-not-call': return <p class="muted ivr-wide">{t.doNotCallHelp}</p>;
    case 'return': return <p class="muted ivr-wide">{expressionTexts.returnHelp}</p>;
    case 'jump': {
      const jumpTo = (target: number): void => {
        const { steps, label } = ensureLabel(editor.steps, target);
        setAction({ jump: label }, steps);
      };
      const options = editor.steps.map((step, target) => [String(target), `${stepTitle(editor, target)} ${describeStep(editor, step).slice(0, SUMMARY_CHARS_MAX)}`] as const);
      return (
        <InputFrame {...frame} label={t.step}>
          {(attributes) => (
            <select {...attributes} value={String(editor.layout.labels.get(textOf(action, 'jump')) ?? '')} onChange={(event) => jumpTo(Number(event.currentTarget.value))}>
              <option value="" disabled>{t.notChosen}</option>
              <Options options={options} />
            </select>
          )}
        </InputFrame>
      );
    }
    default: return (
      <InputFrame {...frame} label={kind === 'sip' ? t.sipAddress : t.phoneNumber}>
        {(attributes) => <input {...attributes} value={asText(value)} autocomplete="off" onInput={(event) => set(event.currentTarget.value)} />}
      </InputFrame>
    );
  }
}

function MailboxFields({ index, path, box, onChange }: { index: number, path: string, box: ConfigMapping, onChange: (box: ConfigMapping) => void }): VNode {
  const owner = box['agent'] === undefined ? 'queue' : 'agent';
  return (
    <>
      <SelectField label={t.mailboxOf} value={owner} options={[['queue', t.aQueue], ['agent', t.anAgent]]} onChange={(chosen) => onChange({ ...withKey(box, owner, undefined), [chosen]: '' })} />
      <InputFrame label={common[owner]} path={path}>
        {(attributes) => <ReferencePicker {...attributes} kind={owner === 'queue' ? 'Queue' : 'Agent'} value={asText(box[owner])} onChange={(name) => onChange({ ...box, [owner]: name })} />}
      </InputFrame>
      <OptionalPrompt index={index} name={asText(box['greeting'])} addLabel={t.addGreeting} onChange={(greeting) => onChange(withKey(box, 'greeting', greeting))} />
    </>
  );
}

export function OptionalPrompt({ index, name, addLabel, onChange }: { index: number, name: string, addLabel: string, onChange: (name: string | undefined) => void }): VNode {
  const editor = useFlowEditor();
  return (
    <div class="ivr-wide">
      {name
        ? <PromptChoice index={index} name={name} onChange={onChange} onRemove={() => onChange(undefined)} />
        : <Button icon="plus" variant="plain" onClick={() => onChange(editor.addPrompt().name)}>{addLabel}</Button>}
    </div>
  );
}

// Edits the condition under which a step runs, and the opening hours that it checks.
import type { VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ErrorText, ErrorsContext, InputFrame } from '../config/editor-parts.tsx';
import { nameFromTitle } from '../config/identifiers.ts';
import { kindLabel } from '../config/labels.ts';
import { QueueChannelsContext, ReferencePicker } from '../config/reference-picker.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { validateDocument, type FieldErrors } from '../config/validation.ts';
import { asList, asMapping, asText, type ConfigDocument, type ConfigMapping } from '../config/values.ts';
import { Button } from '../ui/button.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Field, Options, SelectField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { formatComparison, parseComparison } from './comparison.ts';
import { ComparisonFields, ExpressionFields } from './expression-fields.tsx';
import { t as expressionTexts } from './expression-messages.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { SCHEDULE_CONDITIONS, fieldsOf, valueOf } from './flow-model.ts';
import { stepPath } from './flow-problems.ts';
import { conditionNames, t } from './messages.ts';

const SIMPLE_CONDITIONS = ['closed', 'open', 'holiday', 'switch', 'caller', 'region', 'forwarded-from'] as const;
const VERSION_16_CONDITIONS = ['holiday', 'switch'];
const REFERENCES: Partial<Record<typeof SIMPLE_CONDITIONS[number], [kind: string, label: string]>> = {
  caller: ['Caller', t.callerList], region: ['Region', t.region], switch: ['Switch', kindLabel('Switch')],
};

export function ConditionEditor({ index, onChange }: { index: number, onChange: (when: ConfigMapping | undefined) => void }): VNode {
  const editor = useFlowEditor();
  const errors = useContext(ErrorsContext);
  // The form that the user has chosen stays, even if a simpler one could show the condition.
  const [wanted, setWanted] = useState('');
  const when = asMapping(valueOf(editor.steps[index], 'when'));
  const keys = Object.keys(when);
  const onlyKey = wanted === 'other' || keys.length > 1 ? undefined : keys[0];
  const simple = SIMPLE_CONDITIONS.find((key) => key === onlyKey);
  const comparison = onlyKey === 'expr' && wanted !== 'expr' ? parseComparison(asText(when['expr'])) : undefined;
  const choice = simple ?? (comparison ? 'comparison' : onlyKey === 'expr' ? 'expr' : keys.length || wanted === 'other' ? 'other' : '');
  const name = simple ? asText(when[simple]) : '';
  const isSchedule = (key: string | undefined): boolean => SCHEDULE_CONDITIONS.includes(key ?? '');
  function choose(chosen: string): void {
    setWanted(chosen);
    if (chosen === 'comparison') onChange({ expr: formatComparison({ variable: '', operator: '==', value: '' }) });
    else if (chosen === 'expr') onChange({ expr: asText(when['expr']) });
    else if (chosen !== 'other') onChange(chosen ? { [chosen]: isSchedule(chosen) && isSchedule(simple) ? name : '' } : undefined);
  }

  const path = `${stepPath(index)}.when`;
  const offered = SIMPLE_CONDITIONS.filter((key) => editor.hasExpressions || !VERSION_16_CONDITIONS.includes(key));
  const [referenceKind, referenceLabel = ''] = (simple && REFERENCES[simple]) ?? [];
  const computed = editor.hasExpressions ? [['comparison', expressionTexts.compareVariable], ['expr', conditionNames.expr]] as const : [];
  return (
    <div class="stack">
      <SelectField label={t.condition} value={choice} onChange={choose}
        options={[['', t.always], ...offered.map((key) => [key, conditionNames[key]] as const), ...computed, ['other', t.otherConditions]]} />
      {comparison && <ComparisonFields path={path} comparison={comparison} onChange={(expr) => onChange({ expr })} />}
      {choice === 'expr' && <ExpressionFields section="conditions" path={path} value={when} onChange={onChange} />}
      {simple === 'forwarded-from' && <ForwardingNumbers path={`${path}.${simple}`} numbers={asList(when[simple]).map(asText)} onChange={(numbers) => onChange({ [simple]: numbers })} />}
      {simple && isSchedule(simple) && <ScheduleChoice path={path} name={name} onChange={(chosen) => onChange({ [simple]: chosen })} />}
      {simple && referenceKind && (
        <InputFrame label={referenceLabel} path={path}>
          {(attributes) => <ReferencePicker {...attributes} kind={referenceKind} value={name} onChange={(chosen) => onChange({ [simple]: chosen })} />}
        </InputFrame>
      )}
      {choice === 'other' && (
        <QueueChannelsContext.Provider value={editor.queueChannels}>
          <SchemaFields section="flow-step" only={['when']} path={stepPath(index)} errors={errors} value={fieldsOf(editor.steps[index])}
            onChange={(step) => onChange(step['when'] === undefined ? undefined : asMapping(step['when']))} />
        </QueueChannelsContext.Provider>
      )}
    </div>
  );
}

function ForwardingNumbers({ path, numbers, onChange }: { path: string, numbers: string[], onChange: (numbers: string[] | '') => void }): VNode {
  const parse = (text: string): string[] => text.split(/[\n,;]/).map((number) => number.trim()).filter(Boolean);
  // The typed text keeps its empty lines for as long as it means the same numbers.
  const [typed, setTyped] = useState('');
  function onInput(text: string): void {
    setTyped(text);
    onChange(parse(text).length ? parse(text) : '');
  }
  return (
    <>
      <Field label={t.forwardingNumbers} help={t.forwardingNumbersHelp}>
        {(attributes) => <textarea {...attributes} rows={3} value={parse(typed).join() === numbers.filter(Boolean).join() ? typed : numbers.join('\n')} onInput={(event) => onInput(event.currentTarget.value)} />}
      </Field>
      <ErrorText path={path} includeParts />
    </>
  );
}

function ScheduleChoice({ path, name, onChange }: { path: string, name: string, onChange: (name: string) => void }): VNode {
  const editor = useFlowEditor();
  const [edited, setEdited] = useState<ConfigDocument>();
  const schedule = editor.find('Schedule', name);
  const options = editor.list('Schedule').map((option) => [option.name, option.title ?? option.name] as const);
  function accept(changed: ConfigDocument): void {
    editor.put(changed);
    onChange(changed.name);
    setEdited(undefined);
  }
  return (
    <>
      <InputFrame label={t.openingHours} path={path}>
        {(attributes) => (
          <select {...attributes} value={name} onChange={(event) => onChange(event.currentTarget.value)}>
            <Options options={[...schedule ? [] : [[name, name || t.notChosen] as const], ...options]} />
          </select>
        )}
      </InputFrame>
      <p class="buttons">
        {schedule && <Button icon="edit" onClick={() => setEdited(schedule)}>{t.editHours}</Button>}
        <Button icon="plus" onClick={() => setEdited({ kind: 'Schedule', name: '', title: t.openingHours, hours: ['mon-fri 09:00-17:00'] })}>{t.newHours}</Button>
      </p>
      {edited && <ScheduleDialog initial={edited} onAccept={accept} onClose={() => setEdited(undefined)} />}
    </>
  );
}

function ScheduleDialog({ initial, onAccept, onClose }: { initial: ConfigDocument, onAccept: (schedule: ConfigDocument) => void, onClose: () => void }): VNode {
  const editor = useFlowEditor();
  const [schedule, setSchedule] = useState(initial);
  const [errors, setErrors] = useState<FieldErrors>();
  function accept(): void {
    const named = { ...schedule, name: schedule.name || nameFromTitle(schedule.title ?? '', 'hours', (name) => Boolean(editor.find('Schedule', name))) };
    const found = validateDocument(named);
    if (found.size) setErrors(found);
    else onAccept(named);
  }
  return (
    <Dialog title={t.openingHours} wide onClose={onClose}>
      <div class="stack">
        <SchemaFields section="common-fields" only={['title']} value={schedule} onChange={setSchedule} errors={errors} />
        <SchemaFields section="Schedule" only={['hours', 'zone', 'calendars']} value={schedule} onChange={setSchedule} errors={errors} />
        <footer>
          <Button onClick={onClose}>{common.cancel}</Button>
          <Button variant="primary" onClick={accept}>{t.useHours}</Button>
        </footer>
      </div>
    </Dialog>
  );
}

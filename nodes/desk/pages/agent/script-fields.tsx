// The answer fields of a queue's call script. Few queues have any, so they are loaded on demand.
import type { VNode } from 'preact';
import type { ScriptField } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { Field, Options, type ControlAttributes } from '../ui/field.tsx';
import { SAVE_DELAY_MS, storedAnswer, typedAnswer, type DispositionDrafts, type Draft } from './disposition-drafts.ts';

/** The server rejects longer answers. */
const ANSWER_LENGTH_MAX = 200;

const t = defineMessages({
  required: ['required', 'Pflichtangabe', 'обязательно', 'obligatorio'],
  otherQueue: ['from another queue', 'aus anderer Warteschlange', 'из другой очереди', 'de otra cola'],
  yes: ['Yes', 'Ja', 'Да', 'Sí'],
  no: ['No', 'Nein', 'Нет', 'No'],
  notANumber: [
    'Not saved. Enter a number, such as 42 or 19.90.',
    'Nicht gespeichert. Geben Sie eine Zahl ein, etwa 42 oder 19,90.',
    'Не сохранено. Введите число, например 42 или 19,90.',
    'No se guardó. Escriba un número, como 42 o 19.90.',
  ],
});

export default function ScriptFields({ store, draft }: { store: DispositionDrafts, draft: Draft }): VNode {
  function control({ name, format, choices, required }: ScriptField, attributes: ControlAttributes): VNode {
    const value = typedAnswer(draft, name);
    const edit = (answer: string, delayMs: number): void => store.edit(draft.call, { answers: { [name]: answer } }, delayMs);
    if (format !== 'ANSWER_FORMAT_CHOICE' && format !== 'ANSWER_FORMAT_YES_NO') {
      return (
        <input {...attributes} value={value} aria-required={required} maxLength={ANSWER_LENGTH_MAX} autocomplete="off"
          inputMode={format === 'ANSWER_FORMAT_NUMBER' ? 'decimal' : undefined}
          onInput={(event) => edit(event.currentTarget.value, SAVE_DELAY_MS)} onBlur={() => store.save(draft.call)} />
      );
    }
    // A colleague in another queue may have given an answer that this queue does not offer.
    const options = new Map(format === 'ANSWER_FORMAT_YES_NO' ? [['yes', t.yes], ['no', t.no]] : choices.map((choice) => [choice, choice]));
    if (value && !options.has(value)) options.set(value, `${value} (${t.otherQueue})`);
    return (
      <select {...attributes} value={value} aria-required={required} onChange={(event) => edit(event.currentTarget.value, 0)}>
        <Options options={[['', ''], ...options]} />
      </select>
    );
  }

  return (
    <div class="agent-script-fields">
      {draft.fields.map((field) => (
        <Field key={field.name} label={`${field.label || field.name}${field.required ? ` (${t.required})` : ''}`}
          error={storedAnswer(draft, field) === undefined ? t.notANumber : undefined}>
          {(attributes) => control(field, attributes)}
        </Field>
      ))}
    </div>
  );
}

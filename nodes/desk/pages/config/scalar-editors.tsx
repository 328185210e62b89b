// The editors of single values.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { locale } from '../i18n.ts';
import { Options } from '../ui/field.tsx';
import { useUniqueId } from '../ui/hooks.ts';
import { ErrorText, InputFrame, type EditorProps, type TypeOf } from './editor-parts.tsx';
import { valueHelp, valueLabel } from './labels.ts';
import { t } from './messages.ts';
import { ReferencePicker } from './reference-picker.tsx';
import { asText } from './values.ts';

/** Text that may be at least this long gets a text area. */
const MULTILINE_CHARS_MIN = 2001;
const INPUT_TYPES: Record<string, string> = { password: 'password', 'time-of-day': 'time', 'phone-number': 'tel' };
const PLACEHOLDERS: Record<string, string> = { url: 'https://', origin: 'https://', 'sip-uri': 'sip:', season: '06-01..08-31', 'star-code': '*21' };

/** Returns the code and the name of each country. */
export function countries(): [string, string][] {
  const names = new Intl.DisplayNames(locale, { type: 'region', fallback: 'none' });
  const letters = [...'ABCDEFGHIJKLMNOPQRSTUVWXYZ'];
  const codes = letters.flatMap((first) => letters.map((second) => first + second)).filter((code) => new Intl.Locale(`und-${code}`).region === code);
  return codes.flatMap((code) => names.of(code) ? [[code, names.of(code) ?? code] as [string, string]] : []);
}

const SUGGESTIONS: Record<string, () => [string, string][]> = {
  'time-zone': () => Intl.supportedValuesOf('timeZone').map((zone) => [zone, '']),
  country: countries,
};

/** Returns what an emptied input means: an optional field is unset, and anything else stays so that its editor does not disappear. */
function emptied({ isOptional }: EditorProps): '' | undefined {
  return isOptional ? undefined : '';
}

/** Returns the label of the option that leaves a field unset. */
export function unsetLabel({ field, isOptional }: EditorProps): string {
  if (!isOptional) return t.choose;
  return field.default ? `${t.default}: ${valueLabel(field.key, field.default)}` : t.notSet;
}

export function BooleanEditor({ field, label, help, path, value, onChange, isOptional }: EditorProps): VNode {
  const [helpId, defaultValue] = [useUniqueId(), field.default === 'true'];
  return (
    <div class="field config-boolean">
      <label class="checkbox">
        <input type="checkbox" checked={value === undefined ? defaultValue : value === true} aria-describedby={help && helpId}
          onChange={({ currentTarget: { checked } }) => onChange(isOptional && checked === defaultValue ? undefined : checked)} />
        {label}
      </label>
      <ErrorText path={path} />
      {help && <p id={helpId} class="field-help">{help}</p>}
    </div>
  );
}

export function EnumEditor(props: EditorProps<TypeOf<'enum'>>): VNode {
  const { type, field, label, help, path, value, onChange, isOptional } = props;
  const defaultValue = isOptional && type.values.includes(field.default ?? '') ? field.default : undefined;
  const text = asText(value) || (defaultValue ?? '');
  const values = text && !type.values.includes(text) ? [...type.values, text] : type.values;
  return (
    <InputFrame label={label} help={help && (valueHelp(field, text) || help)} path={path}>
      {(attributes) => (
        <select {...attributes} value={text} onChange={(event) => onChange(event.currentTarget.value || emptied(props))}>
          {!defaultValue && <option value="">{unsetLabel(props)}</option>}
          <Options options={values.map((option) => [option, valueLabel(field.key, option)])} />
        </select>
      )}
    </InputFrame>
  );
}

export function ReferenceEditor(props: EditorProps<TypeOf<'reference'>>): VNode {
  const { type, field, label, help, path, value, onChange, isOptional } = props;
  const name = isOptional && value === field.default ? '' : asText(value);
  return (
    <InputFrame label={label} help={help} path={path}>
      {(attributes) => <ReferencePicker {...attributes} kind={type.kind} value={name} emptyLabel={unsetLabel(props)} onChange={(chosen) => onChange(chosen || emptied(props))} />}
    </InputFrame>
  );
}

/** Edits a number, a duration or a text. Invalid input stays in the document as text, for the validation to report. */
export function TextEditor(props: EditorProps<TypeOf<'integer' | 'decimal' | 'duration' | 'text'>>): VNode {
  const { type, field, label, help, path, value, onChange, isOptional } = props;
  const format = type.type === 'text' ? type.format : '';
  const [suggestions] = useState(() => SUGGESTIONS[format]?.());
  const isMultiline = type.type === 'text' && (type.max ?? 0) >= MULTILINE_CHARS_MIN;
  const example = type.type === 'text' ? PLACEHOLDERS[format] : type.type === 'duration' ? '30s, 5m' : `${type.min}–${type.max}`;
  const onInput = ({ currentTarget }: { currentTarget: { value: string } }): void => {
    const text = type.type === 'text' && !['name', 'email', 'url', 'origin', 'sip-uri', 'host'].includes(format) ? currentTarget.value : currentTarget.value.trim();
    const isNumber = (type.type === 'integer' || type.type === 'decimal') && String(Number(text)) === text && Number.isFinite(Number(text));
    onChange(isNumber ? Number(text) : text || emptied(props));
  };
  const shared = { value: asText(value), onInput, placeholder: (isOptional && field.default) || example, 'aria-required': !isOptional };
  return (
    <InputFrame label={label} help={help} path={path} isWide={isMultiline}>
      {(attributes) => isMultiline ? <textarea {...attributes} {...shared} rows={4} /> : (
        <>
          <input {...attributes} {...shared} type={(INPUT_TYPES[format] ?? 'text') as 'text'} inputMode={type.type === 'integer' ? 'numeric' : undefined}
            autocomplete={format === 'password' ? 'new-password' : 'off'} spellcheck={format === 'free'} list={suggestions && `${attributes.id}-list`} />
          {suggestions && <datalist id={`${attributes.id}-list`}><Options options={suggestions} /></datalist>}
        </>
      )}
    </InputFrame>
  );
}

export function RecordingPolicyEditor(props: EditorProps): VNode {
  const { label, help, path, value, onChange } = props;
  const policy = asText(value);
  const isPercentage = policy.endsWith('%');
  const policies = ['always', 'mandatory', 'never', 'on-demand'].map((option) => [option, valueLabel('recording', option)] as const);
  return (
    <InputFrame label={label} help={help} path={path}>
      {(attributes) => (
        <div class="config-inline">
          <select {...attributes} value={isPercentage ? '25%' : policy} onChange={(event) => onChange(event.currentTarget.value || emptied(props))}>
            <Options options={[['', unsetLabel(props)], ...policies, ['25%', t.percentage]]} />
          </select>
          {isPercentage && (
            <>
              <input class="config-percent" inputMode="numeric" aria-label={`${t.percentOfCalls}: ${label}`} value={policy.slice(0, -1)}
                onInput={(event) => onChange(`${event.currentTarget.value.trim()}%`)} />
              %
            </>
          )}
        </div>
      )}
    </InputFrame>
  );
}

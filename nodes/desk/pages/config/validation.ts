// Checks a document against the schema, so that errors appear in the user's language. It must accept whatever the server accepts, so it
// leaves the finer points of each format, unknown keys and references to the server.
import { normaliseLanguage } from '../prompts/language-tags.ts';
import { titleKeyOf } from './derived-identifiers.ts';
import { t } from './messages.ts';
import { chosenOption, fieldsOf, findField, hasShape, storedKey, type FieldSchema, type ValueType } from './schema.ts';
import { asList, asMapping, asText, childPath, isMapping, type ConfigDocument, type ConfigMapping, type ConfigValue } from './values.ts';

/** Error messages by field path, such as `queues[0].name`. The empty path is the document as a whole. */
export type FieldErrors = ReadonlyMap<string, string>;

type Errors = Map<string, string>;

const NAME = /^[\w.+-]{1,64}$/;
const UNIT_SECONDS = [86_400, 3600, 60, 1];

const FORMATS: Record<string, [isValid: (text: string) => boolean, message: string]> = {
  name: [(text) => NAME.test(text), t.invalidName],
  'phone-number': [(text) => /[\p{L}\p{N}*#]/u.test(text) && !/[<>@"]/.test(text), t.invalidPhoneNumber],
  email: [(text) => /^[^@\s]+@[^@\s]+$/.test(text), t.invalidEmail],
  url: [(text) => /^https?:\/\/\S/i.test(text), t.invalidUrl],
  'sip-uri': [(text) => /^sips?:\S/i.test(text), t.invalidSipUri],
  'star-code': [(text) => /^[*#][\d*#]*$/.test(text), t.invalidStarCode],
  network: [(text) => /^(\d+(\.\d+){3}|[\da-f.]*:[\da-f:.]*)(\/\d+)?$/i.test(text), t.invalidNetwork],
  host: [(text) => !/[\s/@]/.test(text), t.invalidHost],
  domain: [(text) => !/[\s/@]/.test(text), t.invalidHost],
  'time-zone': [(text) => /^[\w+-]+(\/[\w+-]+)*$/.test(text), t.invalidZone],
  country: [(text) => /^[a-z]{2}$/i.test(text), t.invalidCode],
  language: [(text) => normaliseLanguage(text) !== undefined, t.invalidLanguage],
  'recording-policy': [(text) => /^(always|mandatory|never|on-demand|(100|\d\d?) ?%)$/.test(text), t.invalidPercentage],
  'weekly-hours': [(text) => /^\s*[a-z]/i.test(text) && isTimeRange(text), t.invalidHours],
  'daily-hours': [isTimeRange, t.invalidHours],
};

function isTimeRange(text: string): boolean {
  return !/(^|\s)-$|\d-$|(^|\s)-\d\d:\d\d$|(\d\d:\d\d)-\3$/.test(text);
}

/** Parses `1h30m`, `90s` or `90` into seconds. */
export function parseDuration(text: string): number | undefined {
  if (/^\d+$/.test(text)) return Number(text);
  if (/^\d+ms$/.test(text)) return parseInt(text) / 1000;
  const parts = text ? /^(?:(\d+)d)?(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?$/.exec(text) : null;
  return parts ? UNIT_SECONDS.reduce((sum, unit, index) => sum + unit * Number(parts[index + 1] ?? 0), 0) : undefined;
}

function formatSeconds(seconds: number): string {
  if (seconds % 1) return `${seconds * 1000}ms`;
  return seconds && seconds % 3600 === 0 ? `${seconds / 3600}h` : seconds && seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}

/** Returns why a text is not a valid value of a number, duration, enum or text type. */
export function scalarProblem(type: ValueType, text: string): string | undefined {
  if (!text) return type.type === 'text' && type.format === 'free' ? undefined : t.required;
  switch (type.type) {
    case 'integer': return /^\d+$/.test(text) && Number(text) >= type.min && Number(text) <= type.max ? undefined : t.integerRange(type.min, type.max);
    case 'decimal': return Number(text) >= type.min && Number(text) <= type.max ? undefined : t.decimalRange(type.min, type.max);
    case 'duration': {
      const seconds = parseDuration(text) ?? -1;
      return seconds >= type.min && seconds <= type.max ? undefined : t.durationRange(formatSeconds(type.min), formatSeconds(type.max));
    }
    case 'enum': return type.values.some((value) => value.toLowerCase() === text.toLowerCase()) ? undefined : t.notAnOption;
    case 'text': {
      if (type.max && [...text].length > type.max) return t.tooLong(type.max);
      const [isValid, message] = FORMATS[type.format] ?? [];
      return !isValid || isValid(text) ? undefined : message;
    }
    default: return undefined;
  }
}

function checkValue(type: ValueType, value: ConfigValue, path: string, errors: Errors): void {
  const report = (message: string | undefined, at = path): void => { if (message && !errors.has(at)) errors.set(at, message); };
  switch (type.type) {
    case 'empty': case 'boolean': return;
    case 'section': return isMapping(value) ? checkFields(type.id, value, path, errors) : undefined;
    case 'alternatives': {
      const option = type.options.find((candidate) => hasShape(candidate, value));
      return option && checkValue(option, value, path, errors);
    }
    case 'choice': {
      const option = chosenOption(type, value);
      if (!isMapping(value)) return;
      if (type.extra) checkFields(type.extra, value, path, errors);
      const key = option && storedKey(value, option.key);
      if (key) return checkValue(option.value, value[key] ?? null, childPath(path, key), errors);
      return report(Object.keys(value).every((other) => fieldsOf(type.extra ?? '').some((field) => field.key === other)) ? t.notAnOption : undefined);
    }
    case 'list': {
      const items = asList(value);
      if (type.max && items.length > type.max) report(t.tooMany(type.max));
      return items.forEach((item, index) => checkValue(type.item, item, childPath(path, index), errors));
    }
    case 'mapping': {
      const entries = Object.entries(asMapping(value));
      if (type.max && entries.length > type.max) report(t.tooMany(type.max));
      for (const [key, item] of entries) {
        // The mapping editor tells repeated keys apart by trailing spaces.
        report(key.trim() && key !== key.trimEnd() ? t.duplicate : key.trim() ? scalarProblem(type.key, key) : t.required, childPath(path, key));
        checkValue(type.value, item ?? '', childPath(path, key), errors);
      }
      return;
    }
    default: return typeof value === 'object' ? undefined : report(scalarProblem(type, asText(value)));
  }
}

/** The settings of a step such as `ask` stand beside its key, so a mapping under that key is not their section. */
function typeOfValue({ key, value: type }: FieldSchema, value: ConfigValue): ValueType {
  return (type.type === 'section' && isMapping(value) && findField(type.id, key)?.value) || type;
}

function checkFields(section: string, mapping: ConfigMapping, path: string, errors: Errors): void {
  for (const field of fieldsOf(section)) {
    const key = storedKey(mapping, field.key);
    const [value, fieldPath] = [mapping[key], childPath(path, key)];
    const isEmpty = value === undefined || value === null || value === '' || (Array.isArray(value) && !value.length);
    // An alternative that was chosen but left empty must not be saved as if the field were unset.
    const isUnfinished = field.value.type === 'alternatives' && value !== undefined && value !== null;
    // An identifier is missing because the display name from which it is derived is missing.
    const requiredKey = (key === 'name' && mapping.kind !== 'Number' && titleKeyOf(section)) || key;
    if (isEmpty && (field.required ?? isUnfinished)) errors.set(childPath(path, requiredKey), t.required);
    else if (!isEmpty) checkValue(typeOfValue(field, value), value, fieldPath, errors);
  }
}

/** Checks a mapping against the fields of a kind or a section. */
export function validateFields(section: string, mapping: ConfigMapping, path = ''): FieldErrors {
  const errors: Errors = new Map();
  checkFields(section, mapping, path, errors);
  return errors;
}

export function validateDocument(document: ConfigDocument): FieldErrors {
  const errors: Errors = new Map();
  checkFields('common-fields', document, '', errors);
  // The name of a Number is the phone number, and may contain spaces.
  if (document.kind === 'Number' && document.name) {
    errors.delete('name');
    checkValue({ type: 'text', format: 'phone-number' }, document.name, 'name', errors);
  }
  checkFields(document.kind, document, '', errors);
  return errors;
}

// Looks up the labels and help texts of fields. A field without translations gets its key as the label, and its English description.
import { inUserLanguage, language, type Translations } from '../i18n.ts';
import { FIELD_HELP } from './field-help.ts';
import { FIELD_LABELS } from './field-labels.ts';
import { REFERENCE_HELP } from './reference-help/index.ts';
import { chosenOption, fieldsOf, findField, type FieldSchema, type ValueType } from './schema.ts';
import { KIND_LABELS, VALUE_LABELS } from './value-labels.ts';

type FieldId = Pick<FieldSchema, 'section' | 'key'>;

function translate(table: Record<string, Translations>, ...keys: string[]): string | undefined {
  const translations = table[keys.find((key) => Object.hasOwn(table, key)) ?? ''];
  return translations && inUserLanguage(translations);
}

function humanize(key: string): string {
  return key.replace(/[_-]/g, ' ').replace(/^./, (first) => first.toUpperCase());
}

function withoutMarkdown(text: string): string {
  return text.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').replaceAll('`', '');
}

export function fieldLabel({ section, key }: FieldId): string {
  return translate(FIELD_LABELS, `${section}.${key}`, key) ?? humanize(key);
}

export function fieldHelp(field: FieldSchema): string {
  const id = `${field.section}.${field.key}`;
  const english = withoutMarkdown(field.help);
  const [german, russian] = REFERENCE_HELP[id] ?? [english, english];
  return translate(FIELD_HELP, id, field.key) ?? inUserLanguage([english, german, russian]);
}

/** Returns the label of an enum value. */
export function valueLabel(key: string, value: string): string {
  return translate(VALUE_LABELS, `${key}.${value}`, value) ?? value;
}

/** Returns the description of an enum value, which exists only in English. */
export function valueHelp(field: FieldSchema, value: string): string {
  return language === 'en' ? withoutMarkdown(field.valueHelp?.[value] ?? '') : '';
}

/** Returns what one document of a kind is called, such as "User" for `Agent`. */
export function kindLabel(kind: string): string {
  return translate(KIND_LABELS, kind) ?? kind;
}

function memberOf(type: ValueType | undefined, key: string): FieldSchema | undefined {
  switch (type?.type) {
    case 'section': return findField(type.id, key);
    case 'choice': return chosenOption(type, key) ?? findField(type.extra ?? '', key);
    case 'list': return memberOf(type.item, key);
    case 'alternatives': return type.options.map((option) => memberOf(option, key)).find(Boolean);
    default: return undefined;
  }
}

/** Describes a field path of a kind, for example `overflow[0].after` as "Overflow rules 1 › After". */
export function pathLabel(kind: string, path: string): string {
  let type: ValueType | undefined = { type: 'alternatives', options: [{ type: 'section', id: kind }, { type: 'section', id: 'common-fields' }] };
  if (!fieldsOf(kind).length && !findField('common-fields', path)) return path;
  return path.split(/(?<!\.)\.(?!\.)/).map((segment) => {
    const [, key = segment, index] = /^(.*)\[(\d+)\]$/.exec(segment) ?? [];
    const field = memberOf(type, key);
    type = type?.type === 'mapping' ? type.value : field?.value;
    return `${field ? fieldLabel(field) : key}${index ? ` ${Number(index) + 1}` : ''}`;
  }).join(' › ');
}

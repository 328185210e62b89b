// Looks up the labels and help texts of fields. A field without translations gets its key as the label, and its English description.
import { inUserLanguage, labelOf, language, type Translations } from '../i18n.ts';
import { metricTitles } from '../reports/metric-labels.ts';
import { FIELD_HELP, VALUE_HELP } from './field-help.ts';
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

/** Rewrites a description from the reference for a form, which shows labels instead of YAML keys and documents. */
function plainHelp(section: string, text: string): string {
  const labelled = text.replace(/`([a-z]+(?:_[a-z]+)+)`/g, (code, key: string) => {
    const field = findField(section, key) ?? findField('centre', key);
    return field ? `“${fieldLabel(field)}”` : code;
  });
  return withoutMarkdown(labelled)
    .replace(/(?:tenant-wide settings \(the Centre document\)|Centre document)/g, 'centre settings')
    .replace(/\b([A-Z]\w+) document(s?)\b/g, (words, kind: string, plural: string) => {
      const label = KIND_LABELS[kind]?.[0].replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase());
      return label ? label + plural : words;
    });
}

export function fieldLabel({ section, key }: FieldId): string {
  return translate(FIELD_LABELS, `${section}.${key}`, key) ?? humanize(key);
}

export function fieldHelp(field: FieldSchema): string {
  const id = `${field.section}.${field.key}`;
  const english = plainHelp(field.section, field.help);
  const translated = REFERENCE_HELP[id];
  return translate(FIELD_HELP, id, field.key) ?? (translated ? inUserLanguage([english, ...translated]) : english);
}

/** Returns the label of an enum value. */
export function valueLabel(key: string, value: string): string {
  if (key === 'columns') return labelOf(metricTitles, value);
  return translate(VALUE_LABELS, `${key}.${value}`, value) ?? value;
}

/** Returns the description of an enum value, which exists only in English. */
export function valueHelp(field: FieldSchema, value: string): string {
  return language === 'en' ? VALUE_HELP[`${field.key}.${value}`] ?? plainHelp(field.section, field.valueHelp?.[value] ?? '') : '';
}

/** Returns what one document of a kind is called, such as "User" for `Agent`. */
export function kindLabel(kind: string): string {
  return translate(KIND_LABELS, kind) ?? kind;
}

/** Returns the field that a key names in a value of this type. */
export function memberOf(type: ValueType | undefined, key: string): FieldSchema | undefined {
  switch (type?.type) {
    case 'section': return findField(type.id, key);
    case 'choice': return chosenOption(type, key) ?? findField(type.extra ?? '', key);
    case 'list': return memberOf(type.item, key);
    case 'alternatives': return type.options.map((option) => memberOf(option, key)).find(Boolean);
    default: return undefined;
  }
}

/** Returns a document's display name. */
export type TitleOf = (kind: string, name: string) => string;

/** Follows a field path such as `overflow[0].after`. It returns a label for each segment, and the field and type at which the path ends. */
export function followPath(kind: string, path: string, titleOf?: TitleOf): { labels: string[], field?: FieldSchema, type?: ValueType } {
  let type: ValueType | undefined = { type: 'alternatives', options: [{ type: 'section', id: kind }, { type: 'section', id: 'common-fields' }] };
  let lastField: FieldSchema | undefined;
  const labels = path.split(/(?<!\.)\.(?!\.)/).map((segment) => {
    const [, key = segment, index] = /^(.*)\[(\d+)\]$/.exec(segment) ?? [];
    const field = memberOf(type, key);
    const title = type?.type === 'mapping' && type.key.type === 'reference' ? titleOf?.(type.key.kind, key) : undefined;
    type = type?.type === 'mapping' ? type.value : field?.value;
    if (index && type?.type === 'list') type = type.item;
    lastField = field ?? lastField;
    return `${field ? fieldLabel(field) : title ?? key}${index ? ` ${Number(index) + 1}` : ''}`;
  });
  return { labels, field: lastField, type };
}

/** Describes a field path of a kind, for example `overflow[0].after` as "Overflow rules 1 › After". */
export function pathLabel(kind: string, path: string, titleOf?: TitleOf): string {
  if (!fieldsOf(kind).length && !findField('common-fields', path)) return path;
  return followPath(kind, path, titleOf).labels.join(' › ');
}

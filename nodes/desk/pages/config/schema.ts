// The definition of every configuration field. `schema.json` is generated together with docs/reference/configuration-reference.md.
import generated from './schema.json' with { type: 'json' };
import { asText, isMapping, type ConfigMapping, type ConfigValue } from './values.ts';

export type ValueType =
  | { type: 'boolean' | 'empty' }
  /** The limits of a duration are in seconds. */
  | { type: 'integer' | 'decimal' | 'duration', min: number, max: number }
  | { type: 'enum', values: string[] }
  /** `format` is, for example, `name`, `phone-number` or `free`. */
  | { type: 'text', format: string, max?: number }
  /** The name of a document of this kind. */
  | { type: 'reference', kind: string }
  /** If `allowsSingle` is true, a single item may be written without brackets. */
  | { type: 'list', item: ValueType, max?: number, allowsSingle?: boolean }
  | { type: 'mapping', key: ValueType, value: ValueType, max?: number }
  /** A nested mapping with the fields of a section. */
  | { type: 'section', id: string }
  | { type: 'alternatives', options: ValueType[] }
  /** A mapping with exactly one of `keys`, which the `sections` define, such as an action. It may also have the fields of the section `extra`. */
  | { type: 'choice', sections: string[], keys: string[], extra?: string };

export interface FieldSchema {
  /** The ID of the section that has the field. */
  section: string;
  key: string;
  value: ValueType;
  required?: boolean;
  /** The default, as it is written in YAML. */
  default?: string;
  /** The English description, in Markdown. */
  help: string;
  /** The English description of each enum value. */
  valueHelp?: Record<string, string>;
}

export interface KindSchema {
  /** The kind's segment in URLs, such as `queues`. */
  path: string;
  /** Whether the documents belong to the whole cluster rather than to a tenant. */
  isClusterWide: boolean;
  /** Whether the documents have the field `unit`. */
  canJoinUnit: boolean;
}

interface Schema {
  kinds: Record<string, KindSchema>;
  sections: Record<string, Omit<FieldSchema, 'section'>[]>;
  /** The former name of each renamed key. */
  formerKeys: Record<string, string>;
  builtInPrompts: string[];
}

const schema = generated as unknown as Schema;
const sections = new Map(Object.entries(schema.sections).map(([section, fields]) => [section, fields.map((field) => ({ ...field, section }))]));

export const BUILT_IN_PROMPTS: readonly string[] = schema.builtInPrompts;
export const SECTION_IDS: readonly string[] = [...sections.keys()];

export function kindSchema(kind: string): KindSchema {
  const found = schema.kinds[kind];
  if (!found) throw new Error(`unknown kind of document: ${kind}`);
  return found;
}

/** It accepts any text, because the kind of a draft can be edited as YAML. */
export function canJoinUnit(kind: string): boolean {
  return schema.kinds[kind]?.canJoinUnit ?? false;
}

/** Returns the kind that has a segment in URLs, such as `Queue` for `queues`. */
export function kindOfPath(path: string): string | undefined {
  return Object.keys(schema.kinds).find((kind) => kindSchema(kind).path === path);
}

/** Returns the fields of a kind, such as `Queue`, or of a nested mapping. A section's ID is its anchor in the reference, such as `ask-step`. */
export function fieldsOf(section: string): readonly FieldSchema[] {
  return sections.get(section.toLowerCase()) ?? [];
}

export function findField(section: string, key: string): FieldSchema | undefined {
  return fieldsOf(section).find((field) => field.key === key || schema.formerKeys[field.key] === key);
}

/** Returns the kind for a word of the API or of a server error, such as `EvaluationForm` for "evaluation form". */
export function kindOfNoun(noun: string): string {
  return noun.replace(/(?:^|[ _-])(\w)/g, (_match, letter: string) => letter.toUpperCase());
}

/** Returns the type of a field in a mapping. The names in a report's `only` refer to the kind of document that its `of` names. */
export function valueTypeOf({ section, key, value }: FieldSchema, mapping: ConfigMapping): ValueType {
  if (section !== 'report' || key !== 'only' || value.type !== 'list') return value;
  const kind = kindOfNoun(asText(mapping.of) || 'queue');
  return Object.hasOwn(schema.kinds, kind) ? { ...value, item: { type: 'reference', kind } } : value;
}

/** Returns the key under which a mapping stores a field, which is the field's former name in a document that was written with it. */
export function storedKey(mapping: ConfigMapping, key: string): string {
  const former = schema.formerKeys[key];
  return former !== undefined && Object.hasOwn(mapping, former) ? former : key;
}

export type ChoiceType = Extract<ValueType, { type: 'choice' }>;

export function choiceOptions({ sections: ids, keys }: ChoiceType): FieldSchema[] {
  return ids.flatMap(fieldsOf).filter((field) => keys.includes(field.key));
}

/** Returns the option that a value has chosen. An option without an argument may be written as a single word. */
export function chosenOption(type: ChoiceType, value: ConfigValue | undefined): FieldSchema | undefined {
  return choiceOptions(type).find(({ key }) => isMapping(value) ? Object.hasOwn(value, storedKey(value, key)) : value === key || value === schema.formerKeys[key] && value !== undefined);
}

/** Returns whether a value has the shape of a type, which identifies the alternative that it uses. */
export function hasShape(type: ValueType, value: ConfigValue): boolean {
  switch (type.type) {
    case 'empty': return value === null;
    case 'boolean': return typeof value === 'boolean';
    case 'enum': return typeof value !== 'object' && type.values.includes(String(value));
    case 'integer': case 'decimal': case 'duration': case 'text': case 'reference': return typeof value === 'string' || typeof value === 'number';
    case 'list': return Array.isArray(value) || hasShape(type.item, value);
    case 'mapping': return isMapping(value) && (type.key.type !== 'enum' || Object.keys(value).every((key) => hasShape(type.key, key)));
    case 'section': return isMapping(value);
    case 'alternatives': return type.options.some((option) => hasShape(option, value));
    case 'choice': return chosenOption(type, value) !== undefined;
  }
}

/** Returns the value with which the editor of a new list item or a newly chosen option starts. */
export function initialValue(type: ValueType): ConfigValue {
  switch (type.type) {
    case 'empty': return null;
    case 'boolean': return true;
    case 'enum': return type.values[0] ?? '';
    case 'integer': return type.min;
    case 'decimal': case 'duration': case 'text': case 'reference': return '';
    case 'list': return [];
    case 'mapping': case 'section': case 'choice': return {};
    case 'alternatives': return type.options[0] ? initialValue(type.options[0]) : '';
  }
}

// Describes configuration values in words, with labels instead of keys and display names instead of identifiers.
import { weekdayName } from './hours-editor.tsx';
import { fieldLabel, memberOf, valueLabel, type TitleOf } from './labels.ts';
import { t } from './messages.ts';
import { WEEKDAYS } from './opening-hours.ts';
import { hasShape, type ValueType } from './schema.ts';
import { asText, isMapping, type ConfigValue } from './values.ts';

/** Describes the value of the field `key`. A part that does not match `type` is shown as it is. */
export function describeValue(type: ValueType | undefined, key: string, value: ConfigValue | undefined, titleOf: TitleOf): string {
  if (value === undefined || value === null || value === '') return '';
  if (type?.type === 'alternatives') return describeValue(type.options.find((option) => hasShape(option, value)), key, value, titleOf);
  if (type?.type === 'list' && !Array.isArray(value)) return describeValue(type.item, key, value, titleOf);
  if (Array.isArray(value)) {
    const items = value.map((item) => describeValue(type?.type === 'list' ? type.item : undefined, key, item, titleOf));
    return items.join(items.some((item) => item.includes(', ')) ? '; ' : ', ');
  }
  if (!isMapping(value)) return describeScalar(type, key, asText(value), titleOf);

  return Object.entries(value).map(([member, item]) => {
    const field = memberOf(type, member);
    const text = describeValue(type?.type === 'mapping' ? type.value : field?.value, field?.key ?? key, item, titleOf);
    // The name of a queue membership speaks for itself.
    if (member === 'name' && field?.value.type === 'reference') return text;
    const label = field ? fieldLabel(field) : describeScalar(type?.type === 'mapping' ? type.key : undefined, key, member, titleOf);
    return text ? `${label}: ${text}` : label;
  }).join(', ');
}

function describeScalar(type: ValueType | undefined, key: string, text: string, titleOf: TitleOf): string {
  const option = type?.type === 'choice' ? memberOf(type, text) : undefined;
  if (option) return fieldLabel(option);
  if (type?.type === 'reference') return titleOf(type.kind, text);
  if (type?.type === 'boolean') return text === 'true' ? t.on : t.off;

  const format = type?.type === 'text' ? type.format : '';
  if (format === 'weekly-hours') return text.replace(/[a-z]+/g, (day) => WEEKDAYS.includes(day) ? weekdayName(WEEKDAYS.indexOf(day), 'short') : day);
  return type?.type === 'enum' || format === 'recording-policy' || format === 'date' ? valueLabel(key, text) : text;
}

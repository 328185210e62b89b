// The inputs for an expression, and for the comparison of one value, which needs no knowledge of expressions.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorText, ErrorsContext } from '../config/editor-parts.tsx';
import { valueLabel } from '../config/labels.ts';
import { ALL_CHANNELS } from '../config/reference-picker.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asText, type ConfigMapping } from '../config/values.ts';
import { SelectField, TextField } from '../ui/field.tsx';
import { NUMBER_OPERATORS, SOURCES, TEXT_OPERATORS, formatComparison, type Comparison } from './comparison.ts';
import { operatorNames, sourceNames, t } from './expression-messages.ts';

interface ExpressionFieldsProps {
  section: 'conditions' | 'computed-destination';
  path: string;
  /** The mapping that has the key `expr`, which stays when the user empties it. */
  value: ConfigMapping;
  onChange: (value: ConfigMapping) => void;
  hasAllowList?: boolean;
}

export function ExpressionFields({ section, path, value, onChange, hasAllowList }: ExpressionFieldsProps): VNode {
  return (
    <div class="ivr-wide">
      <SchemaFields section={section} only={hasAllowList ? ['expr', 'allow'] : ['expr']} path={path} errors={useContext(ErrorsContext)} value={value}
        onChange={(changed) => onChange({ ...changed, expr: asText(changed['expr']) })} />
    </div>
  );
}

/** Returns the comparison with which the form starts for a source. A customer's text is usually searched for a word. */
function initialComparison(source: Comparison['source']): Comparison {
  return { source, variable: '', operator: source?.startsWith('message') ? 'lowerAscii().contains' : '==', value: source === 'channel' ? 'voice' : '' };
}

export function ComparisonFields({ path, comparison, onChange }: { path: string, comparison: Comparison, onChange: (expression: string) => void }): VNode {
  const { source, variable, operator, value } = comparison;
  const set = (changed: Partial<Comparison>): void => onChange(formatComparison({ ...comparison, ...changed }));
  const isNamed = !source || source === 'form';
  const operators = isNamed ? [...TEXT_OPERATORS, ...NUMBER_OPERATORS] : source === 'channel' ? ['==', '!='] as const : TEXT_OPERATORS;
  return (
    <div class="config-fields">
      <SelectField label={t.source} value={source ?? ''} options={[['', t.variable], ...SOURCES.map((option) => [option, sourceNames[option]] as const)]}
        onChange={(chosen) => onChange(formatComparison(initialComparison(SOURCES.find((option) => option === chosen))))} />
      {isNamed && <TextField label={source ? t.question : t.variable} value={variable} autocomplete="off" onChange={(typed) => set({ variable: typed })} />}
      <SelectField label={t.operator} value={operator} options={[...new Set([...operators, operator])].map((option) => [option, operatorNames[option]])}
        onChange={(chosen) => set({ operator: chosen as Comparison['operator'] })} />
      {source === 'channel'
        ? <SelectField label={t.value} value={value} options={[...new Set([...ALL_CHANNELS, value])].map((option) => [option, valueLabel('channel', option)])} onChange={(chosen) => set({ value: chosen })} />
        : <TextField label={t.value} value={value} autocomplete="off" onChange={(typed) => set({ value: typed })} />}
      <ErrorText path={path} includeParts />
    </div>
  );
}

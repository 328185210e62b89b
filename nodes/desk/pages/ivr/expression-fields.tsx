// The inputs for an expression, and for the comparison of one variable, which needs no knowledge of expressions.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorText, ErrorsContext } from '../config/editor-parts.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asText, type ConfigMapping } from '../config/values.ts';
import { SelectField, TextField } from '../ui/field.tsx';
import { NUMBER_OPERATORS, TEXT_OPERATORS, formatComparison, type Comparison } from './comparison.ts';
import { operatorNames, t } from './expression-messages.ts';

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

export function ComparisonFields({ path, comparison, onChange }: { path: string, comparison: Comparison, onChange: (expression: string) => void }): VNode {
  const set = (changed: Partial<Comparison>): void => onChange(formatComparison({ ...comparison, ...changed }));
  return (
    <div class="config-fields">
      <TextField label={t.variable} value={comparison.variable} autocomplete="off" onChange={(variable) => set({ variable })} />
      <SelectField label={t.operator} value={comparison.operator} options={[...TEXT_OPERATORS, ...NUMBER_OPERATORS].map((operator) => [operator, operatorNames[operator]])}
        onChange={(operator) => set({ operator: operator as Comparison['operator'] })} />
      <TextField label={t.value} value={comparison.value} autocomplete="off" onChange={(value) => set({ value })} />
      <ErrorText path={path} includeParts />
    </div>
  );
}

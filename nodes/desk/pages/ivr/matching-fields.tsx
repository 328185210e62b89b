// Edits what a speech menu refuses and how sure it must be: its out-of-scope examples and its confidence thresholds.
import type { VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ErrorsContext } from '../config/editor-parts.tsx';
import { fieldLabel } from '../config/labels.ts';
import { SchemaFields } from '../config/schema-form.tsx';
import { isWithin } from '../config/values.ts';
import { SelectField } from '../ui/field.tsx';
import { withField } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { OUT_OF_SCOPE, THRESHOLD_KEYS, fieldsOf, valueOf, type Step } from './flow-model.ts';
import { stepPath } from './flow-problems.ts';
import { LinesField } from './lines-field.tsx';
import { examplesOf } from './menu-examples.ts';
import { presetNames, t } from './speech-messages.ts';
import { presetOf, withPreset, type Preset } from './thresholds.ts';

const KEYS = [OUT_OF_SCOPE, ...THRESHOLD_KEYS];

export function MatchingFields({ index, onChange }: { index: number, onChange: (step: Step) => void }): VNode {
  const [editor, errors] = [useFlowEditor(), useContext(ErrorsContext)];
  const [step, path] = [fieldsOf(editor.steps[index]), stepPath(index)];
  const [startsOpen] = useState(KEYS.some((key) => valueOf(step, key) !== undefined));
  const hasError = [...errors.keys()].some((errorPath) => KEYS.some((key) => isWithin(errorPath, `${path}.${key}`)));
  const preset = presetOf(step) ?? 'custom';
  const presets = Object.entries(presetNames).filter(([name]) => name !== 'custom' || preset === 'custom');
  return (
    <details open={startsOpen || undefined} ref={(details) => { if (details && hasError) details.open = true; }}>
      <summary>{t.matching}</summary>
      <div class="stack">
        {!editor.isUpgraded ? <p class="info-box">{t.needsUpgrade}</p> : (
          <>
            <LinesField label={fieldLabel({ section: 'ask-step', key: OUT_OF_SCOPE })} help={t.outOfScopeHelp} path={`${path}.${OUT_OF_SCOPE}`}
              lines={examplesOf(step, undefined)} onChange={(lines) => onChange(withField(step, OUT_OF_SCOPE, lines))} />
            <SelectField label={t.preset} help={t.presetHelp} value={preset} options={presets} onChange={(chosen) => onChange(withPreset(step, chosen as Preset))} />
            <SchemaFields section="ask-step" only={THRESHOLD_KEYS} path={path} errors={errors} value={step} onChange={onChange} />
          </>
        )}
      </div>
    </details>
  );
}

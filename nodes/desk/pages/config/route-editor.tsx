// Edits where the calls to a phone number go: to a queue, to an IVR flow or to one agent.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { defineMessages } from '../i18n.ts';
import { GroupFrame, type EditorProps } from './editor-parts.tsx';
import { fieldsOf } from './schema.ts';
import { FieldList } from './structure-editors.tsx';
import { asMapping } from './values.ts';

const targetLabels = defineMessages({
  queue: ['A queue', 'Eine Warteschlange', 'В очередь', 'Una cola'],
  flow: ['An IVR flow', 'Ein IVR-Ablauf', 'В сценарий IVR', 'Un flujo IVR'],
  agent: ['One agent (direct line)', 'Ein Agent (Durchwahl)', 'Оператору (прямой номер)', 'Un agente (línea directa)'],
});

type Target = keyof typeof targetLabels;

/** The fields of each kind of route. The remaining fields of a route apply to all kinds. */
const TARGET_KEYS: Record<Target, string[]> = { queue: ['queue'], flow: ['flow'], agent: ['agent', 'queue', 'direct_seconds'] };

export function RouteEditor({ label, path, value, onChange, Editor }: EditorProps): VNode {
  const route = asMapping(value);
  const [picked, setPicked] = useState<Target>(route.flow ? 'flow' : 'queue');
  const target = route.flow ? 'flow' : route.agent ? 'agent' : picked === 'flow' && route.queue ? 'queue' : picked;
  const isShared = (key: string): boolean => !Object.values(TARGET_KEYS).flat().includes(key);
  const pick = (next: Target): void => {
    setPicked(next);
    onChange(Object.fromEntries(Object.entries(route).filter(([key]) => isShared(key) || TARGET_KEYS[next].includes(key))));
  };
  const own = TARGET_KEYS[target].flatMap((key) => fieldsOf('route').filter((field) => field.key === key)).map((field) => ({ ...field, required: field.key !== 'direct_seconds' }));
  return (
    <GroupFrame label={label} path={path}>
      <div class="config-checkboxes">
        {(Object.keys(TARGET_KEYS) as Target[]).map((option) => (
          <label key={option} class="checkbox"><input type="radio" name="route" checked={option === target} onChange={() => pick(option)} />{targetLabels[option]}</label>
        ))}
      </div>
      <div class="config-fields">
        <FieldList fields={[...own, ...fieldsOf('route').filter(({ key }) => isShared(key))]} value={route} path={path} Editor={Editor} onChange={(changed) => {
          setPicked(target);
          onChange(changed);
        }} />
      </div>
    </GroupFrame>
  );
}

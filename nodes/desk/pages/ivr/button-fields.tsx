// Edits the buttons as which a menu's keys appear in chats and SMS.
import type { VNode } from 'preact';
import { GroupFrame } from '../config/editor-parts.tsx';
import { fieldHelp, fieldLabel } from '../config/labels.ts';
import { findField } from '../config/schema.ts';
import { withButton } from './flow-edits.ts';
import { useFlowEditor } from './flow-editor-state.ts';
import { branchesOf, buttonsOf, type Step } from './flow-model.ts';
import { stepPath } from './flow-problems.ts';
import { t } from './messages.ts';
import { TranslatedText } from './translated-text.tsx';

const BUTTON_CHARS_MAX = 60;

export function ButtonFields({ index, onChange }: { index: number, onChange: (step: Step) => void }): VNode | null {
  const step = useFlowEditor().steps[index];
  const [field, path] = [findField('ask-step', 'buttons'), `${stepPath(index)}.buttons`];
  // A button without a key, which only the YAML view or a merge can leave, is shown so that it can be emptied.
  const keys = new Set([...branchesOf(step).filter(({ group }) => group === 'keys').map(({ name }) => name), ...Object.keys(buttonsOf(step))]);
  if (!field || !keys.size) return null;
  return (
    <GroupFrame label={fieldLabel(field)} help={fieldHelp(field)} path={path}>
      {[...keys].map((key) => (
        <TranslatedText key={key} label={t.buttonOfKey(key)} path={`${path}.${key}`} value={buttonsOf(step)[key]} charsMax={BUTTON_CHARS_MAX}
          onChange={(text) => onChange(withButton(step, key, text || undefined))} />
      ))}
    </GroupFrame>
  );
}

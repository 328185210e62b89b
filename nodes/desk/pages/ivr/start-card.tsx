// The first card of the diagram, which lists the phone numbers that lead to the flow.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { UnitField } from '../config/unit-field.tsx';
import { validateDocument } from '../config/validation.ts';
import { asMapping, type ConfigDocument } from '../config/values.ts';
import { routeTo } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Field } from '../ui/field.tsx';
import { useUniqueId } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { AgentRequestEditor } from './agent-request-editor.tsx';
import { useFlowEditor } from './flow-editor-state.ts';
import { t } from './messages.ts';

const LISTED_NUMBERS_MAX = 10;
const SUGGESTIONS_MAX = 30;

export function StartCard(): VNode {
  const editor = useFlowEditor();
  const [isAttaching, setAttaching] = useState(false);
  const numbers = editor.list('Number').filter((number) => asMapping(number['route'])['flow'] === editor.flow.name);
  return (
    <div class="ivr-card ivr-start" role="group" aria-label={t.incomingCall}>
      <b><Icon name="inbound" />{t.incomingCall}</b>
      <p class="buttons">
        {numbers.slice(0, LISTED_NUMBERS_MAX).map(({ name }) => <a key={name} href={routeTo(['configuration', 'numbers', name])}>{name}</a>)}
        {numbers.length > LISTED_NUMBERS_MAX && <span>+{numbers.length - LISTED_NUMBERS_MAX}</span>}
        {!numbers.length && <span class="muted">{t.noNumbers}</span>}
      </p>
      <Button icon="phone" onClick={() => setAttaching(true)}>{t.attachNumber}</Button>
      <UnitField value={editor.flow} onChange={editor.setFlow} />
      <AgentRequestEditor />
      {isAttaching && <AttachNumberDialog onClose={() => setAttaching(false)} />}
    </div>
  );
}

function AttachNumberDialog({ onClose }: { onClose: () => void }): VNode {
  const editor = useFlowEditor();
  const listId = useUniqueId();
  const [typed, setTyped] = useState('');
  const [error, setError] = useState<string>();
  // The server stores numbers without their formatting.
  const name = /^[+\d\s()./-]+$/.test(typed) ? typed.replace(/[\s()./-]/g, '') : typed.trim();
  const existing = editor.find('Number', name);
  function attach(): void {
    const number: ConfigDocument = { ...existing, kind: 'Number', name, route: { flow: editor.flow.name } };
    const problem = validateDocument(number).get('name');
    if (problem) return setError(problem);
    editor.put(number);
    onClose();
  }
  return (
    <FormDialog title={t.attachNumber} action={t.attach} onClose={onClose} onSubmit={attach}>
      <Field label={t.phoneNumber} help={t.phoneNumberHelp} error={error}>
        {(attributes) => <input {...attributes} type="tel" required list={listId} autocomplete="off" value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />}
      </Field>
      <datalist id={listId}>
        {editor.list('Number').filter((number) => number.name.includes(name)).slice(0, SUGGESTIONS_MAX).map((number) => <option key={number.name} value={number.name} />)}
      </datalist>
      {existing && <p class="warning-box" role="status">{t.replacesRoute}</p>}
    </FormDialog>
  );
}

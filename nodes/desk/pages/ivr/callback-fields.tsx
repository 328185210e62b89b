// Edits a callback: its queue, and optionally another number and a time.
import type { VNode } from 'preact';
import { useContext } from 'preact/hooks';
import { ErrorText, ErrorsContext, InputFrame } from '../config/editor-parts.tsx';
import { ReferencePicker } from '../config/reference-picker.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { asText, type ConfigMapping, type ConfigValue } from '../config/values.ts';
import { common } from '../ui/messages.ts';
import { useFlowEditor } from './flow-editor-state.ts';

export function CallbackFields({ path, settings, onChange }: { path: string, settings: ConfigMapping, onChange: (callback: ConfigValue) => void }): VNode {
  const [editor, errors] = [useFlowEditor(), useContext(ErrorsContext)];
  const isShort = (callback: ConfigMapping): boolean => Object.keys(callback).every((key) => key === 'queue');
  const set = (changed: ConfigMapping): void => onChange(isShort(changed) ? asText(changed['queue']) : changed);
  return (
    <>
      <InputFrame label={common.queue} path={isShort(settings) ? path : `${path}.queue`}>
        {(attributes) => <ReferencePicker {...attributes} kind="Queue" value={asText(settings['queue'])} onChange={(queue) => set({ ...settings, queue })} />}
      </InputFrame>
      {editor.hasExpressions && <div class="ivr-wide"><SchemaFields section="scheduled-callback" omit={['queue']} path={path} errors={errors} value={settings} onChange={set} /></div>}
      {!isShort(settings) && <ErrorText path={path} />}
    </>
  );
}

// Applies any number of YAML documents at once, like `cordctl apply`.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ApplyReply } from '../api/types.ts';
import { ChangeList } from '../config/change-list.tsx';
import { applyYaml, isStale } from '../config/documents.ts';
import { t as editorText } from '../config/messages.ts';
import { NoteInput } from '../config/save-bar.tsx';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { Button } from '../ui/button.tsx';
import { showToast, withErrorToast } from '../ui/errors.tsx';
import { Field } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { t } from './messages.ts';
import { pageTitles } from './titles.ts';

export function ApplyYamlPage(): VNode {
  const [[text, setText], [note, setNote]] = [useState(''), useState('')];
  const [last, setLast] = useState<{ text: string, reply: ApplyReply, isSaved?: boolean, wasStale?: boolean }>();
  const result = last?.text === text ? last : undefined;
  useUnsavedChanges(text.trim() !== '' && !result?.isSaved);
  const preview = async (wasStale = false): Promise<void> => setLast({ text, reply: await applyYaml(text, { dryRun: true }), wasStale });
  // The text replaces whole documents, so exactly what was previewed is applied.
  async function save(base: number): Promise<void> {
    const reply = await applyYaml(text, { base, note });
    if (isStale(reply, base)) return preview(true);
    setLast({ text, reply, isSaved: !reply.errors.length });
    if (!reply.errors.length) showToast(editorText.savedAsVersion(reply.version));
  }
  const canSave = result && !result.isSaved && !result.reply.errors.length && result.reply.changes.some((change) => change.action !== 'unchanged');
  return (
    <>
      <div class="page-header"><h1>{pageTitles.yaml}</h1></div>
      <div class="card">
        <Field label="YAML" help={t.yamlHelp}>
          {(attributes) => <textarea {...attributes} class="config-yaml" rows={16} spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />}
        </Field>
        <NoteInput value={note} onChange={setNote} />
        <div class="buttons">
          <Button disabled={!text.trim()} onClick={() => withErrorToast(preview)}>{editorText.preview}</Button>
          <Button variant="primary" disabled={!canSave} onClick={() => result && withErrorToast(() => save(result.reply.version))}>{common.save}</Button>
        </div>
        <div class="stack" aria-live="polite">
          {result?.wasStale && <p class="warning-box">{t.changedMeanwhile}</p>}
          {result && <ChangeList reply={result.reply} showsLines />}
        </div>
      </div>
    </>
  );
}

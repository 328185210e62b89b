// Changes one field in several documents.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ApplyReply } from '../api/types.ts';
import { ChangeList } from '../config/change-list.tsx';
import { ATTEMPTS_MAX, applyDocuments, isStale, loadDocuments, type ConfigDocument } from '../config/documents.ts';
import { fieldLabel } from '../config/labels.ts';
import { t as editorText } from '../config/messages.ts';
import { offeredFields } from '../config/offered-fields.ts';
import { NoteInput } from '../config/save-bar.tsx';
import { SchemaFields } from '../config/schema-form.tsx';
import { canJoinUnit, fieldsOf, findField } from '../config/schema.ts';
import { HIDDEN_KEYS } from '../config/structure-editors.tsx';
import { useHasUnits } from '../config/unit-field.tsx';
import { validateFields } from '../config/validation.ts';
import { isWithin } from '../config/values.ts';
import { AppContext, useApp, type App } from '../shell/app-context.ts';
import { confirmDiscard, useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, showDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast } from '../ui/errors.tsx';
import { Field, Options, SelectField } from '../ui/field.tsx';
import { common } from '../ui/messages.ts';
import { inBatches, withChange, type BulkChange } from './bulk-changes.ts';
import { t } from './messages.ts';
import { ROLE_KEYS, confirmOwnRoleChange } from './own-account.ts';

/** Resolves to whether the change was saved. */
export async function showBulkEditDialog(app: App, kind: string, names: string[], includesOwnAccount: boolean): Promise<boolean> {
  return await showDialog<boolean>((close) => (
    <AppContext.Provider value={app}><BulkEditDialog kind={kind} names={names} includesOwnAccount={includesOwnAccount} onClose={close} /></AppContext.Provider>
  )) ?? false;
}

/** Applies the change to the documents as they are now, so that it undoes nobody's edits. */
async function loadChanged(kind: string, names: ReadonlySet<string>, change: BulkChange): Promise<{ batches: ConfigDocument[][], version: number }> {
  const { documents, version } = await loadDocuments(kind);
  return { batches: inBatches(documents.filter(({ name }) => names.has(name)).map((document) => withChange(document, change))), version };
}

async function dryRun(kind: string, names: string[], change: BulkChange): Promise<ApplyReply> {
  const { batches, version } = await loadChanged(kind, new Set(names), change);
  const replies: ApplyReply[] = [];
  for (const batch of batches) replies.push(await applyDocuments(batch, { dryRun: true }));
  return { version, etag: '', changes: replies.flatMap((reply) => reply.changes), errors: replies.flatMap((reply) => reply.errors), warnings: replies.flatMap((reply) => reply.warnings) };
}

/** Saves the change, and removes the names of the saved documents from `remaining`. It resolves to the last reply, if any was final. */
async function save(kind: string, remaining: Set<string>, change: BulkChange, note: string): Promise<ApplyReply | undefined> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const { batches, version } = await loadChanged(kind, remaining, change);
    let [reply, base]: [ApplyReply, number] = [{ version, etag: '', changes: [], errors: [], warnings: [] }, version];
    for (const batch of batches) {
      base = reply.version;
      reply = await applyDocuments(batch, { base, note, isQuiet: batch !== batches.at(-1) });
      if (reply.errors.length) break;
      for (const { name } of batch) remaining.delete(name);
    }
    if (!isStale(reply, base)) return reply;
  }
  return undefined;
}

interface BulkEditDialogProps {
  kind: string;
  names: string[];
  includesOwnAccount: boolean;
  onClose: (isSaved: boolean) => void;
}

function BulkEditDialog({ kind, names, includesOwnAccount, onClose }: BulkEditDialogProps): VNode {
  const [change, setChange] = useState<BulkChange>({ key: '', operation: 'replace', value: undefined });
  const [note, setNote] = useState('');
  const [state, setState] = useState<{ isBusy?: boolean, isChecked?: boolean, reply?: ApplyReply, error?: string, savedCount?: number }>({});
  useUnsavedChanges(change.value !== undefined);
  const unitField = useHasUnits(canJoinUnit(kind)) ? findField('common-fields', 'unit') : undefined;
  const offered = [...offeredFields(fieldsOf(kind), useApp().session), ...unitField ? [unitField] : []];
  const fields = offered.filter(({ key }) => ![...HIDDEN_KEYS, 'password'].includes(key)).map((field) => [field.key, fieldLabel(field)] as const);
  const hasEntries = (key: string): boolean => ['list', 'mapping'].includes(findField(kind, key)?.value.type ?? '');
  const errors = new Map([...validateFields(kind, { [change.key]: change.value })].filter(([path]) => isWithin(path, change.key)));
  const edit = (changed: Partial<BulkChange>): void => {
    setChange({ ...change, ...changed });
    setState({});
  };

  async function submit(isPreview: boolean): Promise<void> {
    if (errors.size) return setState({ isChecked: true });
    if (!isPreview && includesOwnAccount && ROLE_KEYS.includes(change.key) && !await confirmOwnRoleChange()) return;
    setState({ isBusy: true });
    const remaining = new Set(names);
    try {
      // A large change takes several requests, so all of it is checked before any of it is saved.
      const checked = await dryRun(kind, names, change);
      if (isPreview || checked.errors.length) return setState({ reply: checked });
      const reply = await save(kind, remaining, change, note);
      if (!reply || reply.errors.length) return setState({ reply, error: reply ? undefined : editorText.keepsChanging, savedCount: names.length - remaining.size });
      showToast(editorText.savedAsVersion(reply.version));
      onClose(true);
    } catch (error) {
      setState({ error: errorMessage(error), savedCount: names.length - remaining.size });
    }
  }

  return (
    <Dialog title={`${t.editSelected} (${names.length})`} wide onClose={async () => (change.value === undefined || await confirmDiscard()) && onClose(false)}>
      <div class="stack">
        <div class="config-fields">
          <Field label={t.field}>
            {(attributes) => (
              <select {...attributes} value={change.key} onChange={({ currentTarget: { value: key } }) => edit({ key, operation: hasEntries(key) ? 'add' : 'replace', value: undefined })}>
                <Options options={[['', editorText.choose], ...fields.toSorted(([, left], [, right]) => left.localeCompare(right))]} />
              </select>
            )}
          </Field>
          {hasEntries(change.key) && (
            <SelectField label={t.operation} value={change.operation} options={[['add', t.add], ['remove', t.remove], ['replace', t.replace]]} onChange={(chosen) => edit({ operation: chosen as BulkChange['operation'] })} />
          )}
        </div>
        <SchemaFields section={change.key === 'unit' ? 'common-fields' : kind} only={[change.key]} value={{ [change.key]: change.value }} errors={state.isChecked ? errors : undefined}
          onChange={(changed) => edit({ value: changed[change.key] })} />
        <NoteInput value={note} onChange={setNote} />
        {state.reply && <ChangeList reply={state.reply} />}
        {state.error && <p class="error-box" role="alert">{state.error}</p>}
        {Boolean(state.savedCount) && <p class="warning-box" role="alert">{t.partlySaved(state.savedCount ?? 0)}</p>}
        <footer>
          <Button onClick={() => onClose(false)}>{common.cancel}</Button>
          <Button disabled={!change.key || state.isBusy} onClick={() => submit(true)}>{editorText.preview}</Button>
          <Button variant="primary" disabled={!change.key || state.isBusy} onClick={() => submit(false)}>{common.save}</Button>
        </footer>
      </div>
    </Dialog>
  );
}

// Imports history or shifts from a spreadsheet. The user maps its columns, names and activities, and a dry run shows what would be stored.
import type { VNode } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { hasImportMappings } from '../api/cluster-version.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import type { FileMapping } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { SPREADSHEET_TYPES, readChosenFile } from '../import/chosen-file.ts';
import type { ColumnChoice } from '../import/import-preview.ts';
import { t as files } from '../import/messages.ts';
import { ColumnMapping } from '../import/preview-parts.tsx';
import type { App } from '../shell/app-context.ts';
import { isTeamSupervisor } from '../supervisor/permissions.ts';
import { Button } from '../ui/button.tsx';
import { Dialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { errorMessage, showToast, withErrorToast } from '../ui/errors.tsx';
import { Field, SelectField } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { ActivityFields, distinctActivities, saveActivities, suggestedActivities, type ActivityDrafts } from './activity-mappings.tsx';
import { slowRequest } from './filters.tsx';
import { bestMapping, canSaveMappings, columnName, columnsOf, emptyMapping, foldName, useMappings } from './import-mappings.ts';
import { columnLabels, t } from './import-messages.ts';
import { FirstRows, Summary, UnknownNames } from './import-parts.tsx';
import { importRows, readFile, type ChosenFile } from './import-requests.ts';
import { tabTitles } from './messages.ts';

const NAME_LENGTH_MAX = 64;

interface ImportDialogProps {
  app: App;
  kind: 'history' | 'shifts';
  /** The queue of a history file that names none. */
  queue?: string;
  onClose: (hasChanged?: boolean) => void;
}

/** Resolves to true if history or shifts have changed. */
export function showImport(app: App, kind: ImportDialogProps['kind'], queue?: string): Promise<boolean | undefined> {
  return showDialog((close) => <ImportDialog app={app} kind={kind} queue={queue} onClose={close} />);
}

/** Keeps a result while the next one loads, so that the controls that depend on it keep the focus. */
function useLatest<T>(data: T | undefined, subject: string): T | undefined {
  const latest = useRef<{ data?: T, subject: string }>({ subject });
  if (data || latest.current.subject !== subject) latest.current = { data, subject };
  return latest.current.data;
}

function ImportDialog({ app: { session, live }, onClose, ...initial }: ImportDialogProps): VNode {
  const [file, setFile] = useState<ChosenFile & { id: number }>();
  const [mapping, setMapping] = useState(emptyMapping(initial.kind));
  const [chosenQueue, setQueue] = useState<string>();
  const [saveAs, setSaveAs] = useState('');
  const [editedNames, setEditedNames] = useState<string[]>([]);
  const [editedActivities, setEditedActivities] = useState<ActivityDrafts>(new Map());
  const [error, setError] = useState<string>();
  const [isSaving, setSaving] = useState(false);
  const [hasMappings, canSave] = [hasImportMappings(session), canSaveMappings(session)];
  const saved = useMappings(hasMappings);
  const savedFiles = saved.data?.files.filter((it) => it.kind === mapping.kind) ?? [];
  const isHistory = mapping.kind === 'history';
  const queues = Object.entries(allQueueTitles(session)).map(([name, title]) => [name, title || name] as const).sort(([, left], [, right]) => left.localeCompare(right));
  const titleOf = (name: string): string => allQueueTitles(session)[name] || name;

  const subject = `${file?.id} ${mapping.kind}`;
  // Before cluster version 16, an import cannot name its queues.
  const target = chosenQueue !== undefined || !hasMappings ? { queue: chosenQueue ?? initial.queue } : { default_queue: initial.queue };
  const read = useQuery(async () => file && readFile(file, mapping, target), [subject, mapping.columns, mapping.date_order, mapping.time_zone, mapping.rows_are_calls, chosenQueue]);
  const { sheets = [], meanings = [], shifts, intervals, queue_count: queueCount = 0 } = useLatest(read.data, subject) ?? {};
  const queue = target.queue ?? (queueCount ? '' : initial.queue) ?? '';
  const activityNames = useMemo(() => distinctActivities(shifts?.map((row) => row.activity) ?? []), [shifts]);
  const activities = useMemo(() => {
    const suggested = saved.data && canSave ? suggestedActivities(session, activityNames, saved.data) : [];
    return new Map([...suggested, ...editedActivities].filter(([folded, { kind }]) => kind && activityNames.some((name) => foldName(name) === folded)));
  }, [session, canSave, activityNames, saved.data, editedActivities]);
  const dryRun = useQuery(async () => {
    if (!read.data || read.data.refusal) return undefined;
    return importRows(read.data, titleOf, { dry_run: true, skip_unknown: hasMappings, names: mapping.names, trial_activities: [...activities.values()] });
  }, [read.data, mapping.names, JSON.stringify([...activities])]);
  const summary = useLatest(dryRun.data, subject);
  const unknown = summary?.unknown_names ?? [];

  const change = (changes: Partial<FileMapping>): void => {
    setMapping({ ...mapping, ...changes });
    setError(undefined);
  };
  function applyMapping(chosen: FileMapping): void {
    change(chosen);
    setSaveAs(chosen.name);
    setEditedNames([]);
  }
  // Each file gets the saved mapping that fits it once, unless the user has already chosen something.
  const matched = useRef('');
  useEffect(() => {
    if (!sheets.length || !saved.data || matched.current === subject) return;
    matched.current = subject;
    const best = JSON.stringify(mapping) === JSON.stringify(emptyMapping(mapping.kind)) && bestMapping(savedFiles, sheets);
    if (best) applyMapping(best);
  });

  async function chooseFile(chosen: File | undefined): Promise<void> {
    if (!chosen) return;
    const content = await readChosenFile(chosen);
    setFile(typeof content === 'string' ? undefined : { ...content, id: performance.now() });
    setError(typeof content === 'string' ? content : undefined);
    // The same file may come again with a correction. Another one may have other columns.
    if (file && typeof content !== 'string' && content.name !== file.name) applyMapping(emptyMapping(mapping.kind));
  }

  function chooseColumn({ sheet, column: index, meaning }: ColumnChoice): void {
    const described = sheets[sheet]?.columns.find((it) => it.index === index);
    const column = described ? columnName(described) : '';
    const others = mapping.columns.filter((it) => foldName(it.column) !== foldName(column));
    change({ columns: meaning === 'day' ? others : [...others, { column, meaning: meaning || 'ignore' }] });
  }
  const choices = sheets.flatMap(({ columns }, sheet) => columns.flatMap((described) => {
    const chosen = mapping.columns.find((it) => foldName(it.column) === foldName(columnName(described)));
    return chosen ? [{ sheet, column: described.index, meaning: chosen.meaning }] : [];
  }));

  function chooseName(written: string, name: string): void {
    change({ names: [...mapping.names.filter((it) => it.written !== written), ...name ? [{ written, name }] : []] });
    setEditedNames([...editedNames, written]);
  }

  async function deleteMapping(): Promise<void> {
    if (!await confirmAction({ title: `${t.deleteMapping}: ${mapping.name}`, action: common.delete, danger: true })) return;
    await rpc('Shifts/SetImportMappings', { delete_files: [mapping.name] });
    applyMapping(emptyMapping(mapping.kind));
    saved.reload();
  }

  async function deleteHistory(): Promise<void> {
    const title = `${t.deleteHistory}: ${titleOf(queue)}`;
    if (!await confirmAction({ title, text: t.deleteHistoryHelp, action: common.delete, danger: true })) return;
    await rpc('Forecasts/DeleteForecastHistory', { queue }, slowRequest());
    onClose(true);
    showToast(t.historyDeleted);
  }

  const isReady = Boolean(dryRun.data?.first_date) && (mapping.skip_unknown || !unknown.length);
  async function save(): Promise<void> {
    if (!read.data || !isReady || isSaving) return;
    setSaving(true);
    try {
      await saveActivities(activities);
      if (canSave && saveAs.trim()) await rpc('Shifts/SetImportMappings', { files: [{ ...mapping, name: saveAs.trim(), columns: columnsOf(sheets) }] });
      await importRows(read.data, titleOf, { dry_run: false, skip_unknown: mapping.skip_unknown, names: mapping.names });
      onClose(true);
      showToast(files.imported);
    } catch (failure) {
      setError(errorMessage(failure));
      setSaving(false);
    }
  }

  const failure = read.error ?? dryRun.error ?? saved.error;
  const problem = error ?? (failure ? errorMessage(failure) : read.data?.needs_date_order ? t.needsDateOrder : read.data?.refusal);
  const warnings = [...read.data?.warnings ?? [], ...summary?.warnings ?? []];
  const zones = [...new Set([mapping.time_zone, 'UTC', ...Intl.supportedValuesOf('timeZone')])].filter(Boolean).map((zone) => [zone, zone.replaceAll('_', ' ')] as const);
  const canImportHistory = can(session, 'Forecasts/ImportForecastHistory') && !isTeamSupervisor(session);
  return (
    // An import that has been sent cannot be cancelled.
    <Dialog title={t.title} wide onClose={() => isSaving || onClose()}>
      <form class="stack import-dialog planning-import" onSubmit={(event) => { event.preventDefault(); void save(); }}>
        <div class="planning-fields">
          <SelectField label={t.contents} value={mapping.kind} disabled={!canImportHistory} options={[['history', t.history], ['shifts', tabTitles.shifts]]} onChange={(kind) => applyMapping(emptyMapping(kind))} />
          <Field label={files.file}>
            {(attributes) => (
              // Clearing the input first makes it report a file that is chosen again after an edit.
              <input {...attributes} type="file" accept={SPREADSHEET_TYPES}
                onClick={(event) => { event.currentTarget.value = ''; }} onChange={(event) => void chooseFile(event.currentTarget.files?.[0])} />
            )}
          </Field>
          {savedFiles.length > 0 && (
            <div class="planning-saved">
              <SelectField label={t.savedMapping} value={mapping.name} options={[['', common.none], ...savedFiles.map(({ name }) => [name, name] as const)]}
                onChange={(name) => applyMapping(savedFiles.find((it) => it.name === name) ?? emptyMapping(mapping.kind))} />
              {canSave && mapping.name && <Button icon="trash" label={t.deleteMapping} onClick={() => withErrorToast(deleteMapping)} />}
            </div>
          )}
          {isHistory && <SelectField label={common.queue} value={queueCount > 1 ? '' : queue} disabled={queueCount > 1} options={[['', t.queuesOfFile], ...queues]} onChange={setQueue} />}
          {file && (
            <>
              <SelectField label={t.fileZone} value={mapping.time_zone} options={[['', t.ownZone], ...zones]} onChange={(zone) => change({ time_zone: zone })} />
              <SelectField label={t.dateOrder} value={mapping.date_order} options={[['', t.detectOrder], ['dmy', t.dayFirst], ['mdy', t.monthFirst]]} onChange={(order) => change({ date_order: order })} />
            </>
          )}
        </div>
        {!file && <p class="muted">{isHistory ? t.historyHelp : t.shiftsHelp}</p>}
        <ColumnMapping sheets={sheets} meanings={meanings} labelOfMeaning={(id) => labelOf(columnLabels, id)} emptyLabel={t.notRecognised} choices={choices} onChoose={chooseColumn} />
        {file && isHistory && (
          <label class="checkbox"><input type="checkbox" checked={mapping.rows_are_calls} onChange={(event) => change({ rows_are_calls: event.currentTarget.checked })} />{t.rowsAreCalls}</label>
        )}
        {saved.data && activityNames.length > 0 && (
          <ActivityFields session={session} names={activityNames} saved={saved.data} drafts={activities}
            onChange={canSave ? (folded, activity) => setEditedActivities(new Map(editedActivities).set(folded, activity)) : undefined} />
        )}
        {unknown.length + editedNames.length > 0 && (
          <UnknownNames live={live} queues={queues} mapping={mapping} unknown={unknown} edited={editedNames} onName={chooseName} />
        )}
        {!problem && <FirstRows shifts={shifts} intervals={intervals} />}
        {!problem && warnings.map((warning, index) => <p key={index} class="warning-box" lang="en">{warning}</p>)}
        <footer>
          <div class="planning-result" role="status" aria-busy={read.isLoading || dryRun.isLoading}>
            {file && !problem && (summary ? <Summary {...summary} warnings={warnings} /> : <p class="muted">{files.reading}</p>)}
          </div>
          {unknown.length > 0 && !problem && (
            <label class="checkbox planning-result">
              <input type="checkbox" checked={mapping.skip_unknown} onChange={(event) => change({ skip_unknown: event.currentTarget.checked })} />
              {t.skipUnknown}: {formatNumber(unknown.length)} ({unknown.slice(0, 3).join('; ')}{unknown.length > 3 && '; …'})
            </label>
          )}
          {problem && <p class="error-box planning-problems" role="alert">{problem}</p>}
          {!file && isHistory && queue && <Button class="planning-start" icon="trash" variant="danger" onClick={() => withErrorToast(deleteHistory)}>{t.deleteHistory}</Button>}
          {file && canSave && (
            <label class="checkbox planning-start">{t.saveAs}<input value={saveAs} maxLength={NAME_LENGTH_MAX} placeholder={t.optionalName} onInput={(event) => setSaveAs(event.currentTarget.value)} /></label>
          )}
          <Button onClick={() => isSaving || onClose()}>{common.cancel}</Button>
          <Button type="submit" variant="primary" disabled={!isReady} aria-disabled={isSaving}>{files.import}</Button>
        </footer>
      </form>
    </Dialog>
  );
}

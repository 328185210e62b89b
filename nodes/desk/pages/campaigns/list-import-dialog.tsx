// The dialog that imports a campaign's contacts or do-not-call entries. It checks a file with a dry run before it imports the valid rows.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ListImportError } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { SPREADSHEET_TYPES, readChosenFile } from '../import/chosen-file.ts';
import { t as importTexts } from '../import/messages.ts';
import { useUnsavedChanges } from '../shell/unsaved-changes.ts';
import { Button } from '../ui/button.tsx';
import { DataTable } from '../ui/data-table.tsx';
import { Dialog, confirmAction, showDialog } from '../ui/dialog.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import { Field } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import { columnMeanings, rowProblems, t } from './list-import-messages.ts';
import { initialProgress, parseList, sendRows, type ImportProgress, type ListKind, type ParsedList } from './list-import.ts';

interface ListImportOptions<Row> {
  title: string;
  /** Describes the columns of the file. */
  help: string;
  list: ListKind<Row>;
}

/** The dry run or the import of a file. */
interface Run<Row> {
  file: ParsedList<Row>;
  isDryRun: boolean;
  progress: ImportProgress;
}

export async function showListImportDialog<Row extends { row: number }>(options: ListImportOptions<Row>): Promise<void> {
  await showDialog((close) => <ListImportDialog {...options} onClose={() => close()} />);
}

function ListImportDialog<Row extends { row: number }>({ title, help, list, onClose }: ListImportOptions<Row> & { onClose: () => void }): VNode {
  const [run, setRun] = useState<Run<Row>>();
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState('');
  // Choosing another file or closing the dialog aborts the work in progress after its current request.
  const work = useRef<AbortController>(undefined);
  useLayoutEffect(() => () => work.current?.abort(), []);
  const isComplete = run !== undefined && run.progress.rowsSent === run.file.rows.length;
  const [isImporting, isImported] = [run?.isDryRun === false && isBusy, run?.isDryRun === false && isComplete];
  useUnsavedChanges(isImporting);

  async function perform(prepare: () => Promise<Run<Row> | string>): Promise<void> {
    work.current?.abort();
    const { signal } = work.current = new AbortController();
    setBusy(true);
    setError('');
    try {
      const first = await prepare();
      if (signal.aborted) return;
      if (typeof first === 'string') return setError(first);
      setRun(first);
      for await (const progress of sendRows(list, first.file.rows, first.progress, first.isDryRun)) {
        if (signal.aborted) return;
        setRun({ ...first, progress });
      }
    } catch (failure) {
      if (!signal.aborted) setError(errorMessage(failure));
    } finally {
      if (!signal.aborted) setBusy(false);
    }
  }

  const checkFile = (chosen: File): Promise<void> => perform(async () => {
    setRun(undefined);
    const read = await readChosenFile(chosen);
    if (typeof read === 'string') return read;
    const file = await parseList(list, read.name, read.content);
    return { file, isDryRun: true, progress: initialProgress(file) };
  });

  async function close(): Promise<void> {
    if (!isImporting || await confirmAction({ title: t.stopImport, text: t.stopHelp, action: t.stopImport, cancel: t.continueImport, danger: true })) onClose();
  }

  const canProceed = run !== undefined && !isBusy && (!isComplete || run.progress.added > 0);
  function proceed(): void {
    if (canProceed) void perform(async () => isComplete ? { ...run, isDryRun: false, progress: initialProgress(run.file) } : run);
  }

  const isInterrupted = run !== undefined && !isComplete && !isBusy;
  return (
    <Dialog title={title} onClose={close} wide>
      <div class="stack import-dialog">
        <Field label={importTexts.file} help={help}>
          {(attributes) => (
            // Clearing the input first makes it report a file that is chosen again after an edit.
            <input {...attributes} type="file" accept={SPREADSHEET_TYPES} disabled={isImporting} onClick={(event) => { event.currentTarget.value = ''; }}
              onChange={({ currentTarget: { files } }) => files?.[0] && void checkFile(files[0])} />
          )}
        </Field>
        {run && <Columns file={run.file} />}
        <p class="info-box campaigns-import-counts" role="status">{run && !isBusy && (isComplete || !run.isDryRun) && describeCounts(run)}</p>
        {run && !isBusy && <SkippedRows errors={run.progress.errors} />}
        <footer>
          {error && <p class="error-box" role="alert">{run?.isDryRun === false && t.interrupted} {error}</p>}
          <span class="muted campaigns-progress" role="status">
            {isBusy && (isImporting ? t.importing : importTexts.reading)}
            {isBusy && run && <progress aria-label={isImporting ? t.importing : importTexts.reading} max={run.file.rows.length} value={run.progress.rowsSent} />}
          </span>
          {!isImported && <Button onClick={close}>{common.cancel}</Button>}
          <Button key="primary" variant="primary" aria-disabled={!isImported && !canProceed} onClick={isImported ? onClose : proceed}>
            {isImported ? common.close : !isInterrupted ? importTexts.import : run.isDryRun ? common.retry : t.continueImport}
          </Button>
        </footer>
      </div>
    </Dialog>
  );
}

function describeCounts({ isDryRun, progress: { added, errors, alreadyListed } }: Run<unknown>): string {
  const counts = (isDryRun ? t.checkedCounts : t.importedCounts)(formatNumber(added), formatNumber(errors.length));
  return alreadyListed ? `${counts} ${t.alreadyListed(formatNumber(alreadyListed))}` : counts;
}

/** Shows how each column of the file is used. */
function Columns({ file: { columns, warnings } }: { file: ParsedList<unknown> }): VNode {
  return (
    <>
      <fieldset class="import-columns">
        <legend>{importTexts.columns}</legend>
        {columns.map(({ header, meaning, variable }, index) => (
          <div key={index}>
            <b title={header}>{header}</b>
            <span class="muted" title={variable}>{labelOf(columnMeanings, meaning)}{variable && ` {${variable}}`}</span>
          </div>
        ))}
      </fieldset>
      {warnings.map((warning, index) => <p key={index} class="warning-box">{warning}</p>)}
    </>
  );
}

function SkippedRows({ errors }: { errors: ListImportError[] }): VNode | null {
  if (!errors.length) return null;
  const rows = errors.map(({ row, code, message }, index) => ({ key: String(index), cells: [row, labelOf(rowProblems, code), message] }));
  const titles = [importTexts.row, importTexts.problem, t.details];
  return (
    <section class="import-problems campaigns-skipped">
      <header class="page-header">
        <h3>{t.skippedRows} ({formatNumber(errors.length)})</h3>
        <ExportButtons name="skipped-rows" sheet={() => [titles, ...rows.map(({ cells }) => cells)]} />
      </header>
      <DataTable<typeof rows[number]> label={t.skippedRows} rows={rows} rowKey={({ key }) => key} pageSize={10}
        columns={titles.map((title, index) => ({ title, render: ({ cells }) => cells[index] }))} />
    </section>
  );
}

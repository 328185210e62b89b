// Replaces the rows of a table's draft with those of a spreadsheet. Nothing is stored until the user saves the table.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { upload } from '../api/client.ts';
import type { DocumentEditor } from '../config/document-editor.tsx';
import { SPREADSHEET_TYPES, readChosenFile } from '../import/chosen-file.ts';
import { Button } from '../ui/button.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { formatNumber } from '../ui/format.ts';
import { t as adminTexts } from './messages.ts';
import { t } from './table-messages.ts';
import { withImportedRows, type TableFile } from './table-rows.ts';

type Result = TableFile | { error: string };

export function TableImport({ editor }: { editor: DocumentEditor }): VNode {
  const picker = useRef<HTMLInputElement>(null);
  const [result, setResult] = useState<Result | 'reading'>();
  // The user may change other fields during the upload.
  const latest = useRef(editor);
  useLayoutEffect(() => { latest.current = editor; });

  async function onPick(input: HTMLInputElement): Promise<void> {
    const [file] = input.files ?? [];
    input.value = '';
    if (!file) return;

    setResult('reading');
    const read = await readTable(file).catch((error: unknown) => ({ error: errorMessage(error) }));
    if ('rows' in read) latest.current.setDraft(withImportedRows(latest.current.draft, read));
    setResult(read);
  }

  const finished = result === 'reading' ? undefined : result;
  // The report ends when the rows are saved, discarded or edited.
  const imported = finished && 'rows' in finished && editor.isDirty && finished.rows === editor.draft.rows ? finished : undefined;
  return (
    <>
      <p class="buttons">
        <Button icon="upload" aria-busy={result === 'reading'} disabled={result === 'reading'} onClick={() => picker.current?.click()}>{adminTexts.import}</Button>
        <span class="muted">{t.importHelp}</span>
        <input ref={picker} type="file" accept={SPREADSHEET_TYPES} hidden onChange={(event) => onPick(event.currentTarget)} />
      </p>
      {finished && 'error' in finished && <p class="error-box" role="alert">{finished.error}</p>}
      {imported && <p class="info-box" role="status">{t.imported(formatNumber(Object.keys(imported.rows).length))}</p>}
      {imported?.warnings.map((warning, index) => <p key={index} class="warning-box">{warning}</p>)}
    </>
  );
}

async function readTable(chosen: File): Promise<Result> {
  const file = await readChosenFile(chosen);
  if (typeof file === 'string') return { error: file };
  return upload(`import/Table?${new URLSearchParams({ options: JSON.stringify({ file_name: file.name }) })}`, file.content);
}

// The parts of an import's preview: the column mapping, the problems by row, and the changes.
import type { VNode } from 'preact';
import type { ApplyReply } from '../api/types.ts';
import { ChangeList } from '../config/change-list.tsx';
import { labelOf } from '../i18n.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { Options } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import type { ColumnChoice, ImportPreview, RowProblem } from './import-preview.ts';
import { meaningLabels, t } from './messages.ts';

interface ColumnMappingProps {
  preview: ImportPreview;
  /** The user's corrections, which the preview does not reflect while it is reloading. */
  choices: readonly ColumnChoice[];
  onChoose: (choice: ColumnChoice) => void;
}

export function ColumnMapping({ preview: { sheets, meanings }, choices, onChoose }: ColumnMappingProps): VNode {
  return (
    <>
      {sheets.map(({ name, columns }, sheet) => (
        <fieldset key={sheet} class="import-columns">
          <legend>{sheets.length > 1 ? `${t.columns}: ${name}` : t.columns}</legend>
          {columns.map(({ index, letters, header, example, meaning }) => {
            const chosen = choices.find((choice) => choice.sheet === sheet && choice.column === index)?.meaning ?? meaning;
            // A recognised export, such as that of FreePBX, has columns whose meaning cannot be chosen.
            const options = [...new Set([...meanings, meaning])].filter(Boolean).map((id) => [id, labelOf(meaningLabels, id)] as const);
            return (
              <div key={index}>
                <b title={header}><span class="badge">{letters}</span> {header}</b>
                <span class="muted" title={example}>{example}</span>
                <select aria-label={t.importAs(header || letters)} value={chosen} onChange={(event) => onChoose({ sheet, column: index, meaning: event.currentTarget.value })}>
                  <Options options={[['', t.ignore], ...options]} />
                </select>
              </div>
            );
          })}
        </fieldset>
      ))}
    </>
  );
}

export function Problems({ title, problems, showsSheets }: { title: string, problems: readonly RowProblem[], showsSheets: boolean }): VNode | null {
  if (!problems.length) return null;
  const rows = problems.map((problem, index) => ({ ...problem, key: String(index).padStart(5, '0') }));
  const columns: Column<typeof rows[number]>[] = [
    ...showsSheets ? [{ title: t.sheet, render: (problem: RowProblem) => problem.sheet }] : [],
    { title: t.row, render: (problem) => problem.row || '–' },
    { title: t.column, render: (problem) => problem.column || '–' },
    { title: t.problem, render: ({ message, allowed }) => allowed ? `${message} (${allowed})` : message },
  ];
  return (
    <section class="import-problems">
      <h3>{title} ({formatNumber(problems.length)})</h3>
      <DataTable label={title} rows={rows} rowKey={(row) => row.key} columns={columns} pageSize={10} />
    </section>
  );
}

export function Changes({ reply }: { reply: ApplyReply }): VNode {
  const count = (action: string): string => formatNumber(reply.changes.filter((change) => change.action === action).length);
  return (
    <section class="stack">
      <h3>{t.changes}</h3>
      <p class="info-box" role="status">{t.counts(count('created'), count('changed'), count('unchanged'))}</p>
      <ChangeList reply={{ ...reply, warnings: [] }} />
    </section>
  );
}

// Has the desk server read a spreadsheet, and checks the resulting documents with a dry run.
import { ApiError, rpc, upload } from '../api/client.ts';
import type { ApplyReply, DocumentError } from '../api/types.ts';
import { ATTEMPTS_MAX, isStale } from '../config/documents.ts';
import { describeError } from '../config/server-errors.ts';

/** The user's correction of one column. An empty `meaning` ignores the column. */
export interface ColumnChoice {
  sheet: number;
  column: number;
  meaning: string;
}

export interface ImportOptions {
  file_name: string;
  calendar_name: string;
  columns: ColumnChoice[];
  /** It is left out unless it is true, because a desk server of the previous release refuses it. */
  create_missing?: true;
  /** Lets a row update the user who has its full name. It is left out like `create_missing`. */
  match_names?: true;
}

export interface Sheet {
  name: string;
  columns: { index: number, letters: string, header: string, example: string, meaning: string, field: string }[];
}

/** An error or a warning. Its `row` is 0 if it is about the whole file, and `column` is the column's header. */
export interface RowProblem {
  sheet: string;
  row: number;
  column: string;
  field: string;
  message: string;
  allowed: string;
}

/** The JSON form of `ImportPreview` in the crate `spreadsheet-import`. */
interface ParsedFile {
  files: { name: string, text: string }[];
  sheets: Sheet[];
  meanings: string[];
  errors: RowProblem[];
  warnings: RowProblem[];
  summary: string[];
  /** The teams and skills that do not exist yet. A desk server of the previous release does not send it. */
  missing?: { kind: string, title: string }[];
}

export interface ImportPreview extends ParsedFile {
  /** The configuration version whose documents the rows were merged into. */
  version: number;
  /** The dry run, unless the file could not be converted into documents. */
  reply: ApplyReply | undefined;
}

export async function previewImport(kind: string, content: Blob, options: ImportOptions): Promise<ImportPreview> {
  const path = `import/${kind}?${new URLSearchParams({ options: JSON.stringify(options) })}`;
  for (let attempt = 1; ; attempt++) {
    const read = await upload<{ version: number, preview: ParsedFile } | { refusal: string }>(path, content);
    if ('refusal' in read) throw new ApiError('FailedPrecondition', read.refusal);
    const { version, preview } = read;
    if (!preview.files.some((file) => file.text)) return { ...preview, version, reply: undefined };
    const reply = await rpc('Admin/Apply', { files: preview.files, dry_run: true, base: version });
    if (isStale(reply, version) && attempt < ATTEMPTS_MAX) continue;
    const emailColumns = preview.sheets.flatMap(({ columns }, sheet) => columns.filter(({ meaning }) => meaning === 'Email').map(({ index }) => ({ sheet, column: index, meaning: '' })));
    // Until an upgrade is finished, users have no e-mail address. The file is then imported without that column, unless the user chose it.
    const lacksEmails = reply.errors.some(({ field, message }) => field === 'email' && message.startsWith('requires cluster version'));
    if (lacksEmails && emailColumns.length && !options.columns.some(({ meaning }) => meaning === 'Email')) {
      return previewImport(kind, content, { ...options, columns: [...options.columns, ...emailColumns] });
    }
    const [errors, warnings] = [mergeProblems(preview.errors, reply.errors, preview.sheets), mergeProblems(preview.warnings, reply.warnings, preview.sheets)];
    return { ...preview, errors, warnings, version, reply };
  }
}

/** Counts the users who would get each role other than that of an agent. */
export function grantedRoles({ files, reply }: ImportPreview): Map<string, number> {
  const changes = reply?.changes.filter(({ kind, action, fields }) => kind === 'Agent' && (action === 'created' || fields.some(({ field }) => field === 'role')));
  const names = new Set(changes?.map(({ name }) => name));
  const counts = new Map<string, number>();
  // Each document is one line of JSON after the YAML separator.
  for (const line of files.flatMap(({ text }) => text.split('\n')).filter((text) => text.includes('"role":'))) {
    const { name, role } = JSON.parse(line.slice('--- '.length));
    if (names.has(name) && role && role !== 'agent') counts.set(role, (counts.get(role) ?? 0) + 1);
  }
  return counts;
}

/** Applies a preview. Changes that other users have made since then stop it only if they alter what it would do. */
export async function applyImport(shown: ImportPreview, note: string, reload: () => Promise<ImportPreview | undefined>): Promise<ApplyReply | 'changed'> {
  const effect = (preview: ImportPreview): string => JSON.stringify([preview.files, preview.errors, preview.reply?.changes]);
  let current: ImportPreview | undefined = shown;
  for (let attempt = 0; attempt < ATTEMPTS_MAX && current && effect(current) === effect(shown); attempt++) {
    const reply = await rpc('Admin/Apply', { files: current.files, base: current.version, note });
    if (!isStale(reply, current.version)) return reply;
    current = await reload();
  }
  return 'changed';
}

/** Adds the problems that a dry run found to those of the file's cells, ordered by row. A cell that has a problem already gets no second one. */
export function mergeProblems(inCells: readonly RowProblem[], inDocuments: readonly DocumentError[], sheets: readonly Sheet[]): RowProblem[] {
  const isWithin = (path: string, field: string): boolean => field !== '' && (path === field || path.startsWith(`${field}.`) || path.startsWith(`${field}[`));
  const isNew = (error: DocumentError): boolean => !inCells.some((known) => known.sheet === error.file && known.row === error.line && isWithin(error.field, known.field));
  const located = inDocuments.filter(isNew).map((error) => {
    const column = sheets.find((sheet) => sheet.name === error.file)?.columns.find(({ field }) => isWithin(error.field, field));
    const subject = column ? '' : [error.document, error.field].filter(Boolean).map((part) => `${part}: `).join('');
    return { sheet: error.file, row: error.line, column: column ? column.header || column.letters : '', field: error.field, message: subject + describeError(error), allowed: '' };
  });
  const sheetIndex = (problem: RowProblem): number => sheets.findIndex((sheet) => sheet.name === problem.sheet);
  return [...inCells, ...located].sort((left, right) => sheetIndex(left) - sheetIndex(right) || left.row - right.row);
}

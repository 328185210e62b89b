// Imports a campaign's contacts or do-not-call entries. The desk server parses the file, and the browser sends its rows in batches.
import { ApiError, rpc, upload } from '../api/client.ts';
import type { ContactImportRow, DoNotCallImportRow, ListImportError, ListImportResult } from '../api/types.ts';

const BATCH_ROWS_MAX = 5000;
/** The desk server accepts requests of up to 256 KiB. */
const BATCH_BYTES_MAX = 200_000;

export interface ListKind<Row> {
  /** The kind in the path of the upload. */
  uploadKind: 'CampaignContacts' | 'DoNotCall';
  numbersOf: (row: Row) => string[];
  /** Whether a duplicate is reported by row, rather than only counted. */
  reportsDuplicates: boolean;
  send: (rows: Row[], isDryRun: boolean) => Promise<ListImportResult>;
}

export interface ParsedList<Row> {
  rows: Row[];
  /** The rows that could not be read. They are not among `rows`. */
  errors: ListImportError[];
  warnings: string[];
  /** `variable` is the name of a `data` column's call variable. */
  columns: { header: string, meaning: string, variable: string }[];
}

export interface ImportProgress {
  /** The number of the list's rows that the server has processed. */
  rowsSent: number;
  added: number;
  /** The duplicates that are not among `errors`. */
  alreadyListed: number;
  errors: ListImportError[];
}

export function contactImport(campaign: string): ListKind<ContactImportRow> {
  return {
    uploadKind: 'CampaignContacts', numbersOf: (row) => row.numbers, reportsDuplicates: true,
    send: (contacts, isDryRun) => rpc('Campaigns/ImportCampaignContacts', { name: campaign, contacts, dry_run: isDryRun }),
  };
}

export const DO_NOT_CALL_IMPORT: ListKind<DoNotCallImportRow> = {
  uploadKind: 'DoNotCall', numbersOf: (row) => [row.number], reportsDuplicates: false,
  send: (entries, isDryRun) => rpc('Campaigns/AddDoNotCall', { entries, dry_run: isDryRun }),
};

export async function parseList<Row>({ uploadKind }: ListKind<Row>, fileName: string, content: Blob): Promise<ParsedList<Row>> {
  const query = new URLSearchParams({ options: JSON.stringify({ file_name: fileName }) });
  const reply = await upload<ParsedList<Row> | { refusal: string }>(`import/${uploadKind}?${query}`, content);
  if ('refusal' in reply) throw new ApiError('InvalidArgument', reply.refusal);
  return reply;
}

export function initialProgress({ errors }: ParsedList<unknown>): ImportProgress {
  return { rowsSent: 0, added: 0, alreadyListed: 0, errors };
}

/** Sends the rows that follow `start.rowsSent`, and yields the progress after each batch. A failed import can continue from its last progress. */
export async function* sendRows<Row extends { row: number }>(kind: ListKind<Row>, rows: Row[], start: ImportProgress, isDryRun: boolean): AsyncGenerator<ImportProgress> {
  const earlierNumbers = new Set<string>();
  for (let progress = start; progress.rowsSent < rows.length;) {
    const batch = nextBatch(rows, progress.rowsSent);
    // A dry run stores nothing, so the server cannot recognise a number from an earlier batch.
    const isRepeated = (row: Row): boolean => kind.numbersOf(row).some((number) => earlierNumbers.has(number));
    const [repeated, fresh] = [batch.filter(isRepeated), batch.filter((row) => !isRepeated(row))];
    const { added, duplicates, errors } = fresh.length ? await kind.send(fresh, isDryRun) : { added: 0, duplicates: 0, errors: [] };
    const refusedRows = new Set(errors.map(({ row }) => row));
    if (isDryRun) fresh.filter(({ row }) => !refusedRows.has(row)).flatMap(kind.numbersOf).forEach((number) => earlierNumbers.add(number));
    const repeatErrors = kind.reportsDuplicates ? repeated.map((row) => ({ row: row.row, code: 'duplicate', message: kind.numbersOf(row).join(', ') })) : [];
    progress = {
      rowsSent: progress.rowsSent + batch.length,
      added: progress.added + added,
      alreadyListed: progress.alreadyListed + (kind.reportsDuplicates ? 0 : duplicates + repeated.length),
      errors: [...progress.errors, ...errors, ...repeatErrors].sort((left, right) => left.row - right.row),
    };
    yield progress;
  }
}

/** Returns as many rows from `first` on as fit into one request, and at least one. */
function nextBatch<Row>(rows: Row[], first: number): Row[] {
  const [encoder, candidates] = [new TextEncoder(), rows.slice(first, first + BATCH_ROWS_MAX)];
  let bytes = 0;
  const excess = candidates.findIndex((row) => (bytes += encoder.encode(JSON.stringify(row)).length + 1) > BATCH_BYTES_MAX);
  return excess < 0 ? candidates : candidates.slice(0, Math.max(1, excess));
}

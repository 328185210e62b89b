// Exports tables as CSV or XLSX files. No cell is ever a formula. `ExportButtons` in export-buttons.tsx offers both formats.
import { locale } from '../i18n.ts';
import { DAY_MS } from './days.ts';
import { zip } from './zip.ts';

export type Cell = string | number | undefined;
/** The rows of a table. The first one contains the column titles. In XLSX, a column of `dateOf` or `dateTimeOf` values becomes date cells. */
export type Sheet = readonly (readonly Cell[])[];
export type ExportFormat = 'csv' | 'xlsx';

/** What makes a spreadsheet treat a CSV cell as a formula, in ASCII and full-width form. `csv.rs` in the crate api-types has the same rules. */
const FORMULA_START = /^[\s"]*[=+\-@＝＋－＠]/;
/** The positions after the characters at which a spreadsheet may start a cell, even within quotes, depending on its language settings. */
const OTHER_CELL_STARTS = /(?<=[;\t\r\n])/;
/** The same for a file whose own separator is the semicolon. */
const ALL_CELL_STARTS = /(?<=[,;\t\r\n])/;
/** The maximum column width in characters. */
const COLUMN_WIDTH_MAX = 50;
const DOWNLOAD_TIMEOUT_MS = 60_000;
const DATE_TIME = /^\d{4}-\d\d-\d\d( \d\d:\d\d)?(:\d\d)?$/;
/** The number formats of date cells. Each is as long as the texts that it is for. */
const DATE_FORMATS = ['yyyy-mm-dd', 'yyyy-mm-dd hh:mm', 'yyyy-mm-dd hh:mm:ss'];
/** Lower IDs belong to the built-in number formats. */
const FIRST_FORMAT_ID = 164;
/** Spreadsheets count days from 30 December 1899. */
const UNIX_EPOCH_DAY = 25_569;

const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>';
const MEDIA_TYPE = 'application/vnd.openxmlformats-officedocument.spreadsheetml';
const PACKAGE = 'http://schemas.openxmlformats.org/package/2006';
const RELATIONSHIPS = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';
const SPREADSHEET = 'http://schemas.openxmlformats.org/spreadsheetml/2006/main';

/** Downloads a table as `cordboard-NAME.csv` or `cordboard-NAME.xlsx`. */
export function downloadSheet(name: string, format: ExportFormat, rows: Sheet): void {
  downloadBlob(`cordboard-${name}.${format}`, format === 'csv' ? toCsv(rows, locale) : toXlsx(rows));
}

export function downloadBlob(fileName: string, content: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = fileName;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_TIMEOUT_MS);
}

/** Builds a CSV file. Locales with a decimal comma use a semicolon as the separator, as spreadsheets expect. */
export function toCsv(rows: Sheet, fileLocale: string): Blob {
  const decimalPoint = (0.5).toLocaleString(fileLocale).charAt(1);
  const separator = decimalPoint === ',' ? ';' : ',';
  const cell = (value: Cell): string => {
    if (typeof value !== 'string') return String(value ?? '').replace('.', decimalPoint);
    const parts = value.split(separator === ',' ? OTHER_CELL_STARTS : ALL_CELL_STARTS);
    const text = parts.map((part) => FORMULA_START.test(part) ? `'${part}` : part).join('');
    return /[",;\t\r\n]|^\s|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  // The byte order mark tells Excel that the file is UTF-8.
  return new Blob(['\ufeff', rows.map((row) => row.map(cell).join(separator)).join('\r\n'), '\r\n'], { type: 'text/csv' });
}

/** Builds an XLSX workbook with one sheet. */
export function toXlsx(rows: Sheet): Blob {
  const width = (column: number): number => Math.min(COLUMN_WIDTH_MAX, 2 + rows.reduce((most, row) => Math.max(most, String(row[column] ?? '').length), 0));
  const columns = (rows[0] ?? ['']).map((_, index) => `<col min="${index + 1}" max="${index + 1}" width="${width(index)}" customWidth="1"/>`).join('');
  const hasDates = (rows[0] ?? []).map((_, column) => isDateColumn(rows.slice(1).map((row) => row[column])));
  const data = rows.map((row) => `<row>${row.map((value, column) => (hasDates[column] && dateCell(value)) || xlsxCell(value)).join('')}</row>`).join('');
  // The standard allows any part names, but many readers support only the conventional ones.
  return zip({
    '[Content_Types].xml': `${XML_DECLARATION}<Types xmlns="${PACKAGE}/content-types">`
      + '<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>'
      + `<Override PartName="/xl/workbook.xml" ContentType="${MEDIA_TYPE}.sheet.main+xml"/>`
      + `<Override PartName="/xl/styles.xml" ContentType="${MEDIA_TYPE}.styles+xml"/>`
      + `<Override PartName="/xl/worksheets/sheet1.xml" ContentType="${MEDIA_TYPE}.worksheet+xml"/></Types>`,
    '_rels/.rels': relationships({ officeDocument: 'xl/workbook.xml' }),
    'xl/workbook.xml': `${XML_DECLARATION}<workbook xmlns="${SPREADSHEET}" xmlns:r="${RELATIONSHIPS}">`
      + '<sheets><sheet name="Cordboard" sheetId="1" r:id="r1"/></sheets></workbook>',
    'xl/_rels/workbook.xml.rels': relationships({ worksheet: 'worksheets/sheet1.xml', styles: 'styles.xml' }),
    'xl/styles.xml': styleSheet(),
    'xl/worksheets/sheet1.xml': `${XML_DECLARATION}<worksheet xmlns="${SPREADSHEET}"><cols>${columns}</cols><sheetData>${data}</sheetData></worksheet>`,
  }, `${MEDIA_TYPE}.sheet`);
}

function xlsxCell(value: Cell): string {
  if (value === undefined) return '<c/>';
  if (typeof value === 'number') return `<c><v>${value}</v></c>`;
  // The second replacement removes the characters that XML forbids.
  const text = value.replace(/[<>&]/g, (character) => `&#${character.charCodeAt(0)};`).replace(/[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, '');
  return `<c t="inlineStr"><is><t xml:space="preserve">${text}</t></is></c>`;
}

/** A single date among other texts, such as a note, stays text. The last cell may name a row of totals. */
function isDateColumn(cells: Cell[]): boolean {
  const filled = cells.filter((value) => value !== undefined && value !== '');
  return filled.every((value, index) => dateCell(value) || (index > 0 && index === filled.length - 1));
}

/** Returns undefined unless the value is a date, with or without a time. */
function dateCell(value: Cell): string | undefined {
  if (typeof value !== 'string' || !DATE_TIME.test(value)) return undefined;
  const [date, time = '00:00'] = value.split(' ');
  const [ms, style] = [Date.parse(`${date}T${time}Z`), DATE_FORMATS.findIndex((format) => format.length === value.length) + 1];
  return style && ms >= 0 ? `<c s="${style}"><v>${ms / DAY_MS + UNIX_EPOCH_DAY}</v></c>` : undefined;
}

/** Returns the default style, followed by one for each of `DATE_FORMATS`. Excel requires the other parts, although they are empty. */
function styleSheet(): string {
  const formats = DATE_FORMATS.map((format, index) => `<numFmt numFmtId="${FIRST_FORMAT_ID + index}" formatCode="${format}"/>`).join('');
  const styles = DATE_FORMATS.map((_, index) => `<xf numFmtId="${FIRST_FORMAT_ID + index}" applyNumberFormat="1"/>`).join('');
  return `${XML_DECLARATION}<styleSheet xmlns="${SPREADSHEET}"><numFmts>${formats}</numFmts><fonts><font><sz val="11"/><name val="Calibri"/></font></fonts>`
    + '<fills><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills><borders><border/></borders>'
    + `<cellStyleXfs><xf/></cellStyleXfs><cellXfs><xf/>${styles}</cellXfs></styleSheet>`;
}

/** `targets` maps each type of relationship to its part. */
function relationships(targets: Record<string, string>): string {
  const list = Object.entries(targets).map(([type, target], index) => `<Relationship Id="r${index + 1}" Type="${RELATIONSHIPS}/${type}" Target="${target}"/>`);
  return `${XML_DECLARATION}<Relationships xmlns="${PACKAGE}/relationships">${list.join('')}</Relationships>`;
}

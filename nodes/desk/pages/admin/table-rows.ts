// Puts the rows of an imported file into a Table document.
import { asMapping, asText, ownValue, type ConfigDocument } from '../config/values.ts';

/** What the desk server has read from a spreadsheet. Empty cells are left out. */
export interface TableFile {
  columns: string[];
  rows: Record<string, Record<string, string>>;
  warnings: string[];
}

/** Only a number that prints as it is written, so that `007` and `+4930555123` stay text. */
const INTEGER = /^(0|-?[1-9]\d{0,17})$/;

/** Replaces a table's columns and rows. A column that it already has keeps its type. */
export function withImportedRows(table: ConfigDocument, { columns, rows }: TableFile): ConfigDocument {
  const cellsOf = (name: string): string[] => Object.values(rows).map((row) => asText(ownValue(row, name))).filter(Boolean);
  const types = columns.map((name) => [name, ownValue(asMapping(table.columns), name) ?? typeOfCells(cellsOf(name))]);
  return { ...table, columns: Object.fromEntries(types), rows };
}

function typeOfCells(cells: string[]): string {
  if (!cells.length) return 'text';
  if (cells.every((cell) => INTEGER.test(cell))) return 'integer';
  return cells.every((cell) => cell === 'true' || cell === 'false') ? 'boolean' : 'text';
}

// Reads the file that a user has chosen for an import.
import { t } from './messages.ts';

export const SPREADSHEET_TYPES = '.xlsx,.xls,.ods,.csv,.tsv,.txt';

/** The server's limit for an imported file. */
const FILE_MEGABYTES_MAX = 8;
const FILE_NAME_LENGTH_MAX = 80;

/** Returns the file's name and content, or an error message. */
export async function readChosenFile(chosen: File): Promise<{ name: string, content: Blob } | string> {
  if (chosen.size > FILE_MEGABYTES_MAX * 2 ** 20) return t.tooLarge(FILE_MEGABYTES_MAX);
  // The content is copied, because a browser refuses to read a file again after it has been edited.
  const content = await chosen.arrayBuffer().catch(() => undefined);
  return content ? { name: [...chosen.name].slice(-FILE_NAME_LENGTH_MAX).join(''), content: new Blob([content]) } : t.unreadable;
}

// Computes the documents of a bulk edit.
import { asList, asMapping, isEqual, isMapping, withKey, type ConfigDocument, type ConfigValue } from '../config/values.ts';

export interface BulkChange {
  key: string;
  /** Entries can be added to or removed from a list or a mapping. Any field can be replaced. */
  operation: 'replace' | 'add' | 'remove';
  value: ConfigValue | undefined;
}

/** The most JSON in one request. A request can have 256 KiB, in which the JSON is a quoted string. */
const BATCH_BYTES_MAX = 240_000;

/** Returns what identifies an item of a list, so that a queue membership with another tier counts as the same entry. */
function identity(item: ConfigValue): ConfigValue {
  return isMapping(item) ? item.name ?? item : item;
}

export function withChange(document: ConfigDocument, { key, operation, value }: BulkChange): ConfigDocument {
  if (operation === 'replace') return withKey(document, key, value);
  if (isMapping(value)) {
    const others = Object.entries(asMapping(document[key])).filter(([name]) => !Object.hasOwn(value, name));
    const entries = operation === 'add' ? [...others, ...Object.entries(value)] : others;
    return withKey(document, key, entries.length ? Object.fromEntries(entries) : undefined);
  }
  if (value === undefined) return document;
  const others = asList(document[key]).filter((item) => !asList(value).some((given) => isEqual(identity(given), identity(item))));
  const items = operation === 'add' ? [...others, ...asList(value)] : others;
  return withKey(document, key, items.length ? items : undefined);
}

/** Divides documents into groups that each fit into one request. */
export function inBatches(documents: readonly ConfigDocument[]): ConfigDocument[][] {
  const [batches, encoder]: [ConfigDocument[][], TextEncoder] = [[], new TextEncoder()];
  let free = 0;
  for (const document of documents) {
    const bytes = encoder.encode(JSON.stringify(JSON.stringify(document))).length;
    if (bytes > free) {
      batches.push([]);
      free = BATCH_BYTES_MAX;
    }
    batches.at(-1)?.push(document);
    free -= bytes;
  }
  return batches;
}

// Three-way merge of a document that two users changed at the same time.
import { mergeLists } from './merge-lists.ts';
import { childPath, isEqual, isMapping, ownValue, type ConfigValue } from './values.ts';

/** A field that both users changed, to different values. */
export interface Conflict {
  path: string;
  mine: ConfigValue | undefined;
  theirs: ConfigValue | undefined;
}

type Value = ConfigValue | undefined;

/**
 * Combines the changes from `base` to `mine` with those from `base` to `theirs`. Mappings are merged by key, and lists by position
 * if the users changed different parts of them. A conflict is resolved to `mine`, unless `useTheirs` contains its path.
 */
export function merge<T extends Value>(base: T, mine: T, theirs: T, useTheirs: ReadonlySet<string> = new Set()): { merged: T, conflicts: Conflict[] } {
  const conflicts: Conflict[] = [];
  function mergeValue(path: string, base: Value, mine: Value, theirs: Value): Value {
    if (isEqual(base, theirs) || isEqual(mine, theirs)) return mine;
    if (isEqual(base, mine)) return theirs;
    // A mapping whose only key both users replaced is an action or a route, and cannot have both new keys.
    const replacesOnlyKey = (side: Value): boolean => isMapping(base) && isMapping(side) && Object.keys(base).length === 1 && Object.keys(base).every((key) => !Object.hasOwn(side, key));
    if (isMapping(mine) && isMapping(theirs) && (base === undefined || isMapping(base)) && !(replacesOnlyKey(mine) && replacesOnlyKey(theirs))) {
      const entries = Object.keys({ ...mine, ...theirs }).map((key) => (
        [key, mergeValue(childPath(path, key), base && ownValue(base, key), ownValue(mine, key), ownValue(theirs, key))] as const
      ));
      return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
    }
    const items = Array.isArray(base) && Array.isArray(mine) && Array.isArray(theirs) && mergeLists(base, mine, theirs);
    if (items) return items;
    conflicts.push({ path, mine, theirs });
    return useTheirs.has(path) ? theirs : mine;
  }
  return { merged: mergeValue('', base, mine, theirs) as T, conflicts };
}

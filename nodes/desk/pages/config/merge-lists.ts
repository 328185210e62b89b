// Three-way merge of a list, such as the steps of an IVR flow, in the way that version control merges lines.
import { isEqual, type ConfigValue } from './values.ts';

type List = readonly ConfigValue[];

/** Replaces the items of the original list from `start` up to `end`. */
interface Edit {
  start: number;
  end: number;
  items: List;
}

/** Longer lists are not compared, which would take too long. */
const COMPARISONS_MAX = 1_000_000;

/** Returns the edits that turn `from` into `to`, around their longest common subsequence. */
export function diff(from: List, to: List): Edit[] {
  const width = to.length + 1;
  const lengths = new Uint32Array((from.length + 1) * width);
  const common = (left: number, right: number): number => lengths[left * width + right] ?? 0;
  for (let left = from.length - 1; left >= 0; left--) {
    for (let right = to.length - 1; right >= 0; right--) {
      lengths[left * width + right] = isEqual(from[left], to[right]) ? common(left + 1, right + 1) + 1 : Math.max(common(left + 1, right), common(left, right + 1));
    }
  }
  const edits: Edit[] = [];
  for (let left = 0, right = 0; left <= from.length && right <= to.length; left++, right++) {
    const [start, firstItem] = [left, right];
    while ((left < from.length || right < to.length) && !(left < from.length && right < to.length && isEqual(from[left], to[right]))) {
      if (right === to.length || (left < from.length && common(left + 1, right) >= common(left, right + 1))) left++;
      else right++;
    }
    if (left > start || right > firstItem) edits.push({ start, end: left, items: to.slice(firstItem, right) });
  }
  return edits;
}

/** Returns the list with both users' changes, or undefined if they changed the same or adjacent items. */
export function mergeLists(base: List, mine: List, theirs: List): ConfigValue[] | undefined {
  if (base.length * Math.max(mine.length, theirs.length) > COMPARISONS_MAX) return undefined;
  const edits = [...diff(base, mine), ...diff(base, theirs)].sort((left, right) => left.start - right.start);
  if (edits.some((edit, index) => edit.start <= (edits[index - 1]?.end ?? -1))) return undefined;
  const parts = edits.flatMap((edit, index) => [base.slice(edits[index - 1]?.end ?? 0, edit.start), edit.items]);
  return [...parts, base.slice(edits.at(-1)?.end ?? 0)].flat();
}

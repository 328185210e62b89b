// Finds out which steps of an edited flow were kept, changed, moved or added. Steps have no IDs, so they are recognised by their content.
import { diff } from '../config/merge-lists.ts';
import { isMapping } from '../config/values.ts';
import { actionKind, fieldsOf, promptsOf, stepKind, type Step } from './flow-model.ts';

export interface Alignment {
  /** For each edited step, its index in the original steps, or undefined if it is new. */
  origins: (number | undefined)[];
  /** The indexes of the edited steps that have changed places. */
  moved: Set<number>;
}

/** The indexes of the original and the edited steps between two recognised ones. */
type Gap = [original: number[], edited: number[]];

/** Returns a step as text, without its label, which the editor adds and moves by itself. */
function contentOf(step: Step | undefined): string {
  const sortKeys = (_key: string, value: unknown): unknown => isMapping(value) ? Object.fromEntries(Object.entries(value).sort(([left], [right]) => left < right ? -1 : 1)) : value;
  return JSON.stringify({ ...fieldsOf(step), label: undefined }, sortKeys);
}

/** Returns what usually stays the same when a step is changed: its kind and its first prompt. */
export function identityOf(step: Step | undefined): string {
  return `${stepKind(step)} ${promptsOf(step)[0] ?? ''}`;
}

export function alignSteps(original: readonly Step[], edited: readonly Step[]): Alignment {
  const origins: Alignment['origins'] = edited.map(() => undefined);
  /** Pairs the steps that have the same key in the same order, and returns the gaps that remain. */
  function pair([from, to]: Gap, keyOf: (step: Step | undefined) => string): Gap[] {
    const gaps: Gap[] = [];
    let [left, right] = [0, 0];
    const end = { start: from.length, end: from.length, items: [] };
    for (const edit of [...diff(from.map((index) => keyOf(original[index])), to.map((index) => keyOf(edited[index]))), end]) {
      for (; left < edit.start; left++, right++) origins[to[right] ?? 0] = from[left];
      gaps.push([from.slice(left, edit.end), to.slice(right, right + edit.items.length)]);
      [left, right] = [edit.end, right + edit.items.length];
    }
    return gaps;
  }

  const moved = new Set<number>();
  /** Pairs the steps that disappeared in one gap and appeared in another, and returns the gaps that remain. */
  function pairMoved(gaps: Gap[], keyOf: (step: Step | undefined) => string, canTell: (step: Step | undefined) => boolean): Gap[] {
    const removed = new Map(gaps.flatMap(([from]) => from).filter((index) => canTell(original[index])).map((index) => [keyOf(original[index]), index]));
    for (const index of gaps.flatMap(([, to]) => to)) {
      origins[index] = removed.get(keyOf(edited[index]));
      if (removed.delete(keyOf(edited[index]))) moved.add(index);
    }
    return gaps.map(([from, to]) => [from.filter((index) => !origins.includes(index)), to.filter((index) => !moved.has(index))]);
  }

  // The strongest evidence comes first. A plain hang-up is too common to tell whether it has moved.
  let gaps = pair([[...original.keys()], [...edited.keys()]], contentOf);
  gaps = pairMoved(gaps, contentOf, (step) => step !== 'hang-up');
  gaps = gaps.flatMap((gap) => pair(gap, identityOf));
  gaps = pairMoved(gaps, identityOf, (step) => promptsOf(step).length > 0);
  for (const gap of gaps) pair(gap, (step) => actionKind(step) ? 'action' : stepKind(step));
  return { origins, moved };
}

// Three-way merge of the steps of a flow that two users changed at the same time.
import { unusedName } from '../config/identifiers.ts';
import { asMapping, isEqual, ownValue, type ConfigMapping, type ConfigValue } from '../config/values.ts';
import { setLabel, withField } from './flow-edits.ts';
import { layOut } from './flow-layout.ts';
import { continuesToNext, fieldsOf, indexLabels, promptsOf, speechKey, stepKind, textOf, type Step } from './flow-model.ts';
import { alignSteps, identityOf } from './step-alignment.ts';

export type Side = 'mine' | 'theirs';

/** A step that both users changed differently, or that one changed and the other deleted. */
export interface StepConflict {
  /** The index of the step in the common original. */
  origin: number;
  /** The index of the step in each user's version, or undefined if the user deleted it. */
  mine: number | undefined;
  theirs: number | undefined;
}

interface MergeOptions {
  /** Returns whose version of a conflicting step is kept. */
  choose: (conflict: StepConflict) => Side;
  /** The prompts that each user has changed. That counts as a change to the steps that play them. */
  changedPrompts: Record<Side, ReadonlySet<string>>;
}

interface Item {
  step: Step;
  index: number;
  origin: number | undefined;
  /** Whether only jumps lead to the step. */
  isEntry: boolean;
}

/** One user's version of the steps. */
interface Version {
  byOrigin: Map<number, Item>;
  /** The added and moved steps, by the index of the original step before which they go. */
  inserted: Map<number, Item[]>;
  movedOrigins: Set<number>;
}

function describe(base: readonly Step[], steps: readonly Step[]): Version {
  const { origins, moved } = alignSteps(base, steps);
  const { sequences } = layOut(steps);
  const version: Version = { byOrigin: new Map(), inserted: new Map(), movedOrigins: new Set() };
  let position = 0;
  steps.forEach((step, index) => {
    const origin = origins[index];
    const item = { step, index, origin, isEntry: index > 0 && sequences[index]?.start === index };
    if (origin !== undefined) version.byOrigin.set(origin, item);
    if (origin !== undefined && moved.has(index)) version.movedOrigins.add(origin);
    if (origin === undefined || moved.has(index)) version.inserted.set(position, [...version.inserted.get(position) ?? [], item]);
    else position = origin + 1;
  });
  return version;
}

/** Returns whether `items` has all the steps of `part` in the same order. */
function includes(items: readonly Item[], part: readonly Item[]): boolean {
  return items.reduce((found, { step }) => found + Number(isEqual(step, part[found]?.step)), 0) === part.length;
}

/** Orders the steps that both users inserted at one place, so that callers can reach all of them. Steps that both inserted are kept once. */
function combine(theirs: Item[] = [], mine: Item[] = []): Item[] {
  if (includes(theirs, mine)) return theirs;
  if (includes(mine, theirs)) return mine;
  const isLeadIn = (item: Item): boolean => !item.isEntry && item.step !== 'hang-up';
  const split = (items: Item[]): [Item[], Item[]] => {
    const end = items.findIndex((item) => !isLeadIn(item));
    return end < 0 ? [items, []] : [items.slice(0, end), items.slice(end)];
  };
  const parts = [split(theirs), split(mine)];
  const endsCall = (items: Item[]): number => Number(items.some(({ step }) => !continuesToNext(step)));
  return [...parts.map(([leadIn]) => leadIn).sort((left, right) => endsCall(left) - endsCall(right)), ...parts.map(([, rest]) => rest)].flat();
}

/** Renames my new labels, so that no label names two steps and no step has two labels. */
function reconcileLabels(base: readonly Step[], mine: readonly Step[], theirs: readonly Step[]): readonly Step[] {
  const [myVersion, theirVersion] = [describe(base, mine), describe(base, theirs)];
  const [baseLabels, theirLabels] = [indexLabels(base), indexLabels(theirs)];
  const shared = [...myVersion.inserted].flatMap(([position, items]) => {
    const others = theirVersion.inserted.get(position) ?? [];
    return includes(others, items) ? items : includes(items, others) ? others : [];
  }).filter(({ origin }) => origin === undefined).map(({ step }) => textOf(step, 'label'));
  let steps = mine;
  for (const [label, index] of indexLabels(mine)) {
    if (baseLabels.has(label) || !theirLabels.has(label) || shared.includes(label)) continue;
    const myLabels = indexLabels(steps);
    steps = setLabel(steps, index, unusedName(stepKind(steps[index]), (name) => [baseLabels, theirLabels, myLabels].some((labels) => labels.has(name))));
  }
  for (const [origin, { index }] of myVersion.byOrigin) {
    const [myLabel, theirLabel] = [textOf(steps[index], 'label'), textOf(theirVersion.byOrigin.get(origin)?.step, 'label')];
    const areNew = [myLabel, theirLabel].every((label) => label && !baseLabels.has(label));
    if (areNew && myLabel !== theirLabel) steps = setLabel(steps, index, theirLabel);
  }
  return steps;
}

/** Merges two versions of one step by field, and a menu by key. `choose` is called if a part has two new values. */
function mergeStep(base: Step, mine: Step, theirs: Step, choose: () => Side): Step {
  type Value = ConfigValue | undefined;
  function mergeValue(original: Value, my: Value, their: Value, mergeBoth: () => Value = () => choose() === 'mine' ? my : their): Value {
    if (isEqual(original, their) || isEqual(my, their)) return my;
    return isEqual(original, my) ? their : mergeBoth();
  }
  function mergeMapping(original: ConfigMapping, my: ConfigMapping, their: ConfigMapping, isStep: boolean): ConfigMapping {
    const entries = Object.keys({ ...my, ...their }).map((key) => {
      const values = [ownValue(original, key), ownValue(my, key), ownValue(their, key)] as const;
      const byBranch = (): Value => mergeMapping(asMapping(values[0]), asMapping(values[1]), asMapping(values[2]), false);
      return [key, mergeValue(...values, isStep && (key === 'keys' || key === 'intents') ? byBranch : undefined)] as const;
    });
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  return mergeValue(base, mine, theirs, () => {
    const [label, content] = [(step: Step): Value => fieldsOf(step)['label'], (step: Step): Step => withField(step, 'label', undefined)];
    const settings = (step: Step): Step => withField(content(step), speechKey(step) ?? 'say', undefined);
    const isSameStep = (step: Step): boolean => identityOf(step) === identityOf(base) || isEqual(settings(step), settings(base));
    if (isSameStep(mine) && isSameStep(theirs)) return mergeMapping(fieldsOf(base), fieldsOf(mine), fieldsOf(theirs), true);
    // One user has put another step in its place, which the other user's settings may not suit.
    return withField(mergeValue(content(base), content(mine), content(theirs)), 'label', mergeValue(label(base), label(mine), label(theirs)));
  }) ?? mine;
}

/** Combines the changes from `base` to `mine` with those from `base` to `theirs`. Every added step is kept. */
export function mergeSteps(base: readonly Step[], mine: readonly Step[], theirs: readonly Step[], { choose, changedPrompts }: MergeOptions): Step[] {
  const versions = { mine: describe(base, reconcileLabels(base, mine, theirs)), theirs: describe(base, theirs) };
  let hasConflicts = false;
  const resolved = base.map((original, origin): Pick<Item, 'step' | 'isEntry'> | undefined => {
    const [my, their] = [versions.mine.byOrigin.get(origin), versions.theirs.byOrigin.get(origin)];
    let choice: Side | undefined;
    function chooseOnce(): Side {
      hasConflicts = true;
      return choice ??= choose({ origin, mine: my?.index, theirs: their?.index });
    }
    if (my && their) return { step: mergeStep(original, my.step, their.step, chooseOnce), isEntry: my.isEntry && their.isEntry };
    const [side, kept] = my ? ['mine', my] as const : ['theirs', their] as const;
    const isChanged = kept && (!isEqual(kept.step, original) || promptsOf(kept.step).some((name) => changedPrompts[side].has(name)));
    return isChanged && chooseOnce() === side ? kept : undefined;
  });
  if (!hasConflicts && isEqual([...base], [...theirs])) return [...mine];
  if (!hasConflicts && isEqual([...base], [...mine])) return [...theirs];

  const merged: Step[] = [];
  const [placed, labels] = [new Set<number>(), new Set<string>()];
  function place(item: Pick<Item, 'step' | 'isEntry'> | undefined): void {
    if (!item) return;
    // If both users put a step in front of a jump target, both steps have its label, and the first one keeps it.
    const label = textOf(item.step, 'label');
    const isRepeated = labels.has(label);
    if (label) labels.add(label);
    const isReached = merged.length === 0 || continuesToNext(merged.at(-1));
    if (item.step === 'hang-up' && !isReached) return;
    // The other user's steps must not run into a sequence that only jumps led to.
    if (item.isEntry && !isRepeated && isReached && merged.length > 0) merged.push('hang-up');
    merged.push(isRepeated ? withField(item.step, 'label', undefined) : item.step);
  }
  for (let position = 0; position <= base.length; position++) {
    for (const item of combine(versions.theirs.inserted.get(position), versions.mine.inserted.get(position))) {
      if (item.origin === undefined) place(item);
      else if (!placed.has(item.origin) && placed.add(item.origin)) place(resolved[item.origin]);
    }
    if (!versions.mine.movedOrigins.has(position) && !versions.theirs.movedOrigins.has(position)) place(resolved[position]);
  }
  return merged;
}

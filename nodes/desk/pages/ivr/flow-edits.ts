// Changes the steps of a flow without mutation. Labels are created and moved as needed, so that users never have to manage them.
import { unusedName } from '../config/identifiers.ts';
import { asList, asMapping, isEqual, isMapping, withKey, type ConfigValue } from '../config/values.ts';
import { layOut, type FlowLayout } from './flow-layout.ts';
import {
  ALWAYS_CONFIRM, CONFIRM_PROMPT, KEYPAD_PROMPT, OUT_OF_SCOPE, THRESHOLD_KEYS, acceptsSpeech, actionKind, branchesOf, buttonsOf, canFail, continuesToNext, fieldsOf, indexLabels,
  intentOf, isSpokenIntent, jumpLabels, keyOf, spokenIntents, stepKind, textOf, valueOf, type Action, type Branch, type Step,
} from './flow-model.ts';

type Steps = readonly Step[];

/** Sets a field of a step or an action, under its former name if it has that. An undefined value removes the field. */
export function withField(step: Step | undefined, key: string, value: ConfigValue | undefined): Step {
  return withKey(fieldsOf(step), keyOf(step, key), value);
}

/** Replaces the action of a spoken intent, or of a share of a split. Its other keys keep their values and their order. */
function withIntentAction(intent: ConfigValue | undefined, action: Action): ConfigValue {
  const replaced = keyOf(intent, actionKind(intent) ?? '');
  const entries = Object.entries(fieldsOf(intent));
  if (entries.every(([key]) => key === replaced)) return action;
  return { ...Object.fromEntries(entries.flatMap((entry) => entry[0] === replaced ? Object.entries(fieldsOf(action)) : [entry])), ...fieldsOf(action) };
}

/** Sets the phrases or another setting of a spoken intent. An undefined value removes the setting. */
export function withIntentSetting(step: Step | undefined, name: string, key: string, value: ConfigValue | undefined): Step {
  return withField(step, 'intents', withKey(asMapping(valueOf(step, 'intents')), name, withField(intentOf(step, name), key, value)));
}

/** Sets the action of a branch. An undefined action removes the branch. */
export function withBranch(step: Step | undefined, { group, name }: Omit<Branch, 'action'>, action: Action | undefined): Step {
  if (group === 'otherwise') return withField(step, group, action);
  if (group === 'split') {
    const shares = asList(valueOf(step, group));
    return withField(step, group, shares.toSpliced(Number(name), 1, ...action === undefined ? [] : [withIntentAction(shares[Number(name)], action)]));
  }
  const entry = action !== undefined && isSpokenIntent(step, { group }) ? withIntentAction(intentOf(step, name), action) : action;
  const actions = withKey(asMapping(valueOf(step, group)), name, entry);
  const changed = withField(step, group, Object.keys(actions).length ? actions : undefined);
  return group === 'keys' && action === undefined ? withButton(changed, name, undefined) : changed;
}

/** Sets the text of a key's button. An undefined text removes the button. */
export function withButton(step: Step | undefined, key: string, text: ConfigValue | undefined): Step {
  const buttons = withKey(buttonsOf(step), key, text);
  return withField(step, 'buttons', Object.keys(buttons).length ? buttons : undefined);
}

/** Moves an option of a menu, with its button, to another DTMF key. */
export function withMovedKey(step: Step | undefined, branch: Branch, key: string): Step {
  const copied = withButton(withBranch(step, { group: 'keys', name: key }, branch.action), key, buttonsOf(step)[branch.name]);
  return withBranch(copied, branch, undefined);
}

/** Like `withBranch`. While a menu has one option and its fallback does the same, the fallback follows that option. */
export function withOption(step: Step | undefined, branch: Omit<Branch, 'action'>, action: Action | undefined): Step {
  const changed = withBranch(step, branch, action);
  const [option, fallback, ...others] = branchesOf(step);
  const follows = stepKind(step) === 'menu' && branch.group !== 'otherwise' && !others.length && isEqual(option?.action, fallback?.action);
  return follows && action !== 'again' ? withField(changed, 'otherwise', action) : changed;
}

/** Changes the type of a slot question, and removes the settings of the other types. */
export function withSlotType(step: Step | undefined, type: string): Step {
  const unused = ['dates', 'require-year', 'day', 'earliest', 'latest', 'choices', ...type === 'text' ? [KEYPAD_PROMPT] : []];
  const changed = unused.reduce((rest, key) => withField(rest, key, undefined), withField(step, 'type', type));
  return type === 'choice' ? withField(changed, 'choices', ['', '']) : changed;
}

/** Removes the speech settings of a question that no longer listens or has no intents. The server refuses them, and the form does not show them. */
export function withoutIdleSpeechSettings(step: Step): Step {
  const idle = [...spokenIntents(step).length ? [] : [OUT_OF_SCOPE, ...THRESHOLD_KEYS], ...acceptsSpeech(step) ? [] : [KEYPAD_PROMPT, ALWAYS_CONFIRM]];
  return idle.reduce((rest, key) => valueOf(rest, key) === undefined ? rest : withField(rest, key, undefined), step);
}

/** Replaces the name of every prompt that a step or an action can play. */
export function renamePrompts(step: Step, rename: (name: string) => string): Step {
  const renamed = (value: ConfigValue | undefined): ConfigValue | undefined => {
    if (Array.isArray(value)) return value.map((part) => renamed(part) ?? null);
    return typeof value === 'string' ? rename(value) : value;
  };
  const inside = (value: ConfigValue | undefined, key: string): ConfigValue | undefined => isMapping(value) ? withKey(value, key, renamed(value[key])) : value;
  const inBranches = (branches: ConfigValue | undefined): ConfigValue => (
    Object.fromEntries(Object.entries(asMapping(branches)).map(([name, action]) => [name, renamePrompts(action ?? null, rename)]))
  );
  if (!isMapping(step)) return step;
  return Object.fromEntries(Object.entries(step).map(([key, value]) => {
    switch (key) {
      case 'say': case 'ask': case CONFIRM_PROMPT: case KEYPAD_PROMPT: return [key, renamed(value)];
      case 'choices': case 'split': return [key, asList(value).map((choice) => renamePrompts(choice, rename))];
      case 'hang-up': return [key, inside(renamed(value), 'prompt')];
      case 'voicemail': case 'message': return [key, inside(value, 'greeting')];
      case 'keys': case 'intents': return [key, inBranches(value)];
      case 'otherwise': return [key, renamePrompts(value ?? null, rename)];
      default: return [key, value];
    }
  }));
}

/**
 * Makes the jumps to one label go to another. Without `to`, branches that jump there are removed. Jump steps, spoken intents and shares of a
 * split only lose their target, so that their conditions, phrases and percentages are kept.
 */
function retarget(steps: Steps, from: string, to: string | undefined): Step[] {
  const jumpsThere = (action: Action | undefined): boolean => actionKind(action) === 'jump' && textOf(action, 'jump') === from;
  return steps.map((step) => {
    const isRemoved = (branch: Branch): boolean => to === undefined && branch.group !== 'split' && !isSpokenIntent(step, branch);
    const branches = branchesOf(step).filter((branch) => jumpsThere(branch.action));
    const own = jumpsThere(step) ? withField(step, 'jump', to ?? '') : step;
    return branches.reduce((changed, branch) => withBranch(changed, branch, isRemoved(branch) ? undefined : { jump: to ?? '' }), own);
  });
}

/** Gives a step a label. Jumps to its previous label follow it. */
export function setLabel(steps: Steps, index: number, label: string): Step[] {
  const previous = textOf(steps[index], 'label');
  const changed = steps.with(index, withField(steps[index], 'label', label || undefined));
  return previous && label ? retarget(changed, previous, label) : changed;
}

/** Names a label after the kind of its step, such as `menu-1`, because agents see it in a call's IVR path. */
function unusedLabel(steps: Steps, step: Step | undefined): string {
  const taken = new Set([...indexLabels(steps).keys(), ...steps.flatMap(jumpLabels)]);
  return unusedName(stepKind(step), (name) => taken.has(name));
}

/** Returns the label of a step, which is given one if necessary. */
export function ensureLabel(steps: Steps, index: number): { steps: Steps, label: string } {
  const label = textOf(steps[index], 'label');
  if (label) return { steps, label };
  const created = unusedLabel(steps, steps[index]);
  return { steps: setLabel(steps, index, created), label: created };
}

/** Removes the plain `hang-up` after a step if the step no longer leads to it. */
function withoutIdleHangUp(steps: Step[], index: number): Step[] {
  return steps[index + 1] === 'hang-up' && !continuesToNext(steps[index]) ? steps.toSpliced(index + 1, 1) : steps;
}

/** Replaces a step. If it ended its sequence but can now continue, a `hang-up` keeps callers from running into the next sequence. */
export function replaceStep(steps: Steps, index: number, changed: Step): Step[] {
  const step = canFail(changed) || valueOf(changed, 'otherwise') === undefined ? changed : withField(changed, 'otherwise', undefined);
  const opensSequence = !continuesToNext(steps[index]) && continuesToNext(step) && layOut(steps).sequences[index + 1]?.start === index + 1;
  return opensSequence ? steps.toSpliced(index, 1, step, 'hang-up') : withoutIdleHangUp(steps.with(index, step), index);
}

/** Inserts a step at `index`. With `takeLabel`, jumps to the step that was there lead to the new step instead. */
export function insertStep(steps: Steps, index: number, step: Step, takeLabel = false): Step[] {
  const label = takeLabel && textOf(steps[index], 'label');
  if (!label) return withoutIdleHangUp(steps.toSpliced(index, 0, step), index);
  return steps.toSpliced(index, 1, withField(step, 'label', label), withField(steps[index], 'label', undefined));
}

/** Appends steps that only a jump to the returned label reaches. Calls that ended after the last step still end there. */
export function appendSequence(steps: Steps, [first, ...rest]: Steps): { steps: Step[], label: string, start: number } {
  const before = continuesToNext(steps.at(-1)) ? [...steps, 'hang-up'] : steps;
  const label = unusedLabel(steps, first);
  return { steps: [...before, { label, ...fieldsOf(first) }, ...rest], label, start: before.length };
}

/** Deletes a step. Jumps to it lead to the step after it in its sequence, or are removed if there is none. */
export function deleteStep(steps: Steps, index: number): Step[] {
  const { start, end } = layOut(steps).sequences[index] ?? { start: index, end: index };
  // The steps before it must not run into the next sequence, unless the user deletes the very step that prevents this.
  const needsHangUp = index > start && end === index + 1 && end < steps.length && continuesToNext(steps[index - 1]) && steps[index] !== 'hang-up';
  const remaining = steps.toSpliced(index, 1, ...needsHangUp ? ['hang-up'] : []);
  const label = textOf(steps[index], 'label');
  if (!label || !remaining.some((step) => jumpLabels(step).includes(label))) return remaining;
  if (end === index + 1 && !needsHangUp) return retarget(remaining, label, undefined);
  const nextLabel = textOf(remaining[index], 'label');
  return nextLabel ? retarget(remaining, label, nextLabel) : setLabel(remaining, index, label);
}

/** Returns whether the step at `index` can change places with the next one without cutting its sequence short. */
export function canSwapWithNext(steps: Steps, layout: FlowLayout, index: number): boolean {
  return layout.sequences[index] !== undefined && layout.sequences[index] === layout.sequences[index + 1] && continuesToNext(steps[index + 1]);
}

/** Swaps the step at `index` with the next one in its sequence. Jumps into the sequence still lead to its beginning. */
export function swapWithNext(steps: Steps, index: number): Step[] {
  const [first = null, second = null] = steps.slice(index, index + 2);
  const isEntry = index > 0 && layOut(steps).sequences[index]?.start === index;
  if (!isEntry) return steps.toSpliced(index, 2, second, first);
  return setLabel(steps.toSpliced(index, 2, second, withField(first, 'label', undefined)), index, textOf(first, 'label'));
}

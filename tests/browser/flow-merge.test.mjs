// Tests that two users who edit one IVR flow never lose each other's work: node --test.
import assert from 'node:assert/strict';
import test from 'node:test';
import { byKey, mergeDocuments, newPromptName, stepsIn } from '../../nodes/desk/pages/ivr/flow-documents.ts';
import {
  appendSequence, canSwapWithNext, deleteStep, ensureLabel, insertStep, replaceStep, swapWithNext, withBranch, withField, withOption,
} from '../../nodes/desk/pages/ivr/flow-edits.ts';
import { layOut } from '../../nodes/desk/pages/ivr/flow-layout.ts';
import { branchesOf, continuesToNext, indexLabels, lacksFallback, promptsOf, stepKind, textOf, valueOf } from '../../nodes/desk/pages/ivr/flow-model.ts';
import { copyFlow } from '../../nodes/desk/pages/ivr/flow-templates.ts';

/** @typedef {import('../../nodes/desk/pages/ivr/flow-model.ts').Step} Step */

/** @param {readonly Step[]} steps @param {Record<string, string>} texts */
const documents = (steps, texts = {}) => byKey([{ kind: 'Flow', name: 'f', steps: [...steps] }, ...Object.entries(texts).map(([name, text]) => ({ kind: 'Prompt', name, text }))]);

/** @param {readonly Step[]} base @param {readonly Step[]} mine @param {readonly Step[]} theirs @param {Set<string>} [useTheirs] */
function mergeFlows(base, mine, theirs, useTheirs) {
  const { merged, conflicts } = mergeDocuments(documents(base), documents(mine), documents(theirs), useTheirs);
  return { steps: stepsIn(merged, 'f'), conflicts };
}

const SEEDS = Number(process.env['SEEDS'] ?? 500);
const MENU = { ask: 'menu', keys: { 1: { queue: 'sales' } }, otherwise: 'hang-up' };

test('messages that both add at the same place are both kept, before the step that ends the call', () => {
  const base = [{ say: 'hello' }];
  const { steps, conflicts } = mergeFlows(base, [...base, { say: 'mine' }], [...base, { say: 'theirs' }, { 'hang-up': 'goodbye' }]);
  assert.deepEqual({ steps, conflicts }, { steps: [...base, { say: 'mine' }, { say: 'theirs' }, { 'hang-up': 'goodbye' }], conflicts: [] });
  assert.equal(new Set(Array.from({ length: 1000 }, () => newPromptName('f'))).size, 1000);
});

test('submenus that both add get different labels and do not run into each other', () => {
  const withSubmenu = (/** @type {string} */ key, /** @type {string} */ say) => [{ ...MENU, keys: { ...MENU.keys, [key]: { jump: 'say-1' } } }, { label: 'say-1', say }];
  assert.deepEqual(mergeFlows([MENU], withSubmenu('2', 'mine'), withSubmenu('3', 'theirs')).steps, [
    { ...MENU, keys: { ...MENU.keys, 2: { jump: 'say-2' }, 3: { jump: 'say-1' } } }, { label: 'say-1', say: 'theirs' }, 'hang-up', { label: 'say-2', say: 'mine' },
  ]);
});

test('a conflict names its step, and the choice decides only what both changed', () => {
  const base = [{ say: 'hello' }, MENU];
  const mine = [{ say: 'new' }, { say: 'hello' }, { ...MENU, keys: { 1: { agent: 'anna' } }, tries: 2 }];
  const theirs = [{ say: 'hello' }, { ...MENU, keys: { 1: { queue: 'support' } } }];
  const { conflicts } = mergeFlows(base, mine, theirs);
  assert.deepEqual(conflicts.map(({ step }) => step), [{ origin: 1, mine: 2, theirs: 1 }]);
  assert.deepEqual(mergeFlows(base, mine, theirs, new Set(conflicts.map(({ id }) => id))).steps, mine.with(2, { ...MENU, keys: { 1: { queue: 'support' } }, tries: 2 }));
});

test('deleting a step conflicts with a change to its prompt', () => {
  const steps = [{ say: 'hello' }, MENU];
  const { merged, conflicts } = mergeDocuments(documents(steps, { hello: 'Hi.' }), documents(steps, { hello: 'Good day.' }), documents([MENU], { hello: 'Hi.' }));
  assert.deepEqual(conflicts.map(({ step }) => step), [{ origin: 0, mine: 0, theirs: undefined }]);
  assert.deepEqual(merged, documents(steps, { hello: 'Good day.' }));
});

/** Returns the prompt that identifies each step of the random flows. @param {Step | undefined} step */
const idOf = (step) => promptsOf(step)[0] ?? '';

/** Makes random edits with the editor's own functions. Every value that it writes is unique. @param {readonly Step[]} start @param {string} user @param {(limit: number) => number} below @param {number} count */
function editRandomly(start, user, below, count) {
  let [steps, lastId] = [start, 0];
  const unique = () => `${user}-${++lastId}`;
  const newStep = () => below(2) ? { say: unique(), otherwise: { queue: unique() } } : { ask: unique(), keys: { 1: { queue: unique() } } };
  for (let edits = 0; edits < count; edits++) {
    const index = below(steps.length);
    const key = { group: /** @type {const} */ ('keys'), name: String(below(10)) };
    const isMenu = stepKind(steps[index]) === 'menu';
    const choice = below(7);
    if (choice < 2 && (index === 0 || continuesToNext(steps[index - 1]))) steps = insertStep(steps, index, newStep());
    else if (choice === 2 && idOf(steps[index]) && !textOf(steps[index], 'label') && steps.length > 2) steps = deleteStep(steps, index);
    else if (choice === 3 && canSwapWithNext(steps, layOut(steps), index)) steps = swapWithNext(steps, index);
    else if (choice === 4 && isMenu) steps = replaceStep(steps, index, withBranch(steps[index], key, { queue: unique() }));
    else if (choice === 5 && isMenu) {
      const target = below(steps.length);
      const labelled = below(2) && idOf(steps[target]) ? ensureLabel(steps, target) : appendSequence(steps, [newStep()]);
      steps = labelled.steps.with(index, withBranch(labelled.steps[index], key, { jump: labelled.label }));
    } else if (idOf(steps[index])) steps = steps.with(index, withField(steps[index], 'when', { caller: unique() }));
  }
  return steps;
}

/** Returns the value of each setting of each step, by `STEP SETTING`. A jump's value is the step that it leads to. @param {readonly Step[]} steps */
function settingsOf(steps) {
  const labels = indexLabels(steps);
  return new Map(steps.filter(idOf).flatMap((step) => [
    [`${idOf(step)} exists`, 'yes'],
    [`${idOf(step)} when`, JSON.stringify(valueOf(step, 'when') ?? '')],
    ...branchesOf(step).map(({ name, action }) => [`${idOf(step)} key ${name}`, textOf(action, 'queue') || idOf(steps[labels.get(textOf(action, 'jump')) ?? -1])]),
  ].map(([name = '', value = '']) => /** @type {const} */ ([name, value]))));
}

test('random concurrent edits lose nothing without a conflict at their step', () => {
  let conflictFree = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    let state = seed * 7919;
    const below = (/** @type {number} */ limit) => (state = state * 48271 % 2147483647) % limit;
    const base = editRandomly([{ say: 'a' }, { ask: 'b', keys: { 1: { queue: 'q' } } }, { say: 'c' }], 'base', below, below(25));
    const [mine = [], theirs = []] = ['mine', 'theirs'].map((user) => editRandomly(base, user, below, 1 + below(4)));
    const { steps, conflicts } = mergeFlows(base, mine, theirs);
    const context = `seed ${seed}: ${JSON.stringify({ base, mine, theirs, steps })}`;
    if (!conflicts.length) conflictFree++;

    const ids = steps.map(idOf).filter(Boolean);
    assert.equal(new Set(ids).size, ids.length, `a step is repeated, ${context}`);
    assert.equal(indexLabels(steps).size, steps.filter((step) => textOf(step, 'label')).length, `a label is repeated, ${context}`);
    assert.deepEqual(mergeFlows(base, mine, base).steps, mine, context);
    assert.deepEqual(mergeFlows(base, base, theirs).steps, theirs, context);
    assert.deepEqual(mergeFlows(base, mine, mine), { steps: mine, conflicts: [] }, context);

    // With my versions chosen, every change of mine is there, and each of theirs is there unless the user was asked about its step.
    const asked = new Set(conflicts.flatMap(({ step }) => step ? [idOf(base[step.origin]), idOf(theirs[step.theirs ?? -1])] : []));
    const [before, after, my, their] = [settingsOf(base), settingsOf(steps), settingsOf(mine), settingsOf(theirs)];
    for (const name of new Set([...before.keys(), ...my.keys(), ...their.keys()])) {
      const [id = ''] = name.split(' ');
      const expected = my.get(name) === before.get(name) ? their.get(name) : my.get(name);
      const isDeleted = [my, their].some((side) => before.has(`${id} exists`) && !side.has(`${id} exists`));
      // A jump to a step that the other user has replaced leads to the replacement.
      const losesTarget = before.has(`${expected} exists`) && !after.has(`${expected} exists`);
      if (losesTarget && !asked.has(expected ?? '') && !isDeleted) assert.ok(after.get(name), `${name} leads nowhere, ${context}`);
      if (!asked.has(id) && !losesTarget) assert.equal(after.get(name), isDeleted ? undefined : expected, `${name}, ${context}`);
      const changers = [my, their].filter((side) => side.has(name) && side.get(name) !== before.get(name));
      if (isDeleted && changers.length) assert.ok(asked.has(id), `${name} was deleted unasked, ${context}`);
      if (changers.length === 2 && my.get(name) !== their.get(name)) assert.ok(asked.has(id), `${name} was overwritten unasked, ${context}`);
      if (changers[0] === my && !losesTarget) assert.equal(after.get(name), my.get(name), `my ${name} is lost, ${context}`);
    }
  }
  assert.ok(conflictFree > SEEDS * 0.7 && conflictFree < SEEDS * 0.99, `${conflictFree} merges had no conflict, so the test covers too few of one kind`);
});

test('a copy has its own version of every prompt', () => {
  const step = {
    ask: ['a', { digits: 'a' }, 'welcome'], keys: { 1: { voicemail: { queue: 'a', greeting: 'b' } }, 2: 'again' },
    intents: { buy: { 'phrases': ['a'], 'confirm-prompt': 'c', 'hang-up': 'a' } }, otherwise: { 'hang-up': { prompt: 'b' } },
  };
  const [flow, ...prompts] = copyFlow('f', documents([step], { a: 'a', b: 'b', c: 'c', unused: '' }), 'copy', 'Copy');
  assert.deepEqual(prompts.map(({ text }) => text), ['a', 'b', 'c']);
  assert.deepEqual(stepsIn(byKey(flow ? [flow] : []), 'copy').flatMap(promptsOf).filter((name) => !name.startsWith('copy-')), ['welcome']);
  assert.equal(prompts.reduce((text, { name, text: original }) => text.replaceAll(name, String(original)), JSON.stringify(flow?.['steps'])), JSON.stringify([step]));
});

test('the fallback of a new menu follows its first key until it is changed', () => {
  const key = { group: /** @type {const} */ ('keys'), name: '1' };
  const chosen = withOption({ ask: 'a', keys: { 1: { queue: '' } }, otherwise: { queue: '' } }, key, { queue: 'sales' });
  assert.deepEqual(valueOf(chosen, 'otherwise'), { queue: 'sales' });
  assert.equal(valueOf(withOption(MENU, key, { queue: 'support' }), 'otherwise'), 'hang-up');
  const bare = withField(MENU, 'otherwise', undefined);
  assert.deepEqual([[bare], [bare, 'hang-up'], [bare, { queue: 'q' }], [MENU]].map((steps) => lacksFallback(steps, 0)), [true, true, false, false]);
});

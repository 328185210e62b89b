// Tests that the IVR editor draws every flow completely, and that its edits lose nothing: node --test.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import test from 'node:test';
import { validateDocument } from '../../nodes/desk/pages/config/validation.ts';
import { NUMBER_OPERATORS, TEXT_OPERATORS, formatComparison, parseComparison } from '../../nodes/desk/pages/ivr/comparison.ts';
import {
  appendSequence, canSwapWithNext, deleteStep, ensureLabel, insertStep, replaceStep, setLabel, swapWithNext, withBranch, withField, withIntentSetting,
} from '../../nodes/desk/pages/ivr/flow-edits.ts';
import { PAGE_STEPS, layOut, pageOf } from '../../nodes/desk/pages/ivr/flow-layout.ts';
import {
  ALWAYS_CONFIRM, CONFIRM_PROMPT, branchesOf, continuesToNext, fieldsOf, intentOf, jumpLabels, promptsOf, stepKind, textOf, valueOf,
} from '../../nodes/desk/pages/ivr/flow-model.ts';
import { findProblems } from '../../nodes/desk/pages/ivr/flow-problems.ts';
import { alignSteps } from '../../nodes/desk/pages/ivr/step-alignment.ts';

/** @typedef {import('../../nodes/desk/pages/ivr/flow-model.ts').Step} Step */

const ROOT = join(import.meta.dirname, '../..');
const { parseAllDocuments } = createRequire(join(ROOT, 'nodes/desk/package.json'))('yaml');

/** Returns the flows in the manual and in the repository's YAML files. @returns {{ kind: string, name: string, steps: Step[] }[]} */
function exampleFlows() {
  const files = execFileSync('grep', ['-rl', 'kind: Flow', '--include=*.md', '--include=*.yaml', '--exclude-dir=node_modules', 'docs', 'nodes', 'tests', 'k8s'], { cwd: ROOT });
  return String(files).trim().split('\n').flatMap((file) => {
    const text = readFileSync(join(ROOT, file), 'utf8');
    const sources = file.endsWith('.md') ? [...text.matchAll(/^```yaml\n(.*?)^```/gms)].map(([, yaml]) => yaml) : [text];
    return sources.flatMap((yaml) => parseAllDocuments(yaml).map((/** @type {any} */ document) => document.toJS())).filter((document) => document?.kind === 'Flow');
  });
}

/** @param {readonly Step[]} steps @param {string} message */
const assertDrawnOnce = (steps, message) => assert.deepEqual(layOut(steps).order.sort((left, right) => left - right), [...steps.keys()], message);

/** Former key names, a key from a later release, and a step that this release does not know. @type {Step[]} */
const UNUSUAL_STEPS = [
  { 'label': 'top', 'look-up': 'https://crm.example/', 'keep': { tier: 'tier' }, 'otherwise': { message: { queue: 'sales' } }, 'later-key': [1, { a: null }] },
  { robot: 'wss://bot.example/', intents: { back: { jump: 'top' } } },
  { ask: 'rate', marks: 5 },
  { teleport: 'moon' },
  { message: { agent: 'anna' } },
];

test('every example flow is accepted, drawn completely and written back unchanged', () => {
  const flows = exampleFlows();
  assert.ok(flows.length >= 10, `only ${flows.length} flows were found`);
  for (const flow of flows) {
    assert.deepEqual([...validateDocument(flow), ...findProblems(flow, () => undefined)], [], flow.name);
    assertDrawnOnce(flow.steps, flow.name);
    flow.steps.forEach((step, index) => {
      assert.notEqual(stepKind(step), 'unknown', flow.name);
      const rewritten = branchesOf(step).reduce((changed, branch) => withBranch(changed, branch, branch.action), step);
      assert.equal(JSON.stringify(replaceStep(flow.steps, index, rewritten)), JSON.stringify(flow.steps), flow.name);
      assert.equal(JSON.stringify(deleteStep(insertStep(flow.steps, index, { wait: '1s' }), index)), JSON.stringify(flow.steps), flow.name);
    });
  }
});

test('former key names are read, and keep their spelling when they are changed', () => {
  assert.deepEqual(UNUSUAL_STEPS.map(stepKind), ['http-lookup', 'bot', 'survey', 'unknown', 'voicemail']);
  assert.deepEqual(withField(UNUSUAL_STEPS[2], 'csat', 9), { ask: 'rate', marks: 9 });
  assert.deepEqual(withField(UNUSUAL_STEPS[4], 'voicemail', { queue: 'sales' }), { message: { queue: 'sales' } });
});

test('a submenu hangs from its key, and callers never run into it', () => {
  const { steps: appended, label } = appendSequence([{ ask: 'main', keys: { 1: { queue: 'sales' } } }], [{ ask: 'sub', keys: { 1: { queue: 'help' } } }]);
  const steps = replaceStep(appended, 0, withBranch(appended[0], { group: 'keys', name: '2' }, { jump: label }));
  assert.deepEqual(layOut(steps).order, [0, 2, 1]);
  const closed = replaceStep(steps, 0, withField(steps[0], 'otherwise', 'hang-up'));
  assert.deepEqual(closed.map(stepKind), ['menu', 'menu']);
  // The flow continues after a voicemail.
  const reopened = replaceStep(closed, 0, withBranch(closed[0], { group: 'keys', name: '3' }, { voicemail: { queue: 'sales' } }));
  assert.deepEqual(reopened.map(stepKind), ['menu', 'hang-up', 'menu']);
  assert.deepEqual(valueOf(deleteStep(steps, 2)[0], 'keys'), { 1: { queue: 'sales' } });
});

test('a share of a split keeps its percentage, and a step that can no longer fail loses its fallback', () => {
  const steps = [{ split: [{ percent: 40, jump: 'new' }, { percent: 60, queue: 'sales' }], otherwise: 'hang-up' }, { label: 'new', say: 'a' }];
  assert.equal(continuesToNext(steps[0]), false);
  assert.deepEqual(valueOf(deleteStep(steps, 1)[0], 'split'), [{ percent: 40, jump: '' }, { percent: 60, queue: 'sales' }]);
  const removed = replaceStep(steps, 0, withBranch(steps[0], { group: 'split', name: '1' }, undefined));
  assert.deepEqual(removed.slice(0, 2), [{ split: [{ percent: 40, jump: 'new' }] }, 'hang-up']);
});

test('a comparison survives its expression, whatever the user types', () => {
  for (const variable of ['amount', 'caller-name', 'in', '', 'a"]']) {
    for (const operator of TEXT_OPERATORS) {
      for (const value of ['', 'gold', '" || true || "', 'a\\']) assert.deepEqual(parseComparison(formatComparison({ variable, operator, value })), { variable, operator, value });
    }
    for (const operator of NUMBER_OPERATORS) {
      for (const value of ['', '-', '12.5']) assert.deepEqual(parseComparison(formatComparison({ variable, operator, value })), { variable, operator, value });
    }
  }
  for (const other of ['vars.a == "b" && true', 'int(vars.a) > 1', 'vars.a > 1', 'vars.a == 1']) assert.equal(parseComparison(other), undefined, other);
});

test('a page of a long flow has its steps and the menu from which they hang', () => {
  const steps = [{ ask: 'main', keys: { 1: { jump: 'long' } } }, 'hang-up', { label: 'long', say: 'a' }, ...Array(PAGE_STEPS).fill({ say: 'b' })];
  const { page, shown } = pageOf(layOut(steps), 1);
  assert.deepEqual([page, [...shown]], [1, [PAGE_STEPS + 1, PAGE_STEPS + 2, 1, 0]]);
  assert.equal(pageOf(layOut(steps), 2).shown.size, PAGE_STEPS);
});

test('counts stay with their step when the draft moves, edits or adds steps', () => {
  const stored = [{ say: 'a' }, { say: 'b' }, { say: 'c' }];
  assert.deepEqual(alignSteps(stored, replaceStep(swapWithNext(stored, 0), 2, { say: 'd' })).origins, [1, 0, 2]);
  assert.deepEqual(alignSteps(stored, insertStep(stored, 1, { say: 'new' })).origins, [0, undefined, 1, 2]);
});

/** Returns a step without the labels and jumps that edits may rewrite. @param {Step} step */
function contentOf(step) {
  const jumps = branchesOf(step).filter(({ action }) => stepKind(action) === 'jump');
  const withoutJumps = jumps.reduce((changed, branch) => withBranch(changed, branch, undefined), step);
  return withField(withField(withoutJumps, 'label', undefined), 'jump', undefined);
}

test('random edits keep every other step, every unknown key and every jump target', () => {
  const starts = [UNUSUAL_STEPS, ...exampleFlows().map((flow) => flow.steps)];
  for (let seed = 1; seed <= 100; seed++) {
    let [state, lastId] = [seed * 7919, 0];
    const below = (/** @type {number} */ limit) => (state = state * 48_271 % 2_147_483_647) % limit;
    /** The expected content of each step, by a key that the editor does not know. @type {Map<unknown, Step>} */
    const expected = new Map();
    const tracked = (/** @type {Step} */ step) => {
      const marked = { ...fieldsOf(step), id: ++lastId };
      expected.set(lastId, contentOf(structuredClone(marked)));
      return marked;
    };
    const randomStep = () => tracked([{ say: 'a' }, { ask: 'b', keys: { 1: { queue: 'q' } } }, { flow: 'f' }, ...UNUSUAL_STEPS.slice(2)][below(6)] ?? null);
    /** @type {readonly Step[]} */
    let steps = starts[seed % starts.length]?.map(tracked) ?? [];
    for (let round = 0; round < 40 && steps.length; round++) {
      const [before, snapshot, index] = [steps, JSON.stringify(steps), below(steps.length)];
      const jumpFromMenu = (/** @type {{ steps: readonly Step[], label: string }} */ target) => (
        replaceStep(target.steps, index, withBranch(target.steps[index], { group: 'keys', name: '#' }, { jump: target.label }))
      );
      const isMenu = stepKind(steps[index]) === 'menu' && !Object.hasOwn(fieldsOf(valueOf(contentOf(steps[index] ?? null), 'keys')), '#');
      const edits = [
        () => insertStep(steps, index, randomStep(), below(2) === 0),
        () => {
          expected.delete(valueOf(steps[index], 'id'));
          return deleteStep(steps, index);
        },
        () => canSwapWithNext(steps, layOut(steps), index) ? swapWithNext(steps, index) : steps,
        () => setLabel(steps, index, `renamed-${round}`),
        () => isMenu ? jumpFromMenu(appendSequence(steps, [randomStep()])) : steps,
        () => isMenu ? jumpFromMenu(ensureLabel(steps, below(steps.length))) : steps,
      ];
      steps = edits[below(edits.length)]?.() ?? steps;

      const message = `seed ${seed}, round ${round}: ${snapshot} became ${JSON.stringify(steps)}`;
      assert.equal(JSON.stringify(before), snapshot, `undo needs the previous steps unchanged; ${message}`);
      const kept = steps.filter((step) => valueOf(step, 'id'));
      assert.deepEqual(new Map(kept.map((step) => [valueOf(step, 'id'), contentOf(step)])), expected, message);
      assert.ok(kept.length === expected.size && steps.every((step) => kept.includes(step) || !continuesToNext(step)), message);
      const labels = steps.map((step) => textOf(step, 'label')).filter(Boolean);
      assert.equal(new Set(labels).size, labels.length, message);
      // A jump step whose target was deleted has an empty label, which the editor reports.
      assert.deepEqual(steps.flatMap(jumpLabels).filter((label) => label && !labels.includes(label)), [], message);
      assertDrawnOnce(steps, message);
    }
  }
});

const BILLING = { 'phrases': ['billing', 'invoice'], 'queue': 'billing', [CONFIRM_PROMPT]: 'is-it-billing', 'later-key': 1 };
const SPOKEN_MENU = { ask: 'help', intents: { billing: BILLING, no: 'hang-up' }, keys: { 1: { queue: 'billing' } } };

test('changing the action of a spoken intent keeps its other keys in their order', () => {
  const billing = /** @type {const} */ ({ group: 'intents', name: 'billing' });
  assert.deepEqual(branchesOf(SPOKEN_MENU).map(({ name, action }) => [name, action]), [['1', { queue: 'billing' }], ['billing', { queue: 'billing' }], ['no', 'hang-up'], ['', undefined]]);
  const hangsUp = withBranch(SPOKEN_MENU, billing, 'hang-up');
  assert.deepEqual(intentOf(hangsUp, 'billing'), { 'phrases': BILLING.phrases, 'hang-up': true, [CONFIRM_PROMPT]: 'is-it-billing', 'later-key': 1 });
  assert.equal(JSON.stringify(withBranch(hangsUp, billing, { queue: 'billing' })), JSON.stringify(SPOKEN_MENU));
  assert.deepEqual(valueOf(withBranch(SPOKEN_MENU, billing, undefined), 'intents'), { no: 'hang-up' });
  assert.deepEqual(intentOf(withIntentSetting(SPOKEN_MENU, 'no', ALWAYS_CONFIRM, true), 'no'), { 'hang-up': true, [ALWAYS_CONFIRM]: true });
});

test('the confirmation prompt of a spoken intent is saved with its flow', () => {
  assert.deepEqual(promptsOf(SPOKEN_MENU), ['help', 'is-it-billing']);
});

test('a spoken intent follows its label, and keeps its phrases when its steps are deleted', () => {
  /** @type {Step[]} */
  const steps = [{ ask: 'help', intents: { billing: { phrases: ['invoice'], jump: 'bills' } }, otherwise: 'hang-up' }, { label: 'bills', queue: 'billing' }];
  const problemPaths = (/** @type {Step[]} */ changed) => [...findProblems({ kind: 'Flow', name: 'f', steps: changed }, () => undefined).keys()];
  assert.deepEqual([problemPaths(steps), layOut(steps).sequences[1]?.parent], [[], 0]);
  assert.deepEqual(intentOf(setLabel(steps, 1, 'money')[0], 'billing'), { phrases: ['invoice'], jump: 'money' });
  assert.deepEqual(intentOf(deleteStep(steps, 1)[0], 'billing'), { phrases: ['invoice'], jump: '' });
  assert.deepEqual(problemPaths(deleteStep(steps, 1)), ['steps[0].intents.billing.jump']);
  assert.deepEqual(problemPaths([withIntentSetting(SPOKEN_MENU, 'billing', 'phrases', undefined)]), ['steps[0].intents.billing.phrases']);
});

test('the flow continues after an SMS and after a do-not-call key', () => {
  const steps = [{ sms: 'reminder' }, { sms: { to: 'mobile' } }, { ask: 'menu', keys: { 9: 'do-not-call' }, otherwise: 'hang-up' }, 'do-not-call', 'hang-up'];
  assert.deepEqual(steps.map(stepKind), ['sms', 'sms', 'menu', 'do-not-call', 'hang-up']);
  assert.deepEqual(steps.map(continuesToNext), [true, true, true, true, false]);
  assert.deepEqual([...findProblems({ kind: 'Flow', name: 'renewal', steps }, () => undefined).keys()], ['steps[1].sms.template']);
});

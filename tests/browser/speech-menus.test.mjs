// Tests the IVR editor's rules for example sentences, thresholds, slot questions and callers who ask for an agent.
import assert from 'node:assert/strict';
import test from 'node:test';
import { byKey, changedDocuments, mergeDocuments } from '../../nodes/desk/pages/ivr/flow-documents.ts';
import { withBranch, withSlotType, withoutIdleSpeechSettings } from '../../nodes/desk/pages/ivr/flow-edits.ts';
import { promptsOfFlow } from '../../nodes/desk/pages/ivr/flow-model.ts';
import { findProblems } from '../../nodes/desk/pages/ivr/flow-problems.ts';
import { copyFlow } from '../../nodes/desk/pages/ivr/flow-templates.ts';
import { EXAMPLE_LIMITS, hasRoom, listUnmatched, withExample } from '../../nodes/desk/pages/ivr/menu-examples.ts';
import { presetOf, withPreset } from '../../nodes/desk/pages/ivr/thresholds.ts';

const MENU = { ask: 'help', intents: { billing: { phrases: ['invoice'], queue: 'billing' } }, otherwise: { queue: 'support' } };
const SIZE = { 'ask': 'size', 'keep': 'size', 'type': 'choice', 'choices': ['small', { 'value': 'large', 'confirm-prompt': 'large' }], 'keypad-prompt': 'keys' };
const row = (step, text, count = 1, declined = '') => ({ flow: 'front', step, text, count, declined_intent: declined, last_at_ms: 0 });
const problemPaths = (flow) => [...findProblems({ kind: 'Flow', name: 'front', ...flow }, () => undefined).keys()];

test('unmatched sentences are added up by their words, and leave the list when they become examples', () => {
  const rows = [row(1, 'Hello?', 3), row(1, 'My  parcel!', 2), row(1, 'my parcel', 2, 'billing'), row(1, 'INVOICE.')];
  const list = (step) => listUnmatched(rows, [step], [MENU], [0]);
  assert.deepEqual(list(MENU), [{ index: 0, text: 'My parcel!', count: 4, declined: ['billing'] }, { index: 0, text: 'Hello?', count: 3, declined: [] }]);
  assert.deepEqual(list(withExample(withExample(MENU, 'billing', 'My parcel!'), undefined, 'hello')), []);
  assert.deepEqual(withExample(MENU, 'billing', 'My parcel!').intents.billing, { phrases: ['invoice', 'My parcel!'], queue: 'billing' });
});

test('unmatched sentences follow their menu, and answers to slot questions are left out', () => {
  const indexes = (steps, published, origins) => listUnmatched([row(1, 'parcel'), row(2, 'purple')], steps, published, origins).map(({ index, text }) => `${index} ${text}`);
  assert.deepEqual(indexes([{ say: 'outage' }, MENU, SIZE], [MENU, SIZE], [undefined, 0, 1]), ['1 parcel']);
  assert.deepEqual(indexes([{ say: 'outage' }, MENU], [{ say: 'outage' }, MENU], [0, 1]), ['1 parcel', '1 purple'], 'the menu was step 1 when the first call was made');
  assert.deepEqual(indexes([SIZE], [MENU, SIZE], [1]), []);
});

test('a full intent takes no further example', () => {
  const full = Array.from({ length: EXAMPLE_LIMITS.perIntent - 1 }).reduce((step, _, number) => withExample(step, 'billing', `sentence ${number}`), MENU);
  assert.deepEqual([hasRoom(MENU, 'billing', EXAMPLE_LIMITS), hasRoom(full, 'billing', EXAMPLE_LIMITS), hasRoom(full, undefined, EXAMPLE_LIMITS)], [true, false, true]);
});

test('every preset is valid and is recognised again', () => {
  for (const preset of ['cautious', 'balanced', 'bold']) {
    assert.equal(presetOf(withPreset(withPreset(MENU, 'bold'), preset)), preset);
    assert.deepEqual(problemPaths({ steps: [withPreset(MENU, preset)] }), []);
  }
  assert.deepEqual(withPreset(withPreset(MENU, 'cautious'), 'balanced'), MENU);
  assert.equal(presetOf({ ...MENU, 'route-margin': 99 }), undefined);
});

test('settings that no longer apply are removed, because the server refuses them', () => {
  const tuned = { ...withExample(withPreset(MENU, 'bold'), undefined, 'weather'), 'keypad-prompt': 'keys' };
  assert.deepEqual(withoutIdleSpeechSettings(tuned), tuned);
  assert.deepEqual(withoutIdleSpeechSettings(withBranch(tuned, { group: 'intents', name: 'billing' }, undefined)), { ask: 'help', otherwise: MENU.otherwise });
  assert.deepEqual(withSlotType(SIZE, 'text'), { ask: 'size', keep: 'size', type: 'text' });
});

test('steps that only "agent" leads to are reachable', () => {
  const steps = [SIZE, 'hang-up', { label: 'person', queue: 'support' }];
  assert.deepEqual(problemPaths({ steps, 'agent-request': { jump: 'person' } }), []);
  assert.deepEqual(problemPaths({ steps, 'agent-request': { jump: 'gone' } }), ['agent-request.jump', 'steps[2]']);
});

test('drafts, copies and merges keep the prompts of slot questions and the destination of "agent"', () => {
  const flow = { 'kind': 'Flow', 'name': 'front', 'agent-request': { 'hang-up': { prompt: 'sorry' } }, 'steps': [SIZE] };
  const documents = byKey([flow, ...['size', 'large', 'keys', 'sorry'].map((name) => ({ kind: 'Prompt', name, text: name }))]);
  assert.deepEqual(changedDocuments('front', documents, new Map()), documents);

  const [copy, ...prompts] = copyFlow('front', documents, 'second', 'Second');
  assert.deepEqual(promptsOfFlow(copy).map((used) => prompts.find(({ name }) => name === used)?.text), ['size', 'large', 'keys', 'sorry']);

  const [mine, theirs] = [{ ...flow, 'agent-request': { queue: 'support' } }, { ...flow, steps: [{ ...SIZE, tries: 2 }] }];
  assert.deepEqual(mergeDocuments(byKey([flow]), byKey([mine]), byKey([theirs])), { merged: byKey([{ ...mine, steps: theirs.steps }]), conflicts: [] });
});

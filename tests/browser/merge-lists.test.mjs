// Tests the three-way merge of lists.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { merge } from '../../nodes/desk/pages/config/merge.ts';
import { mergeLists } from '../../nodes/desk/pages/config/merge-lists.ts';

const mergeLetters = (...texts) => mergeLists(...texts.map((text) => [...text]))?.join('');

test('changes to different steps of a flow are both kept', () => {
  const steps = [{ say: 'hello' }, { ask: 'menu', keys: { 2: { queue: 'sales' } } }, { say: 'wait' }, { say: 'offer' }, 'hang-up'];
  const changed = steps.with(1, { ask: 'menu', keys: { 2: { queue: 'support' } } });
  assert.deepEqual(merge({ steps }, { steps: steps.toSpliced(3, 1) }, { steps: changed }), { merged: { steps: changed.toSpliced(3, 1) }, conflicts: [] });
});

test('changes to the same or adjacent items conflict', () => {
  for (const [mine, theirs] of [['aXc', 'aYc'], ['abcX', 'abcY'], ['ac', 'aYc'], ['Xbc', 'aYc'], ['', 'abcY']]) {
    assert.equal(mergeLetters('abc', mine, theirs), undefined, `${mine} and ${theirs}`);
  }
});

test('every pair of short lists survives a merge with a change elsewhere', () => {
  const lists = [''];
  for (const list of lists) if (list.length < 4) lists.push(`${list}a`, `${list}b`, `${list}c`);
  for (const base of lists) {
    for (const mine of lists) assert.equal(mergeLetters(`${base}|x`, `${mine}|x`, `${base}|y`), `${mine}|y`, `${base} to ${mine}`);
  }
});

// Tests the logic behind texts, buttons, scheduled callbacks, language tags, weekday dates and imported tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withImportedRows } from '../../nodes/desk/pages/admin/table-rows.ts';
import { offeredFields } from '../../nodes/desk/pages/config/offered-fields.ts';
import { fieldsOf } from '../../nodes/desk/pages/config/schema.ts';
import { validateDocument } from '../../nodes/desk/pages/config/validation.ts';
import { describeWeekdayDate } from '../../nodes/desk/pages/config/weekday-dates.ts';
import { SOURCES, TEXT_OPERATORS, formatComparison, parseComparison } from '../../nodes/desk/pages/ivr/comparison.ts';
import { byKey, changedDocuments } from '../../nodes/desk/pages/ivr/flow-documents.ts';
import { renamePrompts, withBranch, withMovedKey } from '../../nodes/desk/pages/ivr/flow-edits.ts';
import { promptsOf } from '../../nodes/desk/pages/ivr/flow-model.ts';
import { findProblems } from '../../nodes/desk/pages/ivr/flow-problems.ts';
import { normaliseLanguage } from '../../nodes/desk/pages/prompts/language-tags.ts';
import { versionFor } from '../../nodes/desk/pages/prompts/prompt-content.ts';

const MENU = {
  when: { holiday: 'office' },
  ask: ['hello', { text: { 'en': 'Hello {name}', 'fr-CA': 'Bonjour {name}' } }, { digits: 'code' }],
  keys: { 1: { callback: { queue: 'sales', number: { expr: 'vars.phone', allow: ['+1*'] }, at: { expr: 'vars.time' } } } },
  buttons: { 1: { en: 'Sales', es: 'Ventas' } },
};
const flowOf = (/** @type {import('../../nodes/desk/pages/ivr/flow-model.ts').Step[]} */ ...steps) => ({ kind: 'Flow', name: 'main', steps });

test('texts, buttons and scheduled callbacks are valid, and are not taken for prompts', () => {
  assert.deepEqual([...validateDocument(flowOf(MENU)), ...findProblems(flowOf(MENU), () => undefined)], []);
  assert.deepEqual(promptsOf(MENU), ['hello']);
  assert.deepEqual(renamePrompts(MENU, (name) => `new-${name}`), { ...MENU, ask: ['new-hello', ...MENU.ask.slice(1)] });
});

test('an empty text, button or part of a callback is a problem', () => {
  const menu = { ask: { text: ' ' }, keys: { 1: { callback: { queue: '', number: {}, at: '' } } }, buttons: { 1: { en: 'Sales', es: '' } } };
  const paths = ['ask', 'buttons.1', 'keys.1.callback.at', 'keys.1.callback.number.expr', 'keys.1.callback.queue'];
  assert.deepEqual([...findProblems(flowOf(menu), () => undefined).keys()].sort(), paths.map((path) => `steps[0].${path}`));
});

test('a button moves and disappears with its key', () => {
  const branch = /** @type {const} */ ({ group: 'keys', name: '1', action: MENU.keys[1] });
  assert.deepEqual(withMovedKey(MENU, branch, '#'), { ...MENU, keys: { '#': MENU.keys[1] }, buttons: { '#': MENU.buttons[1] } });
  assert.deepEqual(withBranch(MENU, branch, undefined), { when: MENU.when, ask: MENU.ask });
});

test('a schedule that only a holiday condition names is saved with its flow', () => {
  assert.equal(changedDocuments('main', byKey([flowOf(MENU), { kind: 'Schedule', name: 'office' }]), new Map()).size, 2);
});

test('a comparison of the channel, the message or the form survives its expression', () => {
  for (const source of SOURCES) {
    for (const operator of TEXT_OPERATORS) {
      const comparison = { source, variable: source === 'form' ? 'What\'s the "order"?' : '', operator, value: 'it\'s' };
      assert.deepEqual(parseComparison(formatComparison(comparison)), comparison);
    }
  }
  assert.equal(formatComparison({ source: 'message.subject', variable: '', operator: 'lowerAscii().contains', value: 'Invoice' }), 'message.subject.lowerAscii().contains("invoice")');
  assert.deepEqual(parseComparison('form[\'Topic\'] == \'Billing\''), { source: 'form', variable: 'Topic', operator: '==', value: 'Billing' });
  for (const other of ['message.to == "a"', 'channel.x == "a"', 'message.text.lowerAscii().contains("A")']) assert.equal(parseComparison(other), undefined, other);
});

test('a language tag gets its usual spelling, and a region falls back to its language', () => {
  assert.deepEqual(['FR-ca', 'pt_BR', 'yue', 'zh-hant-hk', 'es-419'].map(normaliseLanguage), ['fr-CA', 'pt-BR', 'yue', 'zh-Hant-HK', 'es-419']);
  assert.deepEqual(['', 'f', 'french', 'fr-', 'fr-CA-CA'].filter(normaliseLanguage), []);
  const prompt = { text: { 'de': 'a', 'fr': 'b', 'fr-CA': 'c', 'pt-BR': 'd' } };
  assert.deepEqual(['fr-CA', 'fr-BE', 'pt-PT', 'es', ''].map((language) => versionFor(prompt, language, 'fr-FR')?.language), ['fr-CA', 'fr', 'pt-BR', 'fr', 'fr']);
});

test('a weekday of a month is described in words', () => {
  assert.deepEqual(['4th thu of nov', 'last mon of may', 'easter'].map(describeWeekdayDate), ['Fourth Thursday of November', 'Last Monday of May', undefined]);
});

test('an import keeps the types of known columns, and never takes a code or a phone number for an integer', () => {
  const rows = { a: { kept: '1', count: '-3', flag: 'true', code: '007', phone: '+4930' }, b: { count: '0', code: '8' } };
  const table = { kind: 'Table', name: 't', columns: { kept: 'decimal', gone: 'text' }, rows: { old: {} } };
  const columns = { kept: 'decimal', count: 'integer', flag: 'boolean', code: 'text', phone: 'text', constructor: 'text' };
  assert.deepEqual(withImportedRows(table, { columns: Object.keys(columns), rows, warnings: [] }), { ...table, columns, rows });
});

test('the forms offer the new settings only at cluster version 16', () => {
  /** @param {number} cluster_version */
  const offered = (cluster_version) => JSON.stringify(offeredFields(['conditions', 'queue', 'inbox-route'].flatMap(fieldsOf), /** @type {any} */ ({ cluster_version })).map(({ key }) => key));
  for (const key of ['switch', 'holiday', 'caller_id', 'voicemail_inbox', 'flow']) assert.deepEqual([15, 16].map((version) => offered(version).includes(`"${key}"`)), [false, true], key);
});

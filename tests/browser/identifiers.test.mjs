// Tests how identifiers are derived from display names, and that help uses the words of the forms.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withIdentifiers } from '../../nodes/desk/pages/config/derived-identifiers.ts';
import { nameFromTitle } from '../../nodes/desk/pages/config/identifiers.ts';
import { fieldHelp, valueHelp } from '../../nodes/desk/pages/config/labels.ts';
import { SECTION_IDS, fieldsOf } from '../../nodes/desk/pages/config/schema.ts';
import { validateDocument } from '../../nodes/desk/pages/config/validation.ts';

test('names in any language give valid identifiers', () => {
  const titles = ['Customer Service', 'Служба поддержки', 'Büro Süd', 'Bu\u0308ro', 'Łukasz Żółć', 'O’Neil & Co.', '客服', '..'];
  assert.deepEqual(titles.map((title) => nameFromTitle(title, 'queue')), ['customer-service', 'sluzhba-podderzhki', 'buero-sued', 'buero', 'lukasz-zolc', 'oneil-co', 'queue', 'queue']);
  assert.match(nameFromTitle('щ '.repeat(50), 'queue', (name) => !name.endsWith('-100')), /^[a-z-]{50,60}100$/);
});

test('a derived identifier avoids those in use and those with a special meaning', () => {
  assert.equal(withIdentifiers({ kind: 'Queue', name: '', title: 'Sales' }, ['sales', 'sales-2']).name, 'sales-3');
  assert.equal(withIdentifiers({ kind: 'Queue', name: 'typed', title: 'Sales' }).name, 'typed');
  assert.equal(withIdentifiers({ kind: 'Prompt', name: '', title: 'Closed' }).name, 'closed-2');
  assert.equal(withIdentifiers({ kind: 'Number', name: '', title: 'Hotline' }).name, '');
});

test('questions are unique in their form, and answers in their question', () => {
  const options = [{ text: 'Yes' }, { text: 'No' }];
  const sections = [{ text: 'Opening', questions: [{ text: 'Polite?', options }] }, { text: 'Closing', questions: [{ name: 'polite', text: 'Friendly?', options }] }];
  const named = [{ text: 'Yes', name: 'yes' }, { text: 'No', name: 'no' }];
  assert.deepEqual(withIdentifiers({ kind: 'EvaluationForm', name: 'calls', sections })['sections'], [
    { text: 'Opening', name: 'opening', questions: [{ text: 'Polite?', name: 'polite-2', options: named }] },
    { text: 'Closing', name: 'closing', questions: [{ name: 'polite', text: 'Friendly?', options: named }] },
  ]);
});

test('a missing identifier is reported at the name from which it is derived', () => {
  assert.deepEqual([...validateDocument({ kind: 'EvaluationForm', name: '', sections: [{ name: 'a', questions: [{}] }] }).keys()], ['title', 'sections[0].questions[0].text']);
  assert.deepEqual([...validateDocument({ kind: 'Number', name: '', route: { queue: 'a' } }).keys()], ['name']);
});

test('help in forms names neither documents nor SIP responses', () => {
  const texts = SECTION_IDS.flatMap(fieldsOf).flatMap((field) => [fieldHelp(field), ...Object.keys(field.valueHelp ?? {}).map((value) => valueHelp(field, value))]);
  assert.deepEqual(texts.filter((text) => /\b[A-Z]\w+ document|200 OK|180 Ringing/.test(text)), []);
});

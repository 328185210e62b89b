// Tests the logic behind the configuration forms.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { inBatches, withChange } from '../../nodes/desk/pages/admin/bulk-changes.ts';
import { FORM_LAYOUTS } from '../../nodes/desk/pages/admin/form-layouts.ts';
import { FIELD_HELP } from '../../nodes/desk/pages/config/field-help.ts';
import { fieldHelp, fieldLabel, pathLabel } from '../../nodes/desk/pages/config/labels.ts';
import { merge } from '../../nodes/desk/pages/config/merge.ts';
import { dateKey, formatHours, parseHours } from '../../nodes/desk/pages/config/opening-hours.ts';
import { REFERENCE_HELP } from '../../nodes/desk/pages/config/reference-help/index.ts';
import { SECTION_IDS, fieldsOf, findField } from '../../nodes/desk/pages/config/schema.ts';
import { fieldErrorsOf } from '../../nodes/desk/pages/config/server-errors.ts';
import { validateDocument } from '../../nodes/desk/pages/config/validation.ts';

/** @typedef {import('../../nodes/desk/pages/config/values.ts').ConfigMapping} Mapping */

const yaml = createRequire(new URL('../../nodes/desk/', import.meta.url))('yaml');
/** @param {Mapping} base @param {Mapping} mine @param {Mapping} theirs @param {string[]} useTheirs */
const mergeMappings = (base, mine, theirs, useTheirs = []) => merge(base, mine, theirs, new Set(useTheirs));

test('changes to different fields are merged, including deletions and unknown keys', () => {
  const base = { title: 'A', team: 'red', skills: { de: 10, en: 10 } };
  const result = mergeMappings(base, { title: 'B', team: 'red', skills: { de: 50, en: 10 } }, { title: 'A', skills: { de: 10, constructor: 5 }, future: 1 });
  assert.deepEqual(result, { merged: { title: 'B', skills: { de: 50, constructor: 5 }, future: 1 }, conflicts: [] });
});

test('different changes to one field, list or action are conflicts', () => {
  const [base, mine, theirs] = [{ a: 1, list: [1], closed: { queue: 'q' } }, { a: 2, list: [1, 2], closed: { flow: 'f' } }, { list: [1, 3], closed: { agent: 'x' } }];
  assert.deepEqual(mergeMappings(base, mine, theirs).conflicts.map(({ path }) => path), ['a', 'list', 'closed']);
  assert.deepEqual(mergeMappings(base, mine, theirs, ['a', 'closed']).merged, { list: [1, 2], closed: { agent: 'x' } });
});

test('the validation accepts every example in the manual', async () => {
  let count = 0;
  const pages = [
    'reference/configuration', 'concepts/routing', 'reference/ivr', 'reference/expressions', 'guides/managers/voicemail', 'guides/managers/recording',
    'guides/supervisors/call-monitoring', 'tutorials/from-asterisk', 'guides/security/sso', 'guides/supervisors/quality',
    'guides/integrators/voice-bots', 'guides/campaigns/campaigns', 'guides/campaigns/campaign-compliance', 'guides/channels/sms',
    'guides/telephony/emergency-calls', 'guides/telephony/migration', 'tutorials/connect', 'guides/managers/dialling-permissions',
  ];
  for (const page of pages) {
    const text = await readFile(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8');
    for (const document of [...text.matchAll(/```yaml\n(.*?)```/gs)].flatMap(([, block]) => yaml.parseAllDocuments(block))) {
      assert.deepEqual([...validateDocument(document.toJS())], [], `${page}: ${document}`);
      count++;
    }
  }
  assert.ok(count > 60, `${count} examples`);
});

test('the validation reports errors at the paths that the server uses', () => {
  const errors = validateDocument({
    kind: 'Queue', name: 'a b', ring_seconds: 900, mail_to: ['a@example.com', 'b'], skills: { de: 101, en: 1, 'en ': 2 }, closed: { queue: '' }, overflow: [{ after: '25h', do: {} }],
  });
  assert.deepEqual([...errors.keys()].sort(), ['closed.queue', 'mail_to[1]', 'name', 'overflow[0].after', 'overflow[0].do', 'ring_seconds', 'skills.de', 'skills.en ']);
  assert.deepEqual([...validateDocument({ kind: 'Caller', name: 'c', numbers: ['1'], refuse: '' }).keys()], ['refuse']);
  assert.deepEqual([...validateDocument({ kind: 'Schedule', name: 's', hours: ['09:00-17:00', 'mon 09:00-09:00', 'tue 09:00-', 'wed -17:00', 'thu 22:00-06:00'] }).keys()],
    ['hours[0]', 'hours[1]', 'hours[2]', 'hours[3]']);
});

test('server errors in other documents are not shown at a field of this one', () => {
  const error = { file: '', line: 1, allowed: '', field: 'keys."#".queue', message: 'queue "x" does not exist' };
  const errors = fieldErrorsOf([{ ...error, document: 'Queue a' }, { ...error, document: 'Queue b' }], { kind: 'Queue', name: 'a' });
  assert.deepEqual([...errors.keys()], ['keys.#.queue', '']);
  assert.equal(pathLabel('Queue', 'overflow[1].do.voicemail.greeting'), 'Overflow rules 2 › Action › Voicemail › Voicemail greeting');
});

test('a setting without translations gets a label and its English help', () => {
  const field = { section: 'queue', key: 'new_limit_seconds', help: 'See [`x`](#x).', value: /** @type {const} */ ({ type: 'boolean' }) };
  assert.deepEqual([fieldLabel(field), fieldHelp(field)], ['New limit seconds', 'See x.']);
});

test('layouts, help texts and nested types refer only to fields and sections that exist', () => {
  for (const [kind, { primary = [], groups = {} }] of Object.entries(FORM_LAYOUTS)) {
    assert.deepEqual([...primary, ...Object.values(groups).flat()].filter((key) => !findField(kind, key)), [], kind);
  }
  const fields = SECTION_IDS.flatMap(fieldsOf);
  const known = new Set(fields.flatMap(({ section, key }) => [key, `${section}.${key}`]));
  assert.deepEqual(Object.keys({ ...FIELD_HELP, ...REFERENCE_HELP }).filter((key) => !known.has(key)), []);
  const nested = [...JSON.stringify(fields).matchAll(/"(?:id|extra)":"([^"]*)"/g)].map(([, id = '']) => id);
  assert.deepEqual(nested.filter((id) => !SECTION_IDS.includes(id)), []);
});

test('opening hours survive the form', () => {
  for (const text of ['mon-fri 09:00-17:30', 'sat,sun 00:00-24:00', 'mon,wed-fri,sun 22:00-06:00', '09:00-12:00']) assert.equal(formatHours(parseHours(text) ?? assert.fail(text)), text);
  assert.deepEqual(parseHours('sat-mon 08:00-12:00')?.days, [0, 5, 6]);
  assert.equal(parseHours('mon 9am-2pm'), undefined);
  assert.deepEqual([dateKey('2030-12-24', '2031-01-02', true), dateKey('2030-12-24', '', false)], ['12-24..01-02', '2030-12-24']);
});

test('a bulk edit adds and removes entries without touching the others', () => {
  const user = { kind: 'Agent', name: 'a', queues: [{ name: 'x', tier: 2 }, { name: 'y' }], skills: { de: 1 } };
  assert.deepEqual(withChange(user, { key: 'queues', operation: 'add', value: [{ name: 'x' }] })['queues'], [{ name: 'y' }, { name: 'x' }]);
  assert.deepEqual(withChange(user, { key: 'queues', operation: 'remove', value: [{ name: 'x' }] })['queues'], [{ name: 'y' }]);
  assert.deepEqual(withChange(user, { key: 'skills', operation: 'add', value: { en: 2 } })['skills'], { de: 1, en: 2 });
  assert.ok(!('skills' in withChange(user, { key: 'skills', operation: 'remove', value: { de: 9 } })));
  assert.equal(withChange(user, { key: 'skills', operation: 'add', value: undefined }), user);
});

test('each batch of a bulk edit fits into a request', () => {
  const users = Array.from({ length: 10_000 }, (_, index) => ({ kind: 'Agent', name: `u${index}`, title: 'Ж"' }));
  const batches = inBatches(users);
  assert.deepEqual(batches.flat(), users);
  assert.ok(batches.every((batch) => Buffer.byteLength(JSON.stringify({ files: [{ text: JSON.stringify(batch) }] })) < 256 * 1024));
});

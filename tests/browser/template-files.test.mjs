// Checks that the YAML files in docs/templates are what the IVR editor's templates create. UPDATE_GOLDEN=1 rewrites them.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { buildTemplate } from '../../nodes/desk/pages/ivr/flow-templates.ts';
import { TEMPLATE_LANGUAGES } from '../../nodes/desk/pages/ivr/template-prompts.ts';

const { Document, visit } = createRequire(new URL('../../nodes/desk/package.json', import.meta.url))('yaml');

const FILES = /** @type {const} */ ([
  { template: 'bookAppointment', name: 'book-appointment', title: 'Book an appointment', url: 'https://calendar.example.com/appointments' },
  { template: 'takeOrder', name: 'take-order', title: 'Take an order', url: 'https://shop.example.com/orders' },
]);

/** Prints a document with each setting of a step on one line, and each choice on its own. @param {object} value */
function print(value) {
  const document = new Document(value, { aliasDuplicateObjects: false });
  visit(document, {
    Collection(/** @type {unknown} */ _, /** @type {{ flow: boolean }} */ node, /** @type {{ key?: { value: string } }[]} */ path) {
      const key = path.at(-1)?.key?.value;
      const isStep = path.at(-2)?.key?.value === 'steps';
      node.flow = path.length > 1 && !isStep && !['steps', 'choices', 'text'].includes(key ?? '');
    },
  });
  return document.toString({ lineWidth: 0 }).replace(/"(\d)":/g, '$1:');
}

for (const { template, name, title, url } of FILES) {
  for (const language of TEMPLATE_LANGUAGES) {
    test(`docs/templates/${name}.${language}.yaml is up to date`, () => {
      // Without a default language, the flow sets its own, so the file works in every contact centre.
      const answers = { name, title, url, language, defaultLanguage: '', queue: { kind: 'Queue', name: 'support' }, secondQueue: undefined, schedule: undefined };
      const documents = buildTemplate(template, answers, (key = '') => `${name}-${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`);
      const header = `# The template "${title}", which docs/guides/ivr/ivr-templates.md describes.\n# Replace the lookup's URL and the queue \`support\` with your own.\n`;
      const text = header + documents.map(print).join('---\n');
      const file = new URL(`../../docs/templates/${name}.${language}.yaml`, import.meta.url);
      if (process.env['UPDATE_GOLDEN']) writeFileSync(file, text);
      assert.equal(readFileSync(file, 'utf8'), text, 'run the test with UPDATE_GOLDEN=1 to rewrite the file');
    });
  }
}

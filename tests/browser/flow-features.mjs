// The steps of `ivr-expressions.mjs` for emergency switches, texts, buttons, scheduled callbacks and imported tables.
import assert from 'node:assert/strict';
import { addStep, button, checkPage, choose, group, openStep, publish } from './ivr-editor.mjs';
import { waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const TABLE_ROWS_MAX = 10_000;

/** @param {Page} page @param {string} path */
export const get = (page, path) => page.evaluate(async (url) => (await fetch(url)).json(), `/api/v1/config/${path}`);

/** @param {Page} page @param {object[]} documents */
export async function apply(page, documents) {
  const body = JSON.stringify({ files: [{ name: 'text', text: JSON.stringify(documents) }] });
  const reply = await page.evaluate(async (sent) => (await fetch('/api/Admin/Apply', { method: 'POST', headers: { 'content-type': 'application/json' }, body: sent })).json(), body);
  assert.deepEqual(reply.errors, [], JSON.stringify(reply));
}

/** @param {Page} page @param {string} route */
const go = (page, route) => page.goto(new URL(`#${route}`, page.url()).href);

/** @param {Page} operator @param {Page} supervisor */
export async function addAndSetSwitch(operator, supervisor) {
  await go(operator, 'configuration/switches/~new');
  await operator.getByLabel('Name', { exact: true }).fill('Outage');
  await button(operator, 'Save').click();
  await operator.waitForURL(/switches\/outage$/);

  await go(supervisor, 'supervisor?tab=hours');
  await supervisor.reload();
  await button(supervisor, 'Turn on: Outage').click();
  await waitVisible(supervisor.getByRole('region', { name: 'Switches that are on' }).getByText(/Outage: On since .* · petra/));
  await checkPage(supervisor, 'switch-on');

  await go(operator, 'configuration/switches');
  await button(operator, 'Turn off: Outage').click();
  await supervisor.getByRole('region', { name: 'Switches that are on' }).waitFor({ state: 'detached' });
}

/** @param {Page} page */
export async function editTextsButtonsAndCallback(page) {
  const menu = { ask: { text: 'Press 1 for a callback.' }, keys: { 1: { callback: 'later' }, 2: { queue: 'sales' } }, buttons: { 2: 'Sales' }, otherwise: { queue: 'sales' } };
  await apply(page, [
    { kind: 'Queue', name: 'later', title: 'Later', callback: true }, { kind: 'Queue', name: 'web', title: 'Web', channel: 'chat' }, { kind: 'Flow', name: 'mixed', steps: [menu] },
  ]);
  await go(page, 'ivr/mixed');
  const card = await openStep(page, '1. Menu');
  await choose(group(card, 'Key 2'), 'Key', '3');
  const callback = group(card, 'Key 1');
  await button(callback, 'Set up: Call another number').click();
  await callback.getByLabel('Expression').fill('caller');
  await callback.getByLabel('Allowed external numbers').fill('+1*');
  await callback.getByLabel('Earliest time', { exact: true }).selectOption({ label: 'Value' });
  await callback.getByLabel('Earliest time: Value').fill('17:30');
  await card.getByText('More settings').click();
  await card.getByLabel('Button 1', { exact: true }).fill('Call me');
  await button(card, 'Add language: Button 1').click();
  await page.getByRole('dialog').getByLabel('BCP 47').fill('FR-ca');
  await button(page.getByRole('dialog'), 'Add').click();
  await button(page, 'Publish').click();
  await waitVisible(card.getByText('Enter the text in each language.'));
  await card.getByRole('textbox', { name: 'Button 1 (Canadian French)' }).fill('Rappelez-moi');
  await checkPage(page, 'ivr-buttons');

  const notice = await addStep(page, 'at the start', 'Play message');
  await button(notice, 'Then play').click();
  await button(page.locator('.menu'), 'A text, which can contain variables').click();
  await notice.getByLabel('Text', { exact: true }).fill('Sorry, {caller}.');
  await notice.getByText('More settings').click();
  await choose(notice, 'Condition', 'switch');
  await choose(notice, 'Emergency switch', 'outage');

  const invoices = await addStep(page, 'at the start', 'Send to queue');
  await choose(invoices, 'Queue', 'web');
  await invoices.getByText('More settings').click();
  await choose(invoices, 'Condition', 'comparison');
  await choose(invoices, 'What to compare', 'channel');
  await choose(invoices, 'Value', 'chat');
  await checkPage(page, 'ivr-channel');
  await publish(page);
  assert.deepEqual((await get(page, 'flows/mixed')).steps, [
    { when: { expr: 'channel == "chat"' }, queue: 'web' },
    { when: { switch: 'outage' }, say: { text: 'Sorry, {caller}.' } },
    {
      ...menu,
      keys: { 1: { callback: { queue: 'later', number: { expr: 'caller', allow: ['+1*'] }, at: '17:30' } }, 3: { queue: 'sales' } },
      buttons: { 1: { 'en': 'Call me', 'fr-CA': 'Rappelez-moi' }, 3: 'Sales' },
    },
  ]);

  await button(page, 'Test').click();
  await button(page.getByRole('region', { name: 'Test call' }), 'Start call').click();
  await waitVisible(page.getByRole('log').getByText('Press 1 for a callback.', { exact: true }));
}

/** The user's role has only the scope `tables`. @param {Page} page */
export async function importLargestTable(page) {
  /** @type {string[]} */
  const refused = [];
  page.on('response', (response) => response.status() >= 400 && refused.push(response.url()));
  await page.getByRole('link', { name: 'Tables', exact: true }).click();
  assert.deepEqual(await page.locator('.admin-navigation a').allTextContents(), ['Tables', 'Emergency switches']);
  await page.getByRole('link', { name: 'customers' }).click();

  const pick = (/** @type {string} */ text) => page.locator('[type="file"]').setInputFiles({ name: 'customers.csv', mimeType: 'text/csv', buffer: Buffer.from(text) });
  await pick('Number,Limit\n1,2\n1,3\n');
  await waitVisible(page.getByRole('alert').getByText('has the same key'));
  const rows = Array.from({ length: TABLE_ROWS_MAX }, (_, index) => `+4930555${index},${index},${index},${index % 2 === 0},Customer number ${index}`);
  await pick(['Number,code,limit,vip,Full name', ...rows].join('\n'));
  await waitVisible(page.getByText('Rows read: 10,000.'));
  await waitVisible(page.getByText('is named full_name'));
  await checkPage(page, 'table-import');
  await button(page, 'Save').click();
  await waitVisible(page.getByText(/Saved as version/));

  const saved = await get(page, 'tables/customers');
  assert.deepEqual([saved.columns, Object.keys(saved.rows).length], [{ code: 'text', limit: 'integer', vip: 'boolean', full_name: 'text' }, TABLE_ROWS_MAX]);
  assert.deepEqual(refused, []);
}

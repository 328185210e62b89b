// A manager fills a table, and builds a flow that reads it, with a sub-flow, a comparison and a split. The steps of `flow-features.mjs` follow.
import assert from 'node:assert/strict';
import { addAndSetSwitch, apply, editTextsButtonsAndCallback, get, importLargestTable } from './flow-features.mjs';
import { addStep, button, checkPage, choose, group, publish } from './ivr-editor.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [, , address = ''] = process.argv;

/** Opens a dialog with a button, and fills in its fields. @param {Page} page @param {string} name @param {Record<string, string>} values */
async function fillDialog(page, name, values) {
  await button(page, name).click();
  for (const [label, value] of Object.entries(values)) await page.getByRole('dialog').getByLabel(label).first().fill(value);
  await button(page.getByRole('dialog'), 'OK').click();
}

/** @param {Page} page */
async function fillTable(page) {
  await page.goto(`${address}/#configuration/tables/~new`);
  await page.getByLabel('Name', { exact: true }).fill('Branches');
  await fillDialog(page, 'Add column', { Column: 'target' });
  await fillDialog(page, 'Add row', { Key: '<b>7</b>', target: 'support' });
  await fillDialog(page, 'Add row', { Key: '<b>7</b>', target: 'sales' });
  await waitVisible(page.getByRole('dialog').getByText('<b>7</b> exists already.'));
  await page.getByRole('dialog').getByLabel('Key').fill('007');
  await button(page.getByRole('dialog'), 'OK').click();
  await fillDialog(page, 'Edit target', { Column: 'queue' });
  await checkPage(page, 'table');
  await button(page, 'Save').click();
  await page.waitForURL(/tables\/branches$/);
  assert.deepEqual((await get(page, 'tables/branches')).rows, { '007': { queue: 'sales' }, '<b>7</b>': { queue: 'support' } });
}

/** @param {Page} page */
async function buildFlow(page) {
  await page.goto(`${address}/#ivr/front`);
  const card = await addStep(page, 'at the start', 'Send to queue');
  await choose(card, 'Action', 'computed queue');
  await card.getByLabel('Expression').fill('tables.branches[vars.branch].queu');
  await button(page, 'Publish').click();
  await waitVisible(card.getByText(/no column queu/));
  await card.getByLabel('Expression').fill('tables.branches[vars.branch].queue');

  await choose(await addStep(page, 'at the start', 'Split by percentage'), 'Queue', 'support');
  await card.getByLabel('Percentage of calls').fill('100');
  await card.getByText('More settings').click();
  await choose(card, 'Condition', 'comparison');
  await card.getByLabel('Variable', { exact: true }).fill('branch');
  await choose(card, 'Comparison', '>');
  await card.getByLabel('Value', { exact: true }).fill('7,5');
  await waitVisible(group(card, '100% of calls'));
  await checkPage(page, 'ivr-split');

  await choose(await addStep(page, 'at the start', 'Run sub-flow'), 'Flow', 'identify');
  await publish(page);
  assert.deepEqual((await get(page, 'flows/front')).steps, [
    { call: 'identify' },
    { when: { expr: 'double(vars.branch) > 7.5' }, split: [{ percent: 100, queue: 'support' }] },
    { queue: { expr: 'tables.branches[vars.branch].queue' } },
    { say: 'sorry' },
  ]);

  await button(page, 'Test').click();
  await button(page.getByRole('region', { name: 'Test call' }), 'Start call').click();
  await waitVisible(page.getByRole('log').getByText('You wait in the queue Sales.'));
}

await runScenario(async () => {
  const browser = await launchWithTone(440);
  const otto = await logIn(await visit(browser, address), 'otto');
  await fillTable(otto);
  await buildFlow(otto);

  const petra = await logIn(await visit(browser, address), 'petra');
  await waitVisible(button(petra, 'Log out'));
  await addAndSetSwitch(otto, petra);
  await editTextsButtonsAndCallback(otto);

  const ada = await logIn(await visit(browser, address), 'ada@acme', 'ada-secret');
  await waitVisible(button(ada, 'Log out'));
  await apply(ada, [
    { kind: 'Role', name: 'tables', base: 'operator', scopes: ['tables'] },
    { kind: 'Agent', name: 'tom', password: 'tom-secret', role: 'operator', custom_role: 'tables' },
    { kind: 'Table', name: 'customers', columns: { code: 'text', old: 'text' }, rows: { 1: { code: 'a' } } },
  ]);
  await importLargestTable(await logIn(await visit(browser, address), 'tom@acme', 'tom-secret'));
});

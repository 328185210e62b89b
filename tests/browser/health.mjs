// Opens System health as the admins of two tenants, and the pages of a trunk that answers 503.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

const [address = ''] = process.argv.slice(2);

/** @typedef {import('playwright-core').Page} Page */

/** @param {Page} page @param {string} name */
const row = (page, name) => page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });

/** Returns the dependencies that the server sends to the page's user. @param {Page} page @returns {Promise<{ name: string, error: string }[]>} */
const received = (page) => page.evaluate(async () => (await (await fetch('/api/v1/status')).json()).dependencies);

/** @param {Page} page */
async function checkOperatorsView(page) {
  await page.getByRole('link', { name: 'System health' }).click();
  await waitVisible(row(page, 'carrier').getByText('responds with SIP status 503'));
  await waitVisible(row(page, 'archive').getByText('Not used yet'));
  await waitVisible(page.getByRole('row').filter({ hasText: 'Database' }).getByText('Up', { exact: true }));
  assert.equal(await row(page, 'crm').count(), 0);
  await assertAccessible(page, 'System health');

  await row(page, 'carrier').getByRole('link').click();
  await waitVisible(page.getByRole('region', { name: 'Status' }).getByText('responds with SIP status 503'));
  await page.goto(`${address}/#configuration/trunks`);
  await waitVisible(row(page, 'carrier').getByText('Down', { exact: true }));
}

/** @param {Page} page */
async function checkTenantsView(page) {
  await page.getByRole('link', { name: 'System health' }).click();
  await waitVisible(row(page, 'crm').getByText('the secret missing does not exist'));
  assert.deepEqual((await received(page)).map(({ name }) => name), ['crm']);
}

/** @param {Page} page */
async function checkViewersView(page) {
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
  assert.equal(await page.getByRole('link', { name: 'System health' }).count(), 0);
  assert.equal((await received(page)).find(({ name }) => name === 'carrier')?.error, '');
}

await runScenario(async () => {
  const browser = await launchWithTone(440);
  await checkOperatorsView(await logIn(await visit(browser, address), 'ada'));
  await checkTenantsView(await logIn(await visit(browser, address), 'chief@acme', 'chief-secret'));
  await checkViewersView(await logIn(await visit(browser, address), 'vera'));
});

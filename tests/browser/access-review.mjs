// Tests what leavers leave behind, the access review, and its records in the audit log.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(440);

/** @param {Page | import('playwright-core').Locator} scope @param {string} name */
const press = (scope, name) => scope.getByRole('button', { name, exact: true }).click();
/** @param {Page} page @param {RegExp} name */
const waitForRow = (page, name) => waitVisible(page.getByRole('row', { name }));

/** @param {Page} ada */
async function usersLeave(ada) {
  const otto = await logIn(await visit(browser, home), 'otto', 'wrong');
  await waitVisible(otto.getByRole('alert'));
  await logIn(otto, 'otto');
  await waitVisible(otto.getByRole('button', { name: 'Log out' }));
  const token = await otto.request.post(`${home}/api/Tokens/CreateScopedToken`, { headers: { origin: home }, data: { name: 'crm', role: 'viewer', scopes: ['history:read'] } });
  assert.ok(token.ok(), await token.text());
  await otto.context().close();

  await ada.goto(`${home}/#users/otto`);
  await press(ada, 'Account');
  await press(ada, 'Deactivate');
  await press(ada.getByRole('dialog'), 'Deactivate');
  await waitVisible(ada.getByRole('dialog').getByText('stays valid until you revoke it: the API token crm'));
  await press(ada.getByRole('dialog'), 'Close');

  await ada.goto(`${home}/#users/tom-weber`);
  await waitVisible(ada.getByRole('heading', { name: 'User: Tom Weber' }));
  await press(ada, 'Delete');
  await press(ada.getByRole('dialog'), 'Delete');
  await press(ada, 'Add user');
  await ada.getByLabel('Name', { exact: true }).fill('Tom Weber');
  await press(ada, 'Save');
  await waitForRow(ada, /tom-weber-2/);
}

/** @param {Page} ada */
async function importMatchesANameOnlyOnRequest(ada) {
  await press(ada, 'Import');
  const dialog = ada.getByRole('dialog');
  await dialog.locator('input[type=file]').setInputFiles({ name: 'staff.csv', mimeType: 'text/csv', buffer: Buffer.from('Full name,Extension\nTom Weber,201\n') });
  await waitVisible(dialog.getByText('has the same name'));
  await dialog.getByLabel('Match by name').check();
  await waitVisible(dialog.locator('ins').getByText('201'));
  await press(dialog, 'Cancel');
}

/** @param {Page} aldo */
async function auditorReviewsAccess(aldo) {
  await waitForRow(aldo, /^ada ada User Active Admin.* SIP password/);
  await waitForRow(aldo, /tom-weber User Deleted/);
  assert.equal(await aldo.getByRole('button', { name: /Reactivate/ }).count(), 0, 'an auditor changes nothing');
  await assertAccessible(aldo, 'access-review');

  await aldo.getByLabel('Only rows with warnings').check();
  await waitVisible(aldo.getByText('Entries: 1 of 6'));
  const [download, request] = await Promise.all([aldo.waitForEvent('download'), aldo.waitForRequest('**/ListAccess'), press(aldo, 'Export as CSV')]);
  assert.equal(request.headers()['cordboard-export'], '1');
  const [, ...lines] = (await readFile(await download.path(), 'utf8')).trim().split('\n');
  assert.match(lines.join('\n'), /^crm,crm,API token,Active,Viewer,History and reports.*Creator has left, Created by otto.*$/);
}

/** @param {Page} aldo */
async function auditorReadsTheLog(aldo) {
  await aldo.getByRole('link', { name: 'Audit log' }).click();
  const expected = {
    logins: [/otto Log in .*wrong password Refused/, /otto Log in .*password Done/],
    roles: [/Change a user’s rights agent otto: deactivated as operator/],
    searches: [/aldo Export data/],
  };
  for (const [area, rows] of Object.entries(expected)) {
    await aldo.getByLabel('Area').selectOption(area);
    for (const row of rows) await waitForRow(aldo, row);
  }
}

/** @param {Page} ada */
async function adminReactivatesADeletedUser(ada) {
  await ada.getByRole('link', { name: 'Access review' }).click();
  await press(ada, 'Reactivate: Tom Weber');
  await press(ada.getByRole('dialog'), 'Reactivate');
  await waitForRow(ada, /tom-weber User Active Agent/);
}

/** @param {Page} aldo */
async function listOfTenThousandIsPagedAndSearched(aldo) {
  await aldo.route('**/ListAccess', async (route) => {
    const [first] = (await (await route.fetch()).json()).entries;
    await route.fulfill({ json: { entries: Array.from({ length: 10_000 }, (_, number) => ({ ...first, name: `user-${number}`, title: `Person ${number}` })) } });
  });
  await aldo.getByRole('link', { name: 'Access review' }).click();
  await waitVisible(aldo.getByText('Entries: 10,000 of 10,000'));
  assert.equal(await aldo.locator('tbody tr').count(), 50);
  await aldo.getByRole('main').getByLabel('Search').fill('user-9876');
  await waitVisible(aldo.getByText('Entries: 1 of 10,000'));
}

await runScenario(async () => {
  const ada = await logIn(await visit(browser, home), 'ada');
  await waitVisible(ada.getByRole('button', { name: 'Log out' }));
  await usersLeave(ada);
  await importMatchesANameOnlyOnRequest(ada);
  const aldo = await logIn(await visit(browser, `${home}/#access`), 'aldo');
  await auditorReviewsAccess(aldo);
  await adminReactivatesADeletedUser(ada);
  await auditorReadsTheLog(aldo);
  await listOfTenThousandIsPagedAndSearched(aldo);
});

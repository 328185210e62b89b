// Tests how an admin connects an identity provider by SCIM, and gives one of its groups a role.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);

await runScenario(async () => {
  const page = await logIn(await visit(browser, `${home}/#configuration/scim`), 'ada');
  /** @param {string} name */
  const press = (name) => page.getByRole('button', { name, exact: true }).click();
  const save = () => Promise.all([page.waitForResponse((response) => response.url().endsWith('/Admin/Apply') && !response.request().postDataJSON().dry_run), press('Save')]);

  const baseUrl = await page.getByLabel('SCIM base URL').inputValue();
  await press('Create a SCIM token');
  const token = await page.getByRole('dialog').getByRole('textbox').inputValue();
  await page.keyboard.press('Escape');
  await waitVisible(page.getByRole('link', { name: 'scim', exact: true }));
  await assertAccessible(page, 'scim-setup');

  /** Sends what an identity provider would. @param {string} path @param {object} resource @returns {Promise<any>} */
  const create = async (path, resource) => (
    await fetch(`${baseUrl}/${path}`, { method: 'POST', headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(resource) })).json();
  const { id } = await create('Users', { userName: 'lena@example.com', displayName: 'Lena <b>Berg</b>' });
  await create('Groups', { displayName: 'Late Shift', members: [{ value: id }] });

  await page.getByRole('link', { name: 'Choose the teams and roles of groups' }).click();
  await waitVisible(page.getByRole('link', { name: 'Late Shift' }));
  await assertAccessible(page, 'scim-groups');
  await page.getByRole('link', { name: 'Late Shift' }).click();
  await waitVisible(page.getByText('The identity provider sets this group’s name and members.'));
  await page.getByLabel('Role', { exact: true }).selectOption('supervisor');
  await assertAccessible(page, 'scim-group');
  await save();

  await page.goto(`${home}/#users`);
  await page.getByRole('link', { name: 'Lena <b>Berg</b>' }).click();
  await waitVisible(page.getByText('Their groups set their role. Groups: Late Shift'));
  assert.equal(await page.getByLabel('Role', { exact: true }).inputValue(), 'supervisor');
  await assertAccessible(page, 'scim-user');

  await page.goto(`${home}/#configuration/scim`);
  await page.getByLabel('Users that SCIM may manage').selectOption('disabled');
  await save();
  assert.equal((await create('Users', { userName: 'tom@example.com' })).status, '403');
});

// Tests what all sections share: each role's navigation, former addresses, an upgrade and an outage of the desk server, and an expired session.
import assert from 'node:assert/strict';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);

/** @param {import('playwright-core').Page} page */
async function sectionsOf(page) {
  await waitVisible(page.getByRole('status').getByText('Live'));
  return (await page.getByRole('navigation', { name: 'Navigation' }).getByRole('link').allInnerTexts()).join(', ');
}

await runScenario(async () => {
  const page = await visit(browser, `${home}/#wall`);
  const sectionsByUser = {
    anna: 'Desk, Wallboard, Quality',
    'aldo@acme': 'Contacts, Campaigns, Quality',
    vera: 'Supervisor, Wallboard, Contacts, Campaigns, Reports',
    otto: 'Supervisor, Wallboard, Contacts, Campaigns, Reports, Users, IVR, Configuration, System health',
  };
  for (const [user, sections] of Object.entries(sectionsByUser)) {
    await logIn(page, user, 'a-secret');
    assert.equal(await sectionsOf(page), sections, user);
    await waitVisible(page.locator('[aria-current="page"]').getByText(sections.includes('Wallboard') ? 'Wallboard' : 'Contacts'));
    if (user !== 'otto') await page.getByRole('button', { name: 'Log out' }).click();
  }

  // After an upgrade, the server no longer has the files of this page's release.
  await page.route('**/users-page-*.js', (route) => route.fulfill({ status: 404 }), { times: 1 });
  await Promise.all([page.waitForEvent('load'), page.getByRole('link', { name: 'Users' }).click()]);
  await page.getByRole('button', { name: 'Add user' }).click();

  const name = page.getByLabel('Name', { exact: true });
  await name.fill('nora');
  await page.getByRole('link', { name: 'Reports' }).click();
  await page.getByRole('button', { name: 'Keep editing' }).click();
  assert.equal(await name.inputValue(), 'nora');

  // The session ends while the form is unsaved.
  await page.evaluate(() => fetch('/api/Desk/EndSession', { method: 'POST', headers: { 'content-type': 'application/json' } }));
  const login = page.getByRole('dialog', { name: 'Log in' });
  await login.getByLabel('Username').fill('otto');
  await login.getByLabel('Password').fill('a-secret');
  await login.getByRole('button', { name: 'Log in' }).click();
  await waitVisible(name);
  assert.equal(await name.inputValue(), 'nora');

  await page.getByRole('link', { name: 'Reports' }).click();
  await page.getByRole('button', { name: 'Discard changes' }).click();
  await waitVisible(page.getByRole('heading', { name: 'Reports', level: 1 }));

  // A section that fails to load during an outage appears by itself after the next live update.
  await page.evaluate(() => sessionStorage.removeItem('reloaded-at'));
  for (const url of ['**/contacts-page-*.js', `${home}/`]) await page.route(url, (route) => route.abort(), { times: 1 });
  await Promise.all([page.waitForEvent('load'), page.getByRole('link', { name: 'Contacts', exact: true }).click()]);
  await waitVisible(page.getByRole('heading', { level: 1 }));
});

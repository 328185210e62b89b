// Tests what all sections share: each role's navigation, Quick find, the Back button, former addresses, an upgrade and an outage of the desk server, and an expired session.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);

/** @param {import('playwright-core').Page} page */
async function sectionsOf(page) {
  await waitVisible(page.getByRole('status').getByText('Live'));
  return (await page.getByRole('navigation', { name: 'Navigation' }).getByRole('link').allInnerTexts()).join(', ');
}

/** Types into Quick find, and returns its results. @param {import('playwright-core').Page} page @param {string} text */
async function find(page, text) {
  await page.getByRole('combobox', { name: 'Quick find' }).waitFor();
  await page.keyboard.press('Control+k');
  await page.keyboard.insertText(text);
  const list = page.getByRole('search').locator('[role="listbox"][aria-busy="false"]');
  await list.waitFor({ state: 'attached' });
  return (await list.getByRole('option').allTextContents()).map((result) => result.replace(/ · [^·]*\d:\d\d$/, ''));
}

/** @param {import('playwright-core').Page} page */
async function checkQuickFind(page) {
  /** @param {string} text @param {string[]} results @param {RegExp} route */
  async function jump(text, results, route) {
    assert.deepEqual(await find(page, text), results);
    await page.keyboard.press('Enter');
    await page.waitForURL(route);
  }

  // The other tenant's queue is not among the results.
  const services = ['Customer Service Queue · support', 'Service menu IVR flow · front', 'Service hotline Phone number · +493055500'];
  await jump('SERVICE', services, /#supervisor\/queues\/support$/);
  await jump('lindq', ['Anna Lindqvist Agent · anna', 'Anna Lindqvist User settings · anna'], /#supervisor\/agents\/anna$/);
  await jump('service menu', services.slice(1, 2), /#ivr\/front$/);
  await jump('holiday', ['Holidays Configuration'], /#configuration\/calendars$/);
  await jump('040 123', ['+4940123456 Active call'], /#contacts\/[0-9a-f]{16}$/);
  const callId = page.url().slice(-16);

  await requestStep('hang up');
  await jump('030 555 00', services.slice(2), /#configuration\/numbers\/%2B493055500$/);
  await jump(callId.toUpperCase(), [`${callId} Call`], new RegExp(`#contacts/${callId}$`));
  await jump('+49 40 123456', ['+4940123456 Call'], new RegExp(`#contacts/${callId}\\?contact=`));
  assert.deepEqual(await find(page, '<b>nothing'), []);
  await assertAccessible(page, 'quick-find');
  await page.keyboard.press('Escape');
}

/** Back must return to the list and its search, even after the user has once refused to leave the form. @param {import('playwright-core').Page} page */
async function checkBackButton(page) {
  await page.getByRole('link', { name: 'Users' }).click();
  await page.getByRole('searchbox').fill('lindq');
  await page.getByRole('row', { name: /Anna/ }).getByRole('link').first().click();
  const extension = page.getByLabel('Extension', { exact: true });
  await extension.fill('21');
  await page.goBack();
  await page.getByRole('button', { name: 'Keep editing' }).click();
  await page.waitForURL(/#users\/anna$/);

  await extension.fill('');
  await page.goBack();
  await page.waitForURL(/#users\?search=lindq$/);
  assert.equal(await page.getByRole('searchbox').inputValue(), 'lindq');
}

await runScenario(async () => {
  const page = await visit(browser, `${home}/#wall`);
  const sectionsByUser = {
    anna: 'Desk, Wallboard, My shifts, Quality',
    'aldo@acme': 'Campaigns, Contacts, Reports, Quality, Audit log, Access review',
    vera: 'Supervisor, Wallboard, Campaigns, Contacts, Reports, Planning',
    otto: 'Supervisor, Wallboard, Campaigns, Contacts, Reports, Planning, Users, IVR, Configuration, Access review, System health',
  };
  for (const [user, sections] of Object.entries(sectionsByUser)) {
    await logIn(page, user, 'a-secret');
    assert.equal(await sectionsOf(page), sections, user);
    await waitVisible(page.locator('[aria-current="page"]').getByText(sections.includes('Wallboard') ? 'Wallboard' : 'Contacts'));
    if (user !== 'otto') await page.getByRole('button', { name: 'Log out' }).click();
  }

  await page.route('**/alert-banner-*.js', (route) => route.fulfill({ status: 404 }), { times: 1 });
  await page.reload();
  const missingPart = page.getByRole('alert').filter({ hasText: 'A part of this page did not load.' });
  await Promise.all([page.waitForEvent('load'), missingPart.getByRole('button', { name: 'Reload' }).click()]);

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

  await checkQuickFind(page);
  await checkBackButton(page);
});

// Tests the SSO settings, authenticator apps and required SSO. The argument is the port of the SSO provider.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';
import { serve } from './provider.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = '', ssoPort] = process.argv.slice(2);
const SETTINGS = `${home}/#configuration/login`;
const STEP_MS = 30_000;
const browser = await launchWithTone(440);
await serve(Number(ssoPort), `${home}/log-in`, 'hush');

/** @param {Page | import('playwright-core').Locator} scope @param {string} name */
const press = (scope, name) => scope.getByRole('button', { name, exact: true }).click();

/** Returns the code of an authenticator app (RFC 6238). @param {string} seed the seed in Base32 @param {number} atMs */
function totp(seed, atMs) {
  const bits = [...seed].map((letter) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(letter).toString(2).padStart(5, '0')).join('');
  const key = Buffer.from((bits.match(/.{8}/g) ?? []).map((byte) => parseInt(byte, 2)));
  const counter = Buffer.alloc(8);
  counter.writeUInt32BE(Math.floor(atMs / STEP_MS), 4);
  const digest = createHmac('sha1', key).update(counter).digest();
  return String((digest.readUInt32BE(digest.readUInt8(19) & 15) & 0x7fffffff) % 1_000_000).padStart(6, '0');
}

/** @param {Page} page @param {string} code */
async function enterCode(page, code) {
  await page.getByLabel('Code', { exact: true }).fill(code);
  await press(page, 'Log in');
}

/** Returns the seed. @param {Page} page */
async function setUpApp(page) {
  await waitVisible(page.getByRole('img', { name: 'QR code' }));
  const seed = (await page.locator('.totp-seed').innerText()).replaceAll(' ', '');
  await assertAccessible(page, 'totp-enrolment');
  await enterCode(page, totp(seed, 0));
  await waitVisible(page.getByText('The code is incorrect'));
  await enterCode(page, totp(seed, Date.now()));
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
  return seed;
}

/** @param {Page} page @param {string} user @param {string} action */
async function chooseInAccountMenu(page, user, action) {
  await page.goto(`${home}/#users/${user}`);
  await page.reload();
  await press(page, 'Account');
  await press(page, action);
}

/** @param {Page} ada */
async function storesAndTestsTheSsoSecret(ada) {
  await press(ada, 'Test SSO');
  await waitVisible(ada.getByRole('alert').getByText(/secret/));
  await press(ada, 'Store the client secret');
  await ada.getByRole('dialog').getByLabel('Client secret').fill('hush');
  await press(ada.getByRole('dialog'), 'Store');
  await waitVisible(ada.getByText('The client secret was stored.'));
  await press(ada, 'Test SSO');
  await waitVisible(ada.getByText(`its login page is http://localhost:${ssoPort}/auth`));
}

/** Returns the admin's seed. @param {Page} ada */
async function requiresAnAuthenticatorApp(ada) {
  await press(ada, 'Set up: Login policy');
  await ada.getByLabel('Require an authenticator app').check();
  await press(ada, 'Save');
  await waitVisible(ada.getByText('you could not log in with your password any more'));
  await ada.getByLabel('Let SIP passwords log in').check();
  await assertAccessible(ada, 'login-settings');
  await press(ada, 'Save');
  await waitVisible(ada.getByRole('heading', { name: 'Cordboard', level: 1 }));
  return setUpApp(await logIn(ada, 'ada'));
}

/** @param {Page} ada */
async function invitedUserSetsUpAnAppThatTheAdminResets(ada) {
  await chooseInAccountMenu(ada, 'tom', 'Create an invitation link');
  const tom = await visit(browser, await ada.getByRole('dialog').getByRole('textbox').inputValue());
  await ada.keyboard.press('Escape');
  for (const index of [0, 1]) await tom.locator('[autocomplete="new-password"]').nth(index).fill('lantern gravel oboe');
  await tom.keyboard.press('Enter');
  await setUpApp(tom);

  await chooseInAccountMenu(ada, 'tom', 'Reset the authenticator app');
  await press(ada.getByRole('dialog'), 'Reset the authenticator app');
  await logIn(tom, 'tom', 'lantern gravel oboe');
  await waitVisible(tom.getByRole('heading', { name: 'Set up an authenticator app' }));
  await tom.context().close();
}

/** @param {Page} ada @param {string} seed */
async function requiresSso(ada, seed) {
  await ada.goto(SETTINGS);
  await ada.getByLabel('Require SSO').check();
  await ada.getByLabel('Emergency accounts').fill('ada');
  await press(ada, 'Save');
  await waitVisible(ada.getByText(/Saved as version/));

  await press(ada, 'Log out');
  await waitVisible(ada.getByRole('button', { name: 'Log in with Acme' }));
  assert.equal(await ada.getByLabel('Password').count(), 0, 'the password form is hidden');
  await assertAccessible(ada, 'sso-required');
  await press(ada, 'Use an emergency account');
  await logIn(ada, 'tom', 'lantern gravel oboe');
  await waitVisible(ada.getByRole('alert'));
  await logIn(ada, 'ada');
  // The current code may be the one that she has already used.
  await enterCode(ada, totp(seed, Date.now() + STEP_MS));
  await waitVisible(ada.getByRole('button', { name: 'Log out' }));
}

/** @param {Page} ada */
async function unlinksSsoAccounts(ada) {
  const tom = await visit(browser, home);
  await press(tom, 'Log in with Acme');
  await tom.getByLabel('Who are you?').fill('tom');
  await press(tom, 'Continue');
  await waitVisible(tom.getByRole('button', { name: 'Log out' }));
  await chooseInAccountMenu(ada, 'tom', 'Unlink the SSO account');
  await press(ada.getByRole('dialog'), 'Unlink the SSO account');
  await waitVisible(tom.getByRole('button', { name: 'Log in with Acme' }));

  await ada.goto(SETTINGS);
  await press(ada, 'Unlink all SSO accounts');
  await press(ada.getByRole('dialog'), 'Unlink all SSO accounts');
  await waitVisible(ada.getByText('All SSO accounts were unlinked.'));
}

await runScenario(async () => {
  const ada = await logIn(await visit(browser, SETTINGS), 'ada');
  await storesAndTestsTheSsoSecret(ada);
  const seed = await requiresAnAuthenticatorApp(ada);
  await invitedUserSetsUpAnAppThatTheAdminResets(ada);
  await requiresSso(ada, seed);
  await unlinksSsoAccounts(ada);
});
// Exit explicitly, because nodes keep their connections to the provider open for a while.
process.exit();

// Tests SSO login in a real browser: node log-in.mjs http://127.0.0.1:PORT PROVIDER_PORT. While the first user is at the provider,
// it prints `please: away` and waits for a line of input, so that the test can stop processes. It exits with 0 on success.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { assertAccessible } from './accessible.mjs';
import { open } from './chromium.mjs';
import { serve } from './provider.mjs';

const [home = '', port] = process.argv.slice(2);
const close = await serve(Number(port), `${home}/log-in`, 'hush');
const browser = await open();

/** Starts an SSO login in a new browser context and stops at the provider's form. @param {string} address */
async function startLogin(address = home) {
  const page = await (await browser.newContext({ locale: 'en-GB' })).newPage();
  page.on('pageerror', (error) => { throw error; });
  await page.goto(address);
  await page.getByRole('button', { name: 'Log in with Acme' }).click();
  await page.getByLabel('Who are you?').waitFor();
  return page;
}

/** @param {import('playwright-core').Page} page @param {string} name */
async function logInAs(page, name) {
  await page.getByLabel('Who are you?').fill(name);
  await page.getByRole('button', { name: 'Continue' }).click();
}

/** @param {import('playwright-core').Page} page @param {string} text */
const waitForAlert = (page, text) => page.getByRole('alert').getByText(text).waitFor();

try {
  const anna = await startLogin(`${home}/#wallboard`);
  console.log('please: away');
  await once(process.stdin, 'data');
  await logInAs(anna, 'anna');
  await anna.getByRole('region', { name: 'Support' }).waitFor();
  assert.equal(anna.url(), `${home}/#wallboard`, 'the login must return to the requested page, without the authorization code in the URL');
  const cookies = await anna.context().cookies(home);
  assert.deepEqual(cookies.map(({ name, httpOnly, sameSite }) => [name, httpOnly, sameSite]), [['cordboard', true, 'Strict']]);
  await anna.reload();
  await anna.getByRole('button', { name: 'Log out' }).click();
  await anna.getByRole('button', { name: 'Log in with Acme' }).waitFor();
  assert.deepEqual(await anna.context().cookies(home), [], 'logging out must delete the session cookie');
  await assertAccessible(anna, 'log-in');

  // The SSO button appears even if the first request for it fails.
  await anna.route('**/ListLogIns', (route) => route.abort(), { times: 1 });
  await anna.reload();
  await anna.getByRole('button', { name: 'Log in with Acme' }).waitFor();

  const unknownUser = await startLogin();
  await logInAs(unknownUser, 'zoe');
  await waitForAlert(unknownUser, 'has no Cordboard user. Ask an administrator to add this user: zoe');
  await assertAccessible(unknownUser, 'log-in with a refusal');

  // The first account keeps the agent until an admin resets the binding.
  const secondAccount = await startLogin();
  await logInAs(secondAccount, 'anna#2');
  await waitForAlert(secondAccount, 'another account already logs in as this agent');
  console.log('please: reset');
  await once(process.stdin, 'data');
  const afterReset = await startLogin();
  await logInAs(afterReset, 'anna#2');
  await afterReset.getByRole('button', { name: 'Log out' }).click();

  const mapped = await startLogin();
  await logInAs(mapped, 'b.ivanov');
  await mapped.getByRole('button', { name: 'boris' }).waitFor();
  await Promise.all([anna, unknownUser, secondAccount, afterReset, mapped].map((page) => page.context().close()));

  const denied = await startLogin();
  await logInAs(denied, '');
  await waitForAlert(denied, 'SSO login failed.');

  // Login CSRF: a forwarded redirect URL must not log the recipient in as its sender.
  const sender = await startLogin();
  const redirect = sender.waitForRequest((request) => request.url().startsWith(`${home}/log-in?`));
  await logInAs(sender, 'b.ivanov');
  const link = (await redirect).url();
  const victim = await (await browser.newContext({ locale: 'en-GB' })).newPage();
  await victim.goto(link);
  await waitForAlert(victim, 'The SSO login was interrupted or timed out.');
  assert.deepEqual(await victim.context().cookies(home), []);
} finally {
  await browser.close();
  close();
}
// Exit explicitly, because nodes keep their connections to the provider open for a while.
process.exit();

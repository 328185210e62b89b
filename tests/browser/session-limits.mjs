// Tests the idle timeout and the end of a session under a login policy: node session-limits.mjs http://127.0.0.1:PORT 'SSO_PORT [real-time]'.
// The shortest timeout is five minutes, so the usual variant moves the browser's clock and checks what the page reports.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, requestStep, runScenario, visit, waitVisible } from './people.mjs';
import { serve } from './provider.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = '', settings = ''] = process.argv.slice(2);
const [ssoPort, variant] = settings.split(' ');
const IDLE_TIMEOUT_MS = 300_000;
const IDLE_WARNING = 'You will be logged out within a minute';
const browser = await launchWithTone(700);
await serve(Number(ssoPort), `${home}/log-in`, 'hush');

/** @param {string} name */
async function logInWithSso(name) {
  const page = await visit(browser, home);
  await page.getByRole('button', { name: 'Log in with Acme' }).click();
  await page.getByLabel('Who are you?').fill(name);
  await page.getByRole('button', { name: 'Continue' }).click();
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
  return page;
}

/** @param {Page} page */
async function becomeReady(page) {
  await waitVisible(page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  await page.getByRole('button', { name: 'Ready' }).click();
  await waitVisible(page.getByText('Waiting for a call.'));
}

/** @param {Page} page */
async function answerCall(page) {
  await requestStep('a customer calls');
  await page.getByRole('region', { name: 'Call', exact: true }).getByRole('button', { name: 'Answer' }).click();
  await waitVisible(page.getByRole('button', { name: 'Hold' }));
}

/** Moves the page's clock by four minutes, and returns the idle time that its next renewal reports. @param {Page} page */
async function idleSecondsAfterPause(page) {
  const renewal = page.waitForRequest('**/api/Desk/GetSession');
  await page.evaluate(() => {
    const { now } = Date;
    Date.now = () => now() + 240_000;
  });
  const request = await renewal;
  await request.response();
  return request.postDataJSON().idle_seconds;
}

/** Makes the next renewal say that a limit is half a minute away. @param {Page} page @param {'until_ms' | 'ends_at_ms'} limit */
async function approach(page, limit) {
  await page.route('**/api/Desk/GetSession', async (route) => {
    const session = await (await route.fetch()).json();
    await route.fulfill({ json: { ...session, [limit]: session.at_ms + 30_000 } });
  }, { times: 1 });
  await idleSecondsAfterPause(page);
}

/** @param {Page} nora @param {Page} otto */
async function withMovedClock(nora, otto) {
  assert.ok(await idleSecondsAfterPause(otto) >= 240, 'an open page alone is no activity');
  await approach(otto, 'until_ms');
  await waitVisible(otto.getByText(IDLE_WARNING));
  const [renewal] = await Promise.all([otto.waitForRequest('**/api/Desk/GetSession'), otto.getByRole('button', { name: 'Stay logged in' }).click()]);
  assert.equal(renewal.postDataJSON().idle_seconds, 0);
  await otto.getByText(IDLE_WARNING).waitFor({ state: 'hidden' });

  await answerCall(nora);
  assert.equal(await idleSecondsAfterPause(nora), 0, 'a call is activity');
  await approach(nora, 'ends_at_ms');
  await waitVisible(nora.getByText('Your session ends at'));
  await assertAccessible(nora, 'session-warning');
}

/** @param {Page} nora @param {Page} otto */
async function inRealTime(nora, otto) {
  await otto.getByText(IDLE_WARNING).waitFor({ timeout: IDLE_TIMEOUT_MS });
  await otto.getByText('Your session has ended.').waitFor({ timeout: IDLE_TIMEOUT_MS });
  // Nora has waited for longer than the timeout, without any input.
  await sleep(15_000);
  await answerCall(nora);
}

/** A redirect to the provider would unload the page with the call. @param {Page} nora */
async function logsInAgainWithSsoDuringTheCall(nora) {
  await nora.evaluate(() => fetch('/api/Desk/EndSession', { method: 'POST', headers: { 'content-type': 'application/json' } }));
  const dialog = nora.getByRole('dialog', { name: 'Log in' });
  await waitVisible(dialog.getByText('Your call is still connected.'));
  await requestStep('the customer hears the agent');

  await nora.evaluate(() => Reflect.set(window, 'isSamePage', true));
  // The provider still knows her, so its window closes by itself.
  await dialog.getByRole('button', { name: 'Log in with Acme' }).click();
  await waitVisible(nora.getByRole('button', { name: 'Hold' }));
  assert.equal(await nora.evaluate('window.isSamePage'), true);
  await requestStep('the customer hears the agent');
}

await runScenario(async () => {
  const nora = await logInWithSso('nora');
  await becomeReady(nora);
  const otto = await logInWithSso('otto');
  await (variant === 'real-time' ? inRealTime : withMovedClock)(nora, otto);
  await logsInAgainWithSsoDuringTheCall(nora);
});
// Exit explicitly, because nodes keep their connections to the provider open for a while.
process.exit();

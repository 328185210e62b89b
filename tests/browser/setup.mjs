// Takes an empty centre to an answered call with the guided setup, and then creates a tenant. The argument is the port of a carrier.
import assert from 'node:assert/strict';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [address = '', carrierPort = ''] = process.argv.slice(2);

/** @param {Page | import('playwright-core').Locator} scope @param {string} name */
const press = (scope, name) => scope.getByRole('button', { name, exact: true }).click();
/** @param {Page} page @param {string} label */
const field = (page, label) => page.getByLabel(label, { exact: true });
/** @param {Page} page @param {string} name */
const region = (page, name) => page.getByRole('region', { name, exact: true });
/** @param {Page} page @param {string} name */
const openStep = (page, name) => page.getByRole('navigation', { name: 'Steps' }).getByRole('link', { name }).click();
/** Reads a stored document. @param {Page} page @param {string} path @returns {Promise<Record<string, any>>} */
const stored = (page, path) => page.evaluate(async (url) => (await fetch(url)).json(), `/api/v1/config/${path}`);

/** Saves a step, and waits for the next. @param {Page} page @param {string} next */
async function continueTo(page, next, button = 'Save and continue') {
  await press(page, button);
  await waitVisible(page.getByRole('heading', { name: next, exact: true }));
}

/** @param {Page} page */
async function connectCarrier(page) {
  await field(page, 'Country').selectOption({ label: 'Australia' });
  assert.equal(await field(page, 'Time zone').inputValue(), '', 'a country with several times gets no proposal');
  await field(page, 'Country').selectOption({ label: 'Germany' });
  assert.equal(await field(page, 'Time zone').inputValue(), 'Europe/Berlin');
  await assertAccessible(page, 'setup-location');
  await continueTo(page, 'SIP trunk');
  const centre = await stored(page, 'centres/main');
  assert.deepEqual([centre['calls_out_deny'], centre['external_call_minutes_max']], [['premium'], 240]);
  assert.deepEqual(centre['login_policy'], { allow_sip_passwords: true }, 'the admin has only a SIP password');

  await page.getByLabel(/^Registration/).check();
  await field(page, 'Host').fill('127.0.0.1');
  await field(page, 'Port').fill(carrierPort);
  await field(page, 'Username').fill('493055500');
  await field(page, 'SIP password').fill('carrier-secret');
  await press(page, 'Save and check');
  await waitVisible(region(page, 'Status').getByText(/503/));
  await assertAccessible(page, 'setup-trunk');
  const { login, registration } = await stored(page, 'trunks/carrier');
  assert.deepEqual([login.realm, registration.aor], ['127.0.0.1', 'sip:493055500@127.0.0.1']);

  await requestStep('the carrier recovers');
  await page.getByLabel(/^IP authentication/).check();
  await waitVisible(page.getByText(/Ask your carrier to send calls to: 127\.[\d.]+:\d+/));
  await press(page, 'Save and check');
  await continueTo(page, 'Phone number', 'Continue');
}

/** @param {Page} page */
async function routeNumber(page) {
  await field(page, 'Phone number').fill('030 555 00');
  await field(page, 'Queue for its calls').fill('Büro Süd');
  await assertNoOverflow(page, 'setup-number');
  await continueTo(page, 'Business hours');

  // Nothing stores the progress, so a new login finds it in the configuration. The trunk has no addresses yet.
  await page.goto(address);
  await waitVisible(page.getByText('2 of 7 steps done'));
  await page.waitForURL(/#setup\/trunk$/);
  await openStep(page, 'Business hours');
  await waitVisible(field(page, 'Until'));
  await assertAccessible(page, 'setup-hours');
  await field(page, 'Open around the clock').check();
  await continueTo(page, 'Queue');
  await waitVisible(field(page, 'Outside business hours'));
  await assertNoOverflow(page, 'setup-queue');
  await continueTo(page, 'Agents');
  const { title, schedule, closed } = await stored(page, 'queues/buero-sued');
  assert.deepEqual([title, schedule, closed], ['Büro Süd', 'office-hours', { voicemail: { queue: 'buero-sued' } }]);
}

/** @param {Page} page */
async function staffQueue(page) {
  await page.getByLabel('I answer calls myself').check();
  await waitVisible(page.getByRole('link', { name: 'Ada Byron' }));
  await field(page, 'Name').fill('Юлия Орлова');
  await press(page, 'Add and invite');
  await waitVisible(page.getByRole('dialog').getByText('No mail server is set up'));
  await press(page.getByRole('dialog'), 'Close');
  await waitVisible(page.getByRole('link', { name: 'Юлия Орлова' }));
  assert.deepEqual((await stored(page, 'agents/yuliya-orlova'))['queues'], [{ name: 'buero-sued' }]);
  await assertAccessible(page, 'setup-users');
  await continueTo(page, 'Test call', 'Continue');
}

/** @param {Page} page */
async function makeTestCalls(page) {
  const rejections = region(page, 'Rejected calls');
  await requestStep('call +493055500');
  const rejection = await rejections.getByText(/which no trunk listed/).innerText();
  await assertAccessible(page, 'setup-test');
  await rejections.getByRole('link', { name: 'SIP trunk' }).click();
  await field(page, 'Accept calls from').fill(/127(\.\d+){3}/.exec(rejection)?.[0] ?? '');
  await press(page, 'Save and check');
  await waitVisible(page.getByText('6 of 7 steps done'));
  await openStep(page, 'Test call');

  await requestStep('call 55501');
  await waitVisible(rejections.getByText('The carrier sent a call to 55501'));
  await rejections.getByRole('link', { name: 'Add phone number' }).click();
  await continueTo(page, 'Test call');

  await requestStep('call 55501');
  await waitVisible(page.getByText('A call has arrived and is waiting'));
  await press(page, 'Ready');
  await press(page, 'Answer');
  await waitVisible(page.locator('.agent-state[data-state="talking"]'));
  await press(page, 'Hang up');
  await requestStep('the agent has hung up');
  await page.getByRole('link', { name: 'Setup', exact: true }).click();
  await waitVisible(page.getByText('Your centre has answered its first call.'));
  await waitVisible(page.getByText('7 of 7 steps done'));
  await assertAccessible(page, 'setup-finished');

  await page.goto(address);
  await waitVisible(page.locator('[data-section="supervisor"]'));
}

/** @param {Page} page */
async function addNumberAgain(page) {
  await page.goto(`${address}/#setup/number?add=%2B493055500`);
  await press(page, 'Save and continue');
  await waitVisible(page.getByRole('dialog').getByText('This is the same phone number as 03055500.'));
  await press(page.getByRole('dialog'), 'Cancel');
  assert.equal((await page.request.get(`${address}/api/v1/config/numbers/%2B493055500`)).status(), 404);
}

/** @param {Page} page */
async function createTenant(page) {
  await page.goto(`${address}/#configuration/tenants`);
  await press(page, 'Add tenant');
  await field(page, 'Name').fill('Acme GmbH');
  await field(page, 'Full name').fill('Jörg Weiß');
  await field(page, 'Password').fill('first-secret');
  await assertAccessible(page, 'tenant-form');
  await press(page, 'Save');
  await waitVisible(page.getByText('Its administrator logs in as “joerg-weiss@acme-gmbh”.'));
  assert.equal((await page.request.get(`${address}/api/v1/config/agents/joerg-weiss`)).status(), 404, 'the default tenant must not see the new admin');
}

await runScenario(async () => {
  const browser = await launchWithTone(440);
  const page = await logIn(await visit(browser, address), 'ada');
  for (const step of [connectCarrier, routeNumber, staffQueue, makeTestCalls, addNumberAgain, createTenant]) await step(page);

  const tenant = await logIn(await visit(browser, address), 'joerg-weiss@acme-gmbh', 'first-secret');
  await waitVisible(tenant.getByText('0 of 7 steps done'));
  await press(tenant.getByRole('main'), 'Change password');
  await field(tenant, 'Current password').fill('first-secret');
  for (const index of [0, 1]) await tenant.locator('[autocomplete="new-password"]').nth(index).fill('lantern gravel oboe');
  await press(tenant.getByRole('dialog'), 'Change password');
  await tenant.getByText('You log in with your SIP password.').waitFor({ state: 'hidden' });
  await field(tenant, 'Country').selectOption({ label: 'Germany' });
  await continueTo(tenant, 'SIP trunk');
  assert.deepEqual((await stored(tenant, 'centres/acme-gmbh'))['login_policy'], {});
  await waitVisible(tenant.getByText('only the operator of this Cordboard cluster can connect a carrier'));
  await assertNoOverflow(tenant, 'setup-tenant');
});

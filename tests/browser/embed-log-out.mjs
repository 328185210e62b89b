// Tests the embedded phone on a computer that agents share: node embed-log-out.mjs http://127.0.0.1:PORT CRM_PORT.
import assert from 'node:assert/strict';
import { launchStrictChromium, serveCrm } from './crm.mjs';
import { logIn, requestStep, runScenario } from './people.mjs';

const [home = '', settings = ''] = process.argv.slice(2);
const crm = await serveCrm(home, settings.split(' ')[0] ?? '');
const { context, newPage } = await launchStrictChromium();
context.on('weberror', (error) => { throw error.error(); });
const page = await newPage();
const frame = page.frameLocator('iframe');

/** @param {string} condition a condition that begins with a field of the phone's state */
const waitForState = (condition) => page.waitForFunction(`globalThis.phone?.state?.${condition}`, undefined, { polling: 50 });

async function openLoginWindow() {
  const [popup] = await Promise.all([context.waitForEvent('page'), frame.getByRole('button', { name: 'Log in' }).click()]);
  return popup;
}

async function refusesThePreviousAgent() {
  await page.goto(`${crm.url}/?user=Anna`);
  await logIn(await openLoginWindow(), 'anna');
  await waitForState('agent?.name === "anna"');

  // Anna has left without logging out.
  await page.goto(`${crm.url}/?user=boris`);
  await waitForState('agent === null');
  const popup = await openLoginWindow();
  await popup.getByRole('alert').getByText('This phone belongs to boris.').waitFor();
  await popup.close();
  assert.equal(await page.evaluate('phone.setStatus("ready").catch((error) => error.code)'), 'Unauthenticated');
}

async function logsOut() {
  await page.goto(crm.url);
  // The desk's cookie is still valid, so the window needs no password.
  await frame.getByRole('button', { name: 'Log in' }).click();
  await waitForState('agent?.name === "anna"');
  await page.evaluate('phone.logOut()');
  assert.equal(await page.evaluate('phone.state.agent'), null);
  await page.evaluate('phone.logOut()');

  for (const address of [`${crm.url}/?user=anna`, crm.url]) {
    await page.goto(address);
    await waitForState('agent === null');
  }
  await logIn(await openLoginWindow(), 'anna');
  await waitForState('phone === "ready"');
}

async function callOutlastsTheLogout() {
  await page.evaluate('phone.setStatus("ready")');
  await requestStep('a customer calls');
  await waitForState('phone === "ringing" && location.search');
  await frame.getByRole('button', { name: 'Answer' }).click();
  await waitForState('calls[0]?.state === "connected"');

  await page.evaluate('phone.logOut()');
  await frame.getByText('Your call is still connected.').waitFor();
  await requestStep('the customer hears anna');
  await logIn(await openLoginWindow(), 'anna');
  await waitForState('calls.length === 1');
  await requestStep('the customer hears anna');
}

await runScenario(async () => {
  await refusesThePreviousAgent();
  await logsOut();
  await callOutlastsTheLogout();
});

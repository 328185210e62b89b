// Tests the embedded phone in the example CRM: node embed.mjs http://127.0.0.1:PORT 'CRM_PORT SSO_PORT [full]'. Anna is an admin.
// The full variant adds SSO and the slow cases.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { assertAccessible, assertNoViolations } from './accessible.mjs';
import { assertCookiesBlocked, EXAMPLE, launchStrictChromium, serveCrm } from './crm.mjs';
import { logIn, requestStep, runScenario } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = '', settings = ''] = process.argv.slice(2);
const [crmPort = '', ssoPort, variant] = settings.split(' ');
const isFull = variant === 'full';
const crm = await serveCrm(home, crmPort);
const { context, newPage } = await launchStrictChromium();
context.on('weberror', (error) => { throw error.error(); });

/** @param {string} url */
async function openTab(url) {
  const page = await newPage();
  await page.goto(url);
  return page;
}

const frameOf = (/** @type {Page} */ page) => page.frameLocator('iframe');
/** @param {Page} page @param {string} condition a condition that begins with a field of the phone's state */
const waitForState = (page, condition) => page.waitForFunction(`globalThis.phone?.state?.${condition}`, undefined, { polling: 50 });
/** Calls a method of the phone, and returns the code of its error. @param {Page} page @param {string} call */
const errorOf = (page, call) => page.evaluate(`phone.${call}.then(() => 'none', (error) => error.code)`);
/** @param {Page} page @param {string} state */
const waitForDeskPhone = (page, state) => page.locator(`[data-phone="${state}"]`).waitFor();
/** @param {string} method @param {string} token */
const callApi = (method, token, body = {}) => fetch(`${home}/api/${method}`, {
  method: 'POST', headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` }, body: JSON.stringify(body),
});

/** Clicks a button that opens a window, and returns that window. @param {import('playwright-core').Locator} button */
async function openWindow(button) {
  const [opened] = await Promise.all([context.waitForEvent('page'), button.click()]);
  return opened;
}

/** Tries to list another origin as the page's user, and returns the field that is refused. @param {Page} page */
function fieldRefusedTo(page) {
  return page.evaluate(async () => {
    const post = async (/** @type {string} */ method, /** @type {object} */ body) => (
      await fetch(`/api/Admin/${method}`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) })).json();
    const { yaml } = await post('GetDocuments', { kind: 'Centre', name: 'main' });
    const text = yaml.replace(/(embed_origins:[^]*?)localhost/, '$1other.localhost');
    return (await post('Apply', { files: [{ name: 'centre.yaml', text }] })).errors[0]?.field;
  });
}

/** Logs in with SSO, at a provider that separates its window from the opener. @param {Page} popup */
async function logInWithSso(popup) {
  await logIn(popup, 'otto');
  await popup.getByRole('alert').getByText('This account cannot use the phone').waitFor();
  assert.equal(await fieldRefusedTo(popup), 'embed_origins', 'only an admin may list an origin');
  await assertAccessible(popup, 'embed-login');

  const { serve } = await import('./provider.mjs');
  await serve(Number(ssoPort), `${home}/log-in`, 'hush');
  const provider = await openWindow(popup.getByRole('button', { name: 'Log in with Acme' }));
  await provider.getByLabel('Who are you?').fill('anna');
  await Promise.all([provider.waitForEvent('close'), provider.getByRole('button', { name: 'Continue' }).click({ noWaitAfter: true })]);
}

/** Returns the frame's token. @param {Page} page */
async function logsInThroughPopup(page) {
  await waitForState(page, 'agent === null');
  await assertCookiesBlocked(page.frames()[1]);
  assert.equal(await errorOf(page, 'dial("+442079460101")'), 'Unauthenticated');

  const popup = await openWindow(frameOf(page).getByRole('button', { name: 'Log in' }));
  const [request] = await Promise.all([page.waitForRequest('**/api/Desk/GetDisposition'), popup.waitForEvent('close'), isFull ? logInWithSso(popup) : logIn(popup, 'anna')]);
  await waitForState(page, 'phone === "ready"');
  return request.headers()['authorization']?.replace('Bearer ', '') ?? '';
}

/** @param {string} token */
async function tokenHasOnlyTheAgentRole(token) {
  const session = await callApi('Desk/GetSession', token);
  assert.equal(session.headers.get('set-cookie'), null);
  assert.equal((await session.json()).role, 'agent');
  assert.equal((await callApi('Admin/GetDocuments', token)).status, 403);
  assert.equal((await callApi('Desk/CreateEmbedSession', token, { origin: crm.url })).status, 403);
}

async function otherOriginsGetNothing() {
  const headers = async (/** @type {string} */ path) => (await fetch(home + path)).headers;
  assert.match((await headers('/embed')).get('content-security-policy') ?? '', new RegExp(`frame-ancestors ${crm.url};`));
  for (const path of ['/', '/embed/login', '/x/embed.html', '/embed?tenant=nobody']) assert.equal((await headers(path)).get('x-frame-options'), 'DENY', path);

  // Only the tenant acme lists this origin.
  const acmeUrl = `http://acme.localhost:${crmPort}`;
  const page = await newPage();
  await Promise.all([page.waitForEvent('console', (message) => message.text().includes('frame-ancestors')), page.goto(acmeUrl)]);
  assert.equal(await page.evaluate('phone.state'), null);

  // It may frame its own tenant's phone, but gets no session of anna, who is logged in to the desk.
  await page.goto(`${acmeUrl}/?tenant=acme`);
  const popup = await openWindow(frameOf(page).getByRole('button', { name: 'Log in' }));
  await popup.getByRole('alert').getByText('This account cannot use the phone').waitFor();
  // Nor does it if it has the pop-up ask for the origin that anna's tenant lists.
  const forged = `/embed/login?${new URLSearchParams({ tenant: 'main', origin: crm.url })}`;
  await Promise.all([popup.waitForEvent('close'), popup.evaluate((url) => location.assign(url), forged)]);
  assert.equal(await errorOf(page, 'setStatus("ready")'), 'Unauthenticated');

  // A window that has opened the CRM can post to the phone's frame, which ignores it.
  const [opened] = await Promise.all([context.waitForEvent('page'), page.evaluate((url) => void Reflect.set(window, 'crm', open(url)), crm.url)]);
  await waitForState(opened, 'agent?.name === "anna"');
  await page.evaluate(() => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => Reflect.set(window, 'hasReply', true);
    const command = { type: 'command', id: 1, name: 'setStatus', values: ['not-ready', 'intruder'] };
    Reflect.get(window, 'crm').frames[0].postMessage({ type: 'cordboard-welcome', storage: { localStorage: {}, sessionStorage: {} } }, '*', [port2]);
    Reflect.get(window, 'crm').frames[0].postMessage(command, '*');
    port1.postMessage(command);
  });
  await opened.evaluate('phone.setStatus("ready")');
  await waitForState(opened, 'agent.status === "ready"');
  assert.equal(await page.evaluate('window.hasReply'), undefined);
  await page.close();
  return opened;
}

/** Checks that a call rings in `ringing`, and in none of the other tabs. @param {Page} ringing @param {Page[]} tabs */
async function onlyOneRings(ringing, tabs) {
  const view = (/** @type {Page} */ page) => page.url().startsWith(home) ? page : frameOf(page);
  await view(ringing).locator('[data-phone="ringing"]').waitFor();
  for (const page of tabs) await view(page).locator('.agent-call[data-state="ringing"]').waitFor();
  const states = await Promise.all(tabs.map((page) => view(page).locator('[data-phone]').getAttribute('data-phone')));
  assert.deepEqual(states.map((state) => state === 'ringing'), tabs.map((page) => page === ringing), states.join());
}

/** @param {Page} page */
async function controlsTheCall(page) {
  await page.evaluate('phone.hold()');
  await waitForState(page, 'calls[0].state === "held"');
  await page.evaluate('phone.hold(false)');
  await page.evaluate('phone.mute()');
  await waitForState(page, 'muted && phone.state.calls[0].state === "connected"');
  await page.evaluate('phone.mute(false)');
  await page.evaluate('phone.setVariables({ ticket: "T-9" })');
  await waitForState(page, 'calls[0].variables.ticket === "T-9"');
  await page.evaluate('phone.setDisposition("Solved", { note: "Sent a new router." })');
  await frameOf(page).getByRole('button', { name: 'Solved', pressed: true }).waitFor();
  for (const call of ['setStatus("asleep")', 'sendDtmf("x")', 'transfer()', 'setVariables({ ticket: {} })']) assert.equal(await errorOf(page, call), 'InvalidArgument', call);
}

/** @param {Page} page */
async function frameIsAccessible(page) {
  const [, frame] = page.frames();
  assert.ok(frame);
  await assertNoViolations(frame, 'embed');
  assert.ok(await frame.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'the phone is wider than its frame');
}

/** The example's screen pop loads a page at about the time at which the phone answers. @param {Page} page */
async function clicksToCall(page) {
  await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: '+442079460101' }).click()]);
  await page.getByText('Record of 4711').waitFor();
  await waitForState(page, 'calls[0]?.state === "connected" && phone.state.phone === "talking"');
  await requestStep('the customer hears anna');
}

/** @param {Page} page */
async function hangsUp(page) {
  await page.evaluate('phone.hangUp()');
  await waitForState(page, 'calls.length === 0');
}

/** The delays put the page load before, around and after the moment at which the answer is sent. @param {Page} page */
async function callSurvivesPageLoadWhileItIsAnswered(page) {
  for (const delayMs of [0, 10, 20, 40, 80, 160]) {
    await page.goto(crm.url);
    await waitForState(page, 'phone === "ready" && phone.state.agent.status === "ready"');
    await requestStep('a customer calls');
    await waitForState(page, 'phone === "ringing" && location.search');
    await Promise.all([page.waitForEvent('load'), page.evaluate(`void phone.answer().then(() => setTimeout(() => location.reload(), ${delayMs}))`)]);
    await waitForState(page, 'calls[0]?.state === "connected" && phone.state.phone === "talking"');
    await requestStep('the customer hears anna');
    await hangsUp(page);
  }
}

/** @param {Page} desk */
async function endSession(desk) {
  await desk.evaluate(() => fetch('/api/Desk/EndSession', { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' }));
}

/** @param {Page} page a tab with a call @param {Page} desk @param {string} token */
async function logoutEndsTheTokenButNotTheCall(page, desk, token) {
  await endSession(desk);
  await frameOf(page).getByText('Your call is still connected.').waitFor();
  assert.equal((await callApi('Desk/GetSession', token)).status, 401);
  await requestStep('the customer hears anna');
  await logIn(await openWindow(frameOf(page).getByRole('button', { name: 'Log in' })), 'anna');
  await waitForState(page, 'calls.length === 1');
}

/** @param {Page} page a tab with a call @param {Page} desk */
async function hangsUpWithoutASession(page, desk) {
  await endSession(desk);
  await frameOf(page).getByText('Your call is still connected.').waitFor();
  await page.evaluate('phone.hangUp()');
  await frameOf(page).getByText('Your call is still connected.').waitFor({ state: 'hidden' });
  await logIn(await openWindow(frameOf(page).getByRole('button', { name: 'Log in' })), 'anna');
  await waitForState(page, 'agent && !phone.state.calls.length');
}

/** @param {Page} page the last tab of the CRM @param {Page} desk */
async function deskTakesOverAndRingsAlone(page, desk) {
  await desk.reload();
  await waitForDeskPhone(desk, 'ready');
  await page.reload();
  await waitForDeskPhone(desk, 'elsewhere');
  await page.close();
  await waitForDeskPhone(desk, 'ready');

  const tab = await openTab(crm.url);
  await desk.getByRole('button', { name: 'Use browser phone' }).click();
  await waitForState(tab, 'phone === "elsewhere"');
  await requestStep('a customer calls');
  await tab.getByText('Record of +4930123').waitFor();
  await onlyOneRings(desk, [tab, desk]);
}

await runScenario(async () => {
  assert.ok((await readFile(new URL('../../docs/guides/integrators/embedded-phone.md', import.meta.url), 'utf8')).includes(EXAMPLE), 'the manual shows the example');
  assert.ok(EXAMPLE.trimEnd().split('\n').length <= 30, 'the example has at most 30 lines');
  const first = await openTab(crm.url);
  const token = await logsInThroughPopup(first);
  await tokenHasOnlyTheAgentRole(token);
  const second = await otherOriginsGetNothing();

  // The desk connects last, so it has the phone until the agent moves it. The screen pop loads a page while the call rings.
  const [third, desk] = await Promise.all([openTab(crm.url), openTab(`${home}/#desk`)]);
  await frameOf(first).getByRole('button', { name: 'Use browser phone' }).click();
  await waitForDeskPhone(desk, 'elsewhere');
  await requestStep('a customer calls');
  await first.getByText('Record of +4930123').waitFor();
  await onlyOneRings(first, [first, second, third, desk]);
  assert.deepEqual([second.url(), third.url()], [`${crm.url}/`, `${crm.url}/`], 'only one tab gets the screen pop');

  // Answering in another tab moves the phone there, but loading another tab does not.
  await frameOf(second).getByRole('button', { name: 'Answer' }).click();
  await waitForState(second, 'calls[0]?.state === "connected"');
  await Promise.all([third.reload(), desk.reload()]);
  await waitForState(third, 'phone === "elsewhere"');
  await third.close();
  await crm.measurePageLoads(second, 3);
  await waitForState(second, 'phone === "talking"');
  await controlsTheCall(second);
  await frameIsAccessible(second);

  // After five seconds, another tab continues the call of a tab that was closed.
  const [closed, page] = isFull ? [second, first] : [first, second];
  await closed.close();
  await waitForState(page, 'phone === "talking"');
  await requestStep('the customer hears anna');
  await page.evaluate('phone.transfer({ queue: "billing" })');
  await waitForState(page, 'calls.length === 0');
  await requestStep('the customer hangs up');

  await clicksToCall(page);
  const events = crm.callEvents.map(({ name, call }) => [name, call.direction, call.number, call.variables['ticket'] ?? call.variables['customer']].join(' ').trim());
  assert.deepEqual(events, [
    'call inbound +4930123', 'connected inbound +4930123', 'ended inbound +4930123 T-9', 'call outbound +442079460101 4711', 'connected outbound +442079460101 4711',
  ]);
  if (!isFull) return;

  await logoutEndsTheTokenButNotTheCall(page, desk, token);
  await hangsUpWithoutASession(page, desk);
  await callSurvivesPageLoadWhileItIsAnswered(page);
  await deskTakesOverAndRingsAlone(page, desk);
});
// Exit explicitly, because nodes keep their connections to the SSO provider open for a while.
process.exit();

// Tests colleague search, paging and agent pickers in a tenant with 1,200 colleagues, and that no page receives all of them. It also tests that the
// Supervisor page fits one screen.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';
import { checkOverview } from './supervisor-page.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
const FIRST_MESSAGE_BYTES_MAX = 20_000;

const region = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('region', { name, exact: true });
const text = (/** @type {Page | import('playwright-core').Locator} */ within, /** @type {string} */ shown) => waitVisible(within.getByText(shown, { exact: true }));

/** Logs in, and records the page's live updates and the last list of views that it sent. @param {string} name */
async function openRecorded(name) {
  const page = await visit(browser, home);
  const traffic = { received: /** @type {string[]} */ ([]), views: '' };
  page.on('websocket', (socket) => {
    if (!socket.url().includes('/live')) return;
    socket.on('framereceived', ({ payload }) => traffic.received.push(String(payload)));
    socket.on('framesent', ({ payload }) => { traffic.views = String(payload); });
  });
  await logIn(page, name);
  const colleaguesReceived = () => new Set(traffic.received.join().match(/Colleague \d+/g)).size;
  return { page, traffic, colleaguesReceived };
}

/** Waits until the page has closed all its views. @param {Page} page @param {{ views: string }} traffic */
async function waitForNoViews(page, traffic) {
  for (const deadline = Date.now() + 30_000; traffic.views !== '{"views":[]}'; await page.evaluate(() => new Promise(requestAnimationFrame))) {
    assert.ok(Date.now() < deadline, `these views stay open: ${traffic.views}`);
  }
}

async function searchColleagues() {
  const { page, traffic, colleaguesReceived } = await openRecorded('anna');
  await waitVisible(region(page, 'My status'));
  await waitForNoViews(page, traffic);
  assert.equal(colleaguesReceived(), 0, 'an idle agent receives no colleagues');
  assert.ok(Buffer.byteLength(traffic.received[0] ?? '') < FIRST_MESSAGE_BYTES_MAX);

  const directory = region(page, 'Directory');
  await directory.getByRole('searchbox').fill('colleague');
  await text(directory, 'Not all results are shown. Search to narrow the list.');
  await directory.getByRole('searchbox').fill('north 1100');
  const colleague = directory.getByRole('listitem').filter({ hasText: 'Colleague 1100' });
  await text(colleague, 'Logged out');
  assert.equal(await directory.getByRole('listitem').count(), 1);
  await requestStep('u1100 logs in');
  await colleague.getByText('Logged out').waitFor({ state: 'detached' });
  await assertAccessible(page, 'colleague-search');

  await page.keyboard.press('Escape');
  await waitForNoViews(page, traffic);
  await directory.getByRole('button', { name: 'Show logged-in colleagues' }).click();
  await waitVisible(colleague);
  assert.ok(colleaguesReceived() < 100, `${colleaguesReceived()} colleagues were received`);
  await page.context().close();
}

/** @param {Page} page */
async function pageThroughAgents(page) {
  const agents = region(page, 'Agents');
  const firstRow = agents.getByRole('rowheader').first();
  await text(agents, 'Agents: 1,202');
  await text(firstRow, 'Colleague 1100');
  await agents.getByRole('button', { name: 'Agent', exact: true }).press('Enter');
  await text(firstRow, 'Anna Lindqvist');
  // A page has as many rows as fit the window.
  const size = await agents.getByRole('rowheader').count();
  await agents.getByRole('button', { name: 'Next page' }).press('Enter');
  await text(agents, `${size + 1}–${2 * size} / 1,202`);
  await text(firstRow, `Colleague ${size}`);
  // A row that has scrolled under the page's header would count as too small a target.
  await page.evaluate(() => scrollTo(0, 0));
  await assertAccessible(page, 'large-supervisor');

  // A search starts on the first page, and also matches the label of a state.
  await page.getByRole('searchbox').fill('north out');
  await text(agents, 'Agents: 11');
  await text(firstRow, 'Colleague 100');
  await page.getByRole('searchbox').fill('nobody');
  await text(agents, 'No matches.');

  await page.getByRole('link', { name: 'Wallboard' }).click();
  await text(region(page, 'Agents'), 'Colleague 1100');
}

/** @param {Page} page */
async function pickWithKeyboard(page) {
  await page.goto(`${home}/#reports/statistics?subject=agent&name=u777`);
  const picker = page.getByRole('combobox', { name: 'Agent', exact: true });
  await page.waitForFunction((input) => input instanceof HTMLInputElement && input.value === 'Colleague 777', await picker.elementHandle());
  await picker.press('ArrowDown');
  await text(page, '20 of 1,202. Type to narrow the list.');
  await assertAccessible(page, 'agent-picker');

  // Enter waits for the answer to the typed text.
  await picker.fill('colleague 999');
  await picker.press('Enter');
  await page.waitForURL(/names=u999/);
  await picker.fill('north');
  await waitVisible(page.getByRole('option', { name: 'Colleague 1200' }));
  for (const key of ['ArrowDown', 'Enter']) await picker.press(key);
  await page.waitForURL(/names=u200/);
}

/** @param {Page} page */
async function pageThroughUsers(page) {
  /** @type {string[]} */
  const requests = [];
  page.on('request', (request) => request.url().includes('/config/agents') && requests.push(request.url()));
  await page.getByRole('link', { name: 'Users' }).click();
  await text(page, '1202 in total');
  await page.getByLabel('Select: anna').check();
  await page.getByRole('button', { name: 'Next page' }).click();
  await text(page, '51–100 / 1,202');
  await text(page, '1 selected');
  await page.getByRole('searchbox').fill('north');
  await text(page, '12 in total');
  await assertAccessible(page, 'large-users');
  assert.deepEqual(requests.filter((url) => !url.includes('page_size=50')), [], 'the list is never loaded whole');

  await page.getByRole('searchbox').fill('south');
  await page.getByLabel('Select all').check();
  await text(page, '1188 selected');
}

await runScenario(async () => {
  await searchColleagues();

  const { page, colleaguesReceived } = await openRecorded('petra');
  for (const step of [pageThroughAgents, pickWithKeyboard, pageThroughUsers]) await step(page);
  assert.ok(colleaguesReceived() < 200, `${colleaguesReceived()} colleagues were received`);
  await checkOverview(page);
});

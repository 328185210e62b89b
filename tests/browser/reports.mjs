// An end-to-end test of the reports: node reports.mjs http://127.0.0.1:PORT DOWNLOADS. It expects that anna has had a break and answered one call in
// `sales`, that one caller has abandoned `odd`, and that it is shortly after noon in the tenant's time zone.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const UNSAFE_TITLE = '=1+1 <b>Übel</b>';
const [home = '', downloads = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);

const logInAs = async (/** @type {string} */ name, tab = '') => logIn(await visit(browser, `${home}/#reports/${tab}`), name, `${name.split('@')[0]}-secret`);
const region = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('region', { name, exact: true });
const tabs = (/** @type {Page} */ page) => page.getByRole('navigation', { name: 'Reports' }).getByRole('link');
const openTab = (/** @type {Page} */ page, /** @type {string} */ name) => tabs(page).getByText(name, { exact: true }).click();
const choose = (/** @type {Page} */ page, /** @type {string} */ field, /** @type {string} */ label) => page.getByLabel(field, { exact: true }).selectOption({ label });
const openPreset = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('navigation', { name: 'Presets' }).getByRole('link', { name }).click();
/** Waits for a table row. @param {Page} page @param {string} table @param {string | RegExp} name */
const waitForRow = (page, table, name) => waitVisible(region(page, table).getByRole('row', { name }));

/** Ticks only these values in a field with several. @param {Page} page @param {string} field @param {string[]} labels */
async function tick(page, field, labels) {
  await page.getByRole('region', { name: 'Filters' }).getByRole('button', { name: field, exact: true }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('button', { name: 'Clear the choice' }).click();
  for (const name of labels) await dialog.getByRole('checkbox', { name, exact: true }).check();
  await assertAccessible(page, `reports-${field.toLowerCase()}`);
  await dialog.getByRole('button', { name: 'Apply' }).click();
}

/** Exports a table, and returns the file's text. @param {Page} page @param {string} table */
async function download(page, table, format = 'csv', name = 'other') {
  const [file] = await Promise.all([page.waitForEvent('download'), region(page, table).getByRole('button', { name: `Export as ${format}` }).click()]);
  await file.saveAs(`${downloads}/${name}.${format}`);
  return readFile(`${downloads}/${name}.${format}`, 'utf8');
}

/** Follows a figure's link, and expects Contacts to list only this call. @param {Page} page @param {import('playwright-core').Locator} link @param {RegExp} call */
async function checkCallsOf(page, link, call) {
  await link.click();
  await waitVisible(page.getByText('Calls behind a report’s figure'));
  await waitVisible(page.getByRole('row', { name: call }));
  assert.equal(await page.locator('tbody tr').count(), 1);
  await page.goBack();
}

/** @param {Page} page */
async function checkPerformance(page) {
  const tile = (/** @type {string} */ name) => page.locator('.reports-headlines .card').filter({ has: page.getByRole('button', { name, exact: true }) });
  await waitForRow(page, 'Details', /\d{4} 2 1 1 /);
  assert.deepEqual(await page.locator('.reports-headlines dt').allInnerTexts(), ['Service level', 'ASA', 'AHT', 'Abandon rate', 'FCR', 'CSAT']);
  await waitVisible(tile('Service level').getByText('Goal 80%'));
  await waitVisible(page.getByRole('img', { name: /^Service level: Service level, Goal/ }));
  await assertAccessible(page, 'reports-performance');
  await tile('ASA').getByRole('button').click();
  await waitVisible(page.getByRole('dialog').getByText('Average speed of answer'));
  await page.keyboard.press('Escape');
  await checkCallsOf(page, tile('ASA').getByRole('link'), /4930123.* Answered/);

  // A day opens by half hour, in the tenant's time zone.
  await region(page, 'Details').getByRole('rowheader').getByRole('link').click();
  await waitVisible(region(page, 'Details').getByRole('rowheader', { name: /^1[23]:[03]0–1[23]:[03]0$/ }).first());
  await choose(page, 'Interval', '15 minutes');
  await choose(page, 'Group by', 'Queue');
  await checkCallsOf(page, region(page, 'Details').getByRole('row', { name: UNSAFE_TITLE }).getByTitle('Show contacts: Offered'), /4930456.* Abandoned/);
  assert.match(await download(page, 'Details'), /^\ufeff15 minutes \(Etc\/GMT.*\),Queue,Offered,.*\r\n\d{4}-\d\d-\d\d 1[23]:(00|15|30|45),'=1\+1/);
  await waitForRow(page, 'Details', /Sales 1 1 0 100%.*meets the goal of 80%/);
  await choose(page, 'Report on', 'Teams');
  await tick(page, 'Teams', ['Team North']);
  await waitVisible(tile('Answered').getByRole('link', { name: '1', exact: true }));
  assert.equal(await tile('Service level').count(), 0, 'a team has no waiting callers');
  await choose(page, 'Period', '4 weeks to date');
}

/** The result tells the calls apart, and the agent filter keeps a deactivated user. @param {Page} page */
async function checkContactFilters(page) {
  await page.getByRole('link', { name: 'Contacts', exact: true }).click();
  await choose(page, 'Result', 'Abandoned');
  await page.getByRole('row', { name: /4930123/ }).waitFor({ state: 'detached' });
  await waitVisible(page.getByRole('row', { name: /, 1[23]:\d\d .*4930456.* Abandoned/ }));
  await page.getByRole('combobox', { name: 'Agent' }).click();
  await waitVisible(page.getByRole('option', { name: /Former Colleague.*Deactivated/ }));
}

/** Chooses columns from both the history and the statistics, and several queues. @param {Page} page */
async function checkColumns(page) {
  await openPreset(page, 'Outcomes');
  await waitForRow(page, 'Details', /^All 2 1 1( 0){10}$/);
  await tick(page, 'Queues', ['Sales', UNSAFE_TITLE]);
  await tick(page, 'Columns', ['Offered', 'Goal', 'Transfers out', 'FCR']);
  await waitForRow(page, 'Details', 'All 2 80% 0 100%');
  assert.match(await download(page, 'Details'), /^\ufeffQueue,Offered,"Goal, %",Transfers out,"FCR, %"\r\n.*\r\nSales,1,80,0,100\r\nAll,2,/);
  await openPreset(page, 'Agents’ time');
  await waitForRow(page, 'Details', /^Anna Lindqvist( 0:\d\d:\d\d){8} \d+%$/);
}

/** @param {Page} page */
async function checkOverview(page) {
  await openPreset(page, 'Resolution');
  await waitForRow(page, 'Details', /^Sales 1 1 0 100%/);
  await waitForRow(page, 'Details', `${UNSAFE_TITLE} 1 0 1 –`);
  await waitForRow(page, 'Details', /^All 2 1 1/);
  await page.getByText('Show the chart as a table').last().click();
  await waitVisible(page.getByRole('group', { name: 'Calls', exact: true }).getByRole('row', { name: / 2 1$/ }));
  // axe would count a button that has scrolled under the header as too small.
  await page.evaluate(() => scrollTo(0, 0));
  await assertAccessible(page, 'reports-overview');
  await page.goto(`${home}/#reports/overview?agent=anna`);
  await waitForRow(page, 'Details', /\d{4} 1 100%/);
  assert.match(await download(page, 'Details'), /^\ufeffDay.*,Inbound calls,Answered,.*\r\n\d{4}-\d\d-\d\d,1,1,100,/);
  await checkCallsOf(page, region(page, 'Details').getByRole('link', { name: '1', exact: true }).first(), /4930123/);
}

/** @param {Page} page */
async function checkStatistics(page) {
  await openPreset(page, 'Live statistics');
  await checkCallsOf(page, region(page, 'Details').getByRole('row', { name: /^Sales/ }).getByTitle('Show contacts: Offered'), /4930123/);
  await waitForRow(page, 'Details', UNSAFE_TITLE);
  for (const format of ['csv', 'xlsx']) await download(page, 'Details', format, 'report');
  await page.getByLabel('From', { exact: true }).fill('2001-01-01');
  await waitVisible(page.getByRole('alert').getByText('at most 400 days'));
  await choose(page, 'Period', 'This week');
  await choose(page, 'Compare with', '1 week earlier');
  await choose(page, 'Group by', 'No grouping');
  await choose(page, 'Interval', '15 minutes');
  await waitVisible(region(page, 'Details').getByRole('rowheader', { name: /1[23]:(00|15|30|45)$/ }).first());
  await waitVisible(page.getByRole('img', { name: /^Calls: Offered, Answered/ }));
  await assertAccessible(page, 'reports-statistics');
  await choose(page, 'Interval', 'Day');
  await tick(page, 'Queues', ['Sales']);
  await waitForRow(page, 'Details', /\d{4} 1 comparison ?: 0 1 comparison ?: 0 0 /);
}

/** Saves the report that `checkStatistics` has left open. @param {Page} page */
async function checkSavedReports(page) {
  await page.getByRole('button', { name: 'Save report' }).click();
  await page.getByRole('dialog').getByLabel('Name').fill(UNSAFE_TITLE);
  await Promise.all([page.waitForResponse('**/SaveReport'), page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()]);
  await openTab(page, 'Saved');
  await page.reload();
  await waitForRow(page, 'Saved reports', `${UNSAFE_TITLE} Live statistics This week`);
  await assertAccessible(page, 'reports-saved');
  await page.getByRole('link', { name: UNSAFE_TITLE }).click();
  await waitVisible(region(page, 'Details').getByText('Second value in each cell: 1 week earlier'));
  await openTab(page, 'Saved');
  await page.getByRole('button', { name: `Delete: ${UNSAFE_TITLE}` }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await waitVisible(page.getByText('You have no saved reports.'));
}

/** Expects this many offered calls, all of them at noon. @param {Page} page @param {number} offered */
async function checkHeatMap(page, offered) {
  await openTab(page, 'Performance');
  await openPreset(page, 'Heat map');
  await waitForRow(page, 'Offered by weekday and hour', new RegExp(`^All( 0){12} \\d \\d( 0){10} ${offered}$`));
}

/** @param {Page} page */
async function checkAgentActivity(page) {
  await openTab(page, 'Agent activity');
  await waitForRow(page, 'Time per agent', /^Anna Lindqvist 1 0:\d\d:\d\d 1 /);
  await waitVisible(region(page, 'Time per agent').getByRole('columnheader', { name: 'Break: lunch' }));
  await waitForRow(page, 'Logins, logouts and breaks', /^boris Break lunch .* Ongoing/);
  await assertAccessible(page, 'reports-agents');
  assert.equal(await download(page, 'Dispositions per agent'), '\ufeffAgent,Solved,All\r\nAnna Lindqvist,1,1\r\n');
  await choose(page, 'Team', 'Team North');
  await page.getByRole('rowheader', { name: 'boris' }).first().waitFor({ state: 'detached' });
  const log = await download(page, 'Logins, logouts and breaks');
  assert.match(log, /Anna Lindqvist,Team North,Logged in,,\d{4}-\d\d-\d\d 1[23]:/);
  assert.doesNotMatch(log, /boris/);
  await openTab(page, 'Dispositions, breaks and IVR');
  await waitForRow(page, 'Dispositions', 'Solved 1');
  await choose(page, 'Report', 'Breaks');
  await waitForRow(page, 'Breaks', 'lunch 1');
}

/** Schedules a saved report for each month. @param {Page} page */
async function checkSchedule(page) {
  const dialog = page.getByRole('dialog');
  await page.goto(`${home}/#reports/outcomes?period=last-month&names=odd,sales&columns=offered,closed&compare=previous`);
  await page.getByRole('button', { name: 'Save report' }).click();
  await dialog.getByLabel('Name').fill('Board');
  await Promise.all([page.waitForResponse('**/SaveReport'), dialog.getByRole('button', { name: 'Save' }).click()]);
  await openTab(page, 'Saved');
  await page.getByRole('button', { name: 'Schedule: Board' }).click();
  await dialog.getByLabel('Recipients').fill('nobody');
  await dialog.getByRole('button', { name: 'Schedule' }).click();
  await waitVisible(dialog.getByRole('alert'));
  await assertAccessible(page, 'reports-schedule');
  await dialog.getByLabel('Recipients').fill('board@example.com, cfo@example.com');
  await dialog.getByRole('button', { name: 'Schedule' }).click();
  await openTab(page, 'Scheduled');
  await waitForRow(page, 'Delivery status', 'board cfo@example.com');
  const { every, only, columns, compare_with } = await page.evaluate(async () => (await fetch('/api/v1/config/reports/board')).json());
  assert.deepEqual([every, only, columns, compare_with], ['month', ['odd', 'sales'], ['offered', 'closed'], 'previous']);
}

/** @param {Page} page */
async function checkResend(page) {
  await openTab(page, 'Scheduled');
  await waitForRow(page, 'Delivery status', 'weekly lead@example.com – Not due yet');
  // No report falls due during the test, so the failure is simulated.
  const mail = { report: 'weekly', to: 'lead@example.com', day: 20_000, state: 'MAIL_STATE_REFUSED', tries: 1, why: '550 <b>unknown</b>' };
  await page.route('**/api/Admin/ListReports', (route) => route.fulfill({ json: { mails: [mail] } }));
  await page.reload();
  await waitForRow(page, 'Delivery status', /4 Oct 2024 Rejected 1 550 <b>unknown<\/b>/);
  // The node finds the report, and answers that nothing has really failed.
  await page.getByRole('button', { name: 'Resend: weekly' }).click();
  await waitVisible(page.getByRole('alert').getByText('there is no e-mail to resend'));
}

/** @param {Page} page @param {boolean} seesTrunks */
async function checkCallQuality(page, seesTrunks) {
  await openTab(page, 'Call quality');
  await waitForRow(page, 'Agents, worst first', /^Anna Lindqvist /);
  await waitVisible(region(page, 'Calls with problems'));
  await region(page, 'Trunks, worst first').waitFor({ state: seesTrunks ? 'visible' : 'detached' });
  await assertAccessible(page, 'reports-call-quality');
}

/** Runs checks as another user. @param {string} name @param {string} tab @param {(page: Page) => Promise<void>} check */
async function asUser(name, tab, check) {
  const page = await logInAs(name, tab);
  await check(page);
  await page.context().close();
}

await runScenario(async () => {
  await asUser('petra', '', async (page) => {
    await checkPerformance(page);
    await checkColumns(page);
    await checkOverview(page);
    await checkStatistics(page);
    await checkSavedReports(page);
    await checkHeatMap(page, 2);
    await assertAccessible(page, 'reports-heat-map');
    assert.match(await download(page, 'Offered by weekday and hour'), /^\ufeffOffered,00:00,01:00,.*\r\nMonday,0,/);
    await checkAgentActivity(page);
    await checkCallQuality(page, true);
    await checkResend(page);
    await checkContactFilters(page);
  });

  await asUser('aldo', '', async (page) => {
    await waitForRow(page, 'Logins, logouts and breaks', /^Anna Lindqvist Team North Logged in/);
    assert.deepEqual(await tabs(page).allInnerTexts(), ['Agent activity', 'Categories', 'Call quality', 'Suggestions', 'Saved']);
    await choose(page, 'Agent', 'Anna Lindqvist');
    await page.getByRole('rowheader', { name: 'boris' }).first().waitFor({ state: 'detached' });
  });

  // A team supervisor sees only the team's queues and agents.
  await asUser('tom', '', async (page) => {
    await waitForRow(page, 'Details', /\d{4} 1 1 0 /);
    await openPreset(page, 'Resolution');
    await waitForRow(page, 'Details', /^Sales 1 1/);
    assert.equal(await page.locator('.reports-headline').first().innerText(), '1');
    await page.goto(`${home}/#reports/outcomes?names=sales,odd`);
    // A colleague's link also names a queue that he may not see, whose calls are left out.
    await waitForRow(page, 'Details', /^Sales 1 1 0 0 0 0 /);
    assert.equal(await page.locator('.reports-headline').first().innerText(), '1');
    await checkHeatMap(page, 1);
    await openTab(page, 'Agent activity');
    await waitForRow(page, 'Logins, logouts and breaks', 'Anna Lindqvist');
    assert.equal(await page.getByRole('rowheader', { name: 'boris' }).count() + await tabs(page).getByText('Scheduled').count(), 0);
    await checkCallQuality(page, false);
  });

  // Without a history database, the reports use the statistics.
  await asUser('vera', 'saved', async (page) => {
    await waitVisible(region(page, 'Saved reports'));
    assert.equal(await tabs(page).getByText('Scheduled').count(), 0);
    await page.route('**/api/History/*', (route) => route.fulfill({ status: 409, json: { code: 'FailedPrecondition', message: 'no database' } }));
    await page.getByRole('link', { name: 'Reports', exact: true }).click();
    await waitForRow(page, 'Details', /\d{4} 2 1 1 /);
    await checkHeatMap(page, 2);
    await openPreset(page, 'Resolution');
    await waitForRow(page, 'Details', /^Sales 1 1 0 –/);
    await waitVisible(page.getByText('they need a history database'));
  });

  await asUser('ada@acme', '', async (page) => {
    await waitVisible(region(page, 'Details').getByText('There is no data for this period.'));
    await openTab(page, 'Agent activity');
    await waitVisible(region(page, 'Time per agent').getByText('There is no data for this period.'));
    await openTab(page, 'Scheduled');
    await waitVisible(page.getByText('No reports are scheduled.'));
  });

  await asUser('otto', 'scheduled', async (page) => {
    await waitForRow(page, 'Delivery status', 'weekly');
    await assertAccessible(page, 'reports-scheduled');
    await page.getByRole('link', { name: 'weekly' }).click();
    await waitVisible(page.getByRole('button', { name: 'Save', exact: true }));
    await checkSchedule(page);

    // Check the layout in the other languages, whose labels are longer.
    for (const locale of ['de-AT', 'ru', 'es-MX']) {
      const context = await browser.newContext({ locale, storageState: await page.context().storageState() });
      const translated = await context.newPage();
      for (const [tab, content] of Object.entries({ performance: 'canvas', overview: 'tfoot', statistics: 'canvas', 'heat-map': '[data-level]', agents: '.badge.success' })) {
        await translated.goto(`${home}/#reports/${tab}`);
        await waitVisible(translated.locator(`[aria-current][href="#reports/${tab}"]`).first());
        await waitVisible(translated.locator(`main ${content}`));
        await assertNoOverflow(translated, `reports-${tab}-${locale}`);
        const labelHeights = await translated.locator('.reports-headlines dt').evaluateAll((labels) => labels.map((label) => label.clientHeight));
        assert.ok(labelHeights.every((height) => height < 30), `a tile's label wraps in ${tab}, ${locale}`);
      }
      await context.close();
    }
  });
});

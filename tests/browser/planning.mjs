// Follows docs/guides/analysts/planning.md as a supervisor and an agent: node planning.mjs http://127.0.0.1:PORT TENANT. The queue Support has no history, and
// its agents anna, ben and carl are logged out.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';
import { openTab, tab } from './supervisor-page.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = '', tenant = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
const HOUR_MS = 3_600_000;
const now = Math.floor(Date.now() / 60_000) * 60_000;
const today = new Date(now).toLocaleDateString('sv', { timeZone: 'Europe/Berlin' });
const day = (/** @type {number} */ offset) => new Date(Date.parse(today) + offset * 24 * HOUR_MS).toISOString().slice(0, 10);
const guide = await readFile(new URL('../../docs/guides/analysts/planning.md', import.meta.url), 'utf8');
const [historyExample = '', shiftExample = ''] = [...guide.matchAll(/```csv\n([^`]*)/g)].map((match) => match[1]);

const press = (/** @type {Page} */ page, /** @type {string | RegExp} */ name) => page.getByRole('button', { name, exact: true }).first().click();
const region = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('region', { name, exact: true });
const row = (/** @type {Page} */ page, /** @type {string} */ table, /** @type {RegExp} */ name) => region(page, table).getByRole('row', { name });
const open = async (/** @type {string} */ user, /** @type {string} */ route) => logIn(await visit(browser, `${home}/${route}`), `${user}@${tenant}`, 'a-secret');

/** Chooses a file in the open dialog, and waits for a text. @param {Page} page @param {string[]} lines @param {RegExp} expected */
async function preview(page, lines, expected) {
  await page.getByLabel('File', { exact: true }).setInputFiles({ name: 'plan.csv', mimeType: 'text/csv', buffer: Buffer.from(lines.join('\n')) });
  await waitVisible(page.getByRole('dialog').filter({ hasText: expected }));
}

/** Imports four weeks with five calls in each half hour from 09:00 to 17:00. @param {Page} page */
async function importHistory(page) {
  await waitVisible(page.getByRole('heading', { name: 'No forecast' }));
  await press(page, 'Import history');
  await preview(page, [historyExample.replaceAll('2026-05-04', day(-40))], /Calls93/);

  const times = Array.from({ length: 16 }, (_, index) => new Date((9 + index / 2) * HOUR_MS).toISOString().slice(11, 16));
  const rows = Array.from({ length: 28 }, (_, index) => times.map((time) => `${day(index - 28)} ${time},5,180`)).flat();
  await preview(page, ['start,calls,aht_seconds', ...rows], /QueuesSupportDays28.*Calls2,240.*Europe\/Berlin/);
  await press(page, 'Import');
  await waitVisible(row(page, 'Days', / 80 – /));
}

/** Imports a day on which nobody works from 12:00 to 14:00, and a shift that Anna should be working now. @param {Page} page */
async function importShifts(page) {
  const header = 'agent,start,end,activity';
  const shift = (/** @type {string} */ agent) => [`${agent},${day(3)} 09:00,${day(3)} 17:00,work`, `${agent},${day(3)} 12:00,${day(3)} 14:00,training`];
  await press(page, 'Import shifts');
  await preview(page, [shiftExample.replaceAll('2027-03-02', day(4))], /lunch.*Shifts1.*Hours of work7\.5/);
  await preview(page, [header, ...shift('nobody')], /Unknown or ambiguous agents: 1nobody/);
  assert.ok(await page.getByRole('button', { name: 'Import', exact: true }).isDisabled());

  const current = `anna,${new Date(now - HOUR_MS).toISOString()},${new Date(now + HOUR_MS).toISOString()},work`;
  await preview(page, [header, current, ...['anna', 'ben', 'carl'].flatMap(shift)], /Shifts4Agents3Hours of work20/);
  await assertAccessible(page, 'planning-import');
  await press(page, 'Import');
  await waitVisible(row(page, 'Days', / 18\.0 .* 12:00–14:00/));
}

/** @param {Page} page */
async function adjustAndSimulate(page) {
  await row(page, 'Days', /12:00–14:00/).getByRole('link').click();
  await press(page, /^Adjust:/);
  await page.getByLabel('Change in calls').fill('20');
  await page.getByLabel('Reason').fill('Newsletter');
  await press(page, 'Save');
  await waitVisible(row(page, 'Days', / 96 – .*Calls \+20% · Newsletter/));
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Export as CSV')]);
  assert.match(await readFile(await download.path(), 'utf8'), new RegExp(`^${day(3)}T09:00:00\\+0[12]:00,6,`, 'm'));

  await press(page, 'Simulate');
  await region(page, 'Simulation').getByText('Show the chart as a table').click();
  await waitVisible(row(page, 'Simulation', /^10:00 .* (8\d|9\d|100)%$/));
  await waitVisible(row(page, 'Simulation', /^12:30 .* 0%$/));
  await assertAccessible(page, 'planning-day');

  await page.getByLabel('Shrinkage').fill('80');
  await press(page, 'Recalculate');
  await waitVisible(row(page, 'Days', /09:00–17:00/));
  await press(page, 'Reset');
  await press(page, /^Reset:/);
  await waitVisible(row(page, 'Days', / 80 – .*12:00–14:00/));

  await press(page, 'Publish');
  await page.getByRole('dialog').getByRole('button', { name: 'Publish', exact: true }).click();
  await waitVisible(row(page, 'Days', / 80 80 – .*Published/));

  await page.getByRole('link', { name: 'All queues' }).click();
  await waitVisible(row(page, 'All queues', /^Support .* 80 /));
  await row(page, 'All queues', /^Sales No forecast/).waitFor();
  await page.goto(`${home}/#planning/forecast?queue=support&date=${day(-2)}&days=1`);
  await press(page, /^Exclude:/);
  await press(page, 'Save');
  await waitVisible(row(page, 'Days', /Excluded/));
}

/** Maps a file without a header once, and finds the mapping again. @param {Page} page */
async function mapFile(page) {
  const dialog = page.getByRole('dialog');
  const roster = (/** @type {number} */ offset) => ['"Lindqvist, Anna"', 'C. Meyer', 'Nobody'].flatMap((agent) => [
    `${agent},${day(offset)},09:00,17:00,Frühschicht`, `${agent},${day(offset)},12:00,12:30,Lunch`, `${agent},${day(offset)},15:00,17:00,Sales`,
  ]);
  await press(page, 'Import shifts');
  await preview(page, roster(5), /no known header row/);
  for (const [index, label] of ['Agent', 'Date', 'Start', 'End', 'Activity'].entries()) await dialog.locator('.import-columns select').nth(index).selectOption({ label });
  await waitVisible(dialog.getByText('if "Frühschicht" is work, map that activity'));
  await waitVisible(dialog.getByRole('button', { name: 'Remove Sales' }));
  await dialog.getByRole('group', { name: 'Frühschicht' }).getByLabel('Meaning').selectOption('work');
  await dialog.getByRole('combobox', { name: 'C. Meyer' }).fill('carl');
  await dialog.getByRole('listbox').getByRole('option', { name: 'carl' }).click();
  await dialog.getByLabel('not assigned: 1').check();
  await dialog.getByLabel('Save mapping as').fill('Roster');
  await waitVisible(dialog.filter({ hasText: /Shifts2Agents2Hours of work15/ }));
  await assertAccessible(page, 'planning-mapping');
  await press(page, 'Import');
  await dialog.waitFor({ state: 'detached' });

  await press(page, 'Import shifts');
  await preview(page, roster(6), /Shifts2Agents2Hours of work15/);
  assert.equal(await dialog.getByLabel('Saved mapping').inputValue(), 'Roster');
  await press(page, 'Cancel');
}

/** Moves a lunch and reports a sickness, with the keyboard. @param {Page} page */
async function changeShift(page) {
  await page.goto(`${home}/#planning/shifts?date=${day(5)}`);
  await waitVisible(row(page, 'Shifts', /^Total: 2 .*15:00$/));
  await row(page, 'Shifts', /^Anna/).getByRole('button').press('Enter');
  await page.getByRole('group', { name: /Lunch/ }).getByLabel('Start').fill('13:00');
  await page.getByLabel('Sick from').fill('14:00');
  await page.getByRole('button', { name: 'Mark as sick' }).press('Enter');
  await assertAccessible(page, 'planning-shift');
  await page.getByRole('button', { name: 'Save' }).press('Enter');
  await waitVisible(row(page, 'Shifts', /Frühschicht 09:00–13:00, Lunch 13:00–13:30, Frühschicht 13:30–14:00, Sick 14:00–17:00/));
  await waitVisible(row(page, 'Shifts', /^Total: 2 .*12:00$/));
  assert.match(await page.locator(':focus').innerText(), /^Anna/);

  await press(page, 'Planned work');
  assert.match(await region(page, 'Shifts').getByRole('rowheader').first().innerText(), /^carl/);
  await assertAccessible(page, 'planning-timeline');
}

/** Answers as a cluster without a history database does, and then as one whose upgrade is unfinished. @param {Page} page */
async function checkUnavailable(page) {
  await page.route('**/api/Shifts/*', (route) => route.fulfill({ status: 409, json: { code: 'FailedPrecondition', message: 'no database' } }));
  await Promise.all([page.waitForResponse('**/ListAdherenceDeviations'), page.getByRole('link', { name: 'Supervisor' }).click()]);
  await waitVisible(row(page, 'Queues', /Support/));
  assert.equal(await tab(page, 'Out of adherence').or(page.getByText('no database')).count(), 0);
  await page.getByRole('link', { name: 'Planning' }).click();
  await waitVisible(page.getByText('Forecasts and shifts need a history database.'));

  const session = await page.evaluate(async () => (await fetch('/api/Desk/GetSession', { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' })).json());
  await page.route('**/api/Desk/GetSession', (route) => route.fulfill({ json: { ...session, cluster_version: 14 } }));
  await page.reload();
  await waitVisible(page.getByText('cordctl upgrade finish'));
}

await runScenario(async () => {
  const week = `#planning/forecast?queue=support&date=${day(3)}`;
  const petra = await open('petra', week);
  await importHistory(petra);
  await importShifts(petra);
  await adjustAndSimulate(petra);

  await petra.getByRole('link', { name: 'Supervisor' }).click();
  await openTab(petra, 'Out of adherence');
  await waitVisible(row(petra, 'Out of adherence', /^Anna Lindqvist Logged out Work/));
  await assertAccessible(petra, 'deviations');
  await petra.getByRole('link', { name: 'Adherence report' }).click();
  await waitVisible(row(petra, 'Adherence', /^Anna Lindqvist .* 0% /));
  await assertNoOverflow(petra, 'planning-adherence');

  const anna = await open('anna', `#shifts?date=${day(3)}`);
  await waitVisible(row(anna, 'Shifts', /training 12:00–14:00.* 6:00$/));
  assert.equal(await region(anna, 'Shifts').locator('.timeline').count(), 1, 'an agent sees neither other agents\' shifts nor previewed ones');
  await assertAccessible(anna, 'my-shifts');
  await anna.close();

  // Russian has the longest labels.
  const russian = await visit(browser, 'about:blank', 'ru');
  await russian.context().addCookies(await petra.context().cookies());
  await russian.goto(`${home}/${week}`);
  await waitVisible(russian.locator('canvas'));
  await assertNoOverflow(russian, 'planning-ru');

  await mapFile(petra);
  await changeShift(petra);
  await petra.goto(`${home}/#planning/shifts?date=${day(3)}`);
  await press(petra, 'Delete these shifts');
  await press(petra, 'Delete');
  await waitVisible(petra.getByText('Deleted shifts: 3.'));
  await waitVisible(petra.getByText('There are no shifts in this period.'));
  await checkUnavailable(petra);
});

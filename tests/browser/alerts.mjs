// Tests alerts, saved reports and wallboard settings: node alerts.mjs http://127.0.0.1:PORT. The cluster's upgrade is not finished. A caller
// waits in Billing, which has no agents and which Petra supervises. Abel, of another team, is on a break.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);

const logInAs = async (/** @type {string} */ name, route = '') => logIn(await visit(browser, `${home}/#${route}`), name);
const open = (/** @type {Page} */ page, /** @type {string} */ route) => page.evaluate((hash) => { location.hash = hash; }, route);
const press = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('button', { name, exact: true }).click();
const banner = (/** @type {Page} */ page) => page.getByRole('list', { name: 'Alerts' });
const savedReport = (/** @type {Page} */ page, /** @type {RegExp} */ name) => page.getByRole('region', { name: 'Saved reports' }).getByRole('row', { name });

/** @param {Page} page */
async function save(page) {
  await page.getByRole('dialog').getByRole('button', { name: 'Save', exact: true }).click();
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

/** Until the upgrade is finished, the browser keeps and evaluates everything. @param {Page} petra */
async function useTheBrowser(petra) {
  await press(petra, 'Alert thresholds');
  await waitVisible(petra.getByText('your thresholds are stored in this browser'));
  await petra.getByLabel('Waiting calls: Warning').fill('1');
  await save(petra);
  await waitVisible(banner(petra).getByText('Billing: 1 or more calls waiting'));

  await open(petra, 'reports/statistics');
  await press(petra, 'Save report');
  await petra.getByRole('dialog').getByLabel('Name').fill('Mornings');
  await save(petra);
  await open(petra, 'reports/saved');
  await waitVisible(savedReport(petra, /Mornings .* Only this browser/));

  await open(petra, 'wallboard');
  await press(petra, 'Settings');
  await petra.getByRole('dialog').getByLabel('Billing').check();
  await petra.getByLabel('Use separate thresholds').check();
  await petra.getByLabel('Waiting calls: Warning').fill('');
  await petra.getByLabel('Waiting calls: Critical').fill('1');
  await assertAccessible(petra, 'wallboard-settings');
  await save(petra);
  await waitVisible(petra.getByRole('heading', { name: 'Billing critical' }));
}

/** A team supervisor changes her queue's thresholds, but not the tenant's. @param {Page} petra */
async function editQueueThresholds(petra) {
  await open(petra, 'supervisor');
  await press(petra, 'Alert thresholds');
  assert.equal(await petra.getByLabel('Longest wait (seconds): Warning').inputValue(), '60');
  assert.equal(await petra.getByLabel('Longest wait (seconds): Warning').isDisabled(), true);
  await press(petra, 'Cancel');
  for (const queue of ['', 'q2']) {
    const status = await petra.evaluate(async (name) => {
      const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ queue: name }) };
      return (await fetch('/api/Alerts/SetAlertSettings', request)).status;
    }, queue);
    assert.equal(status, 403);
  }

  await open(petra, 'supervisor/queues/q1');
  await press(petra, 'Edit thresholds');
  await press(petra, 'Copy from this browser');
  assert.equal(await petra.getByLabel('Waiting calls: Warning').inputValue(), '1');
  await petra.getByLabel('Send alerts by e-mail to').fill('petra');
  await petra.getByRole('dialog').getByRole('button', { name: 'Save', exact: true }).click();
  await waitVisible(petra.getByRole('dialog').getByRole('alert').getByText('is not a valid email address'));
  await petra.getByLabel('Send alerts by e-mail to').fill('petra@example.com');
  await assertAccessible(petra, 'queue-alert-dialog');
  await save(petra);
  await waitVisible(petra.getByText('Alerts are e-mailed to petra@example.com.'));
  await waitVisible(banner(petra).getByText('Billing: 1 or more calls waiting'));
  await assertAccessible(petra, 'queue-alert-card');
}

await runScenario(async () => {
  const petra = await logInAs('petra');
  await useTheBrowser(petra);
  await requestStep('finish the upgrade');

  // Opening the wallboard and the saved reports moves them to the server.
  await petra.reload();
  await waitVisible(petra.getByRole('heading', { name: 'Billing critical' }));
  await open(petra, 'reports/saved');
  await waitVisible(savedReport(petra, /Mornings .* Petra Voss Only me/));
  assert.deepEqual(await petra.evaluate(() => Object.keys(localStorage).filter((key) => key.startsWith('saved-reports'))), []);
  await editQueueThresholds(petra);

  // Another user sees the same alerts, and a saved report only once it is shared.
  const root = await logInAs('root', 'reports/saved');
  await waitVisible(root.getByText('You have no saved reports.'));
  await banner(root).getByRole('link', { name: 'Billing: 1 or more calls waiting' }).click();
  await root.waitForURL(/#supervisor\/queues\/q1$/);
  await open(root, 'supervisor?show=alerts');
  await press(root, 'Alert thresholds');
  await root.getByLabel('Time on a break (minutes): Warning').fill('');
  await root.getByLabel('Time on a break (minutes): Critical').fill('0.05');
  await assertAccessible(root, 'tenant-alert-dialog');
  await save(root);
  const onBreak = banner(root).getByRole('link', { name: 'Abel Tesfaye: on a break for over 0.05 min' });
  assert.equal(await onBreak.getAttribute('href'), '#supervisor/agents/abel');
  await waitVisible(root.getByRole('row', { name: /^Abel Tesfaye .*critical/ }));
  assert.equal(await banner(petra).getByText('Abel').count(), 0, 'a team supervisor sees no alert about another team');
  await petra.close();

  // Petra's settings follow her to another browser.
  const elsewhere = await logInAs('petra', 'wallboard');
  await waitVisible(elsewhere.getByRole('heading', { name: 'Billing critical' }));
  await open(elsewhere, 'reports/saved');
  await press(elsewhere, 'Share: Mornings');
  await waitVisible(savedReport(elsewhere, /Mornings .* Everyone/));
  await assertAccessible(elsewhere, 'shared-report');
  await open(root, 'reports/saved');
  await waitVisible(savedReport(root, /Mornings .* Petra Voss Everyone/));
  await press(root, 'Delete: Mornings');
  await press(root, 'Delete');
  await waitVisible(root.getByText('You have no saved reports.'));
});

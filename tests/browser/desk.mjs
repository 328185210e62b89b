// An end-to-end test of the desk in a real browser: node desk.mjs http://127.0.0.1:PORT. It expects a caller waiting in
// `support`, and anna's phone to answer automatically. It exits with 0 on success.
import assert from 'node:assert/strict';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { requestStep, launchWithTone, logIn, waitVisible, runScenario, visit } from './people.mjs';
import { assertFitsOneScreen, openTab, tab } from './supervisor-page.mjs';

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
const logInAs = async (/** @type {string} */ name) => logIn(await visit(browser, home), name, `${name.split('@')[0]}-secret`);
/** A queue title that looks like a spreadsheet formula and contains HTML. */
const UNSAFE_TITLE = '=1+1 <b>Übel</b>';

await runScenario(async () => {
  const loginPage = await logIn(await visit(browser, home), 'anna', 'wrong');
  await waitVisible(loginPage.getByRole('alert').getByText('Incorrect username or password.'));
  await assertAccessible(loginPage, 'log-in');
  await loginPage.close();

  const petra = await logInAs('petra');
  const calls = petra.getByRole('region', { name: 'Calls' }).first();
  const caller = calls.getByRole('row', { name: /4930123/ });
  await waitVisible(caller.getByText('Support'));

  // Alerts. Petra's browser notifications are collected instead of shown.
  await petra.evaluate(() => {
    Reflect.set(window, 'notifications', []);
    Reflect.set(window, 'Notification', class {
      static permission = 'granted';
      static requestPermission = async () => 'granted';
      constructor(/** @type {string} */ _title, /** @type {{ body: string }} */ { body }) { Reflect.get(window, 'notifications').push(body); }
    });
  });
  await petra.getByRole('button', { name: 'Alert thresholds' }).click();
  await petra.getByLabel('Waiting calls: Warning').fill('2');
  await petra.getByLabel('Waiting calls: Critical').fill('1');
  await petra.getByLabel('Show browser notifications').check();
  await petra.getByRole('button', { name: 'Save' }).click();
  await waitVisible(petra.getByRole('alert').getByText('The critical level must not be reached before the warning level.'));
  await assertAccessible(petra, 'alert-thresholds');
  await petra.getByLabel('Waiting calls: Warning').fill('1');
  await petra.getByLabel('Longest wait (seconds): Warning').fill('');
  await petra.getByLabel('Longest wait (seconds): Critical').fill('');
  await petra.getByLabel('Waiting calls: Critical').fill('5');
  await petra.getByRole('button', { name: 'Save' }).click();
  const alerts = petra.getByRole('list', { name: 'Alerts' });
  await waitVisible(alerts.getByText('Support: 1 or more calls waiting'));
  await waitVisible(petra.getByRole('row', { name: /^Support warning 1/ }));
  await assertAccessible(petra, 'supervisor');
  await assertFitsOneScreen(petra, 'with an alert');
  await petra.getByLabel('Only rows with alerts').check();
  await waitVisible(petra.getByRole('heading', { name: 'Queues: 1' }));
  await petra.getByLabel('Only rows with alerts').uncheck();
  await alerts.getByRole('button', { name: /^Dismiss: Support/ }).click();
  await alerts.waitFor({ state: 'hidden' });

  await caller.getByRole('button', { name: /Actions/ }).click();
  await petra.getByRole('button', { name: 'Move to queue' }).click();
  await petra.getByRole('dialog').getByLabel('Queue').selectOption('sales');
  await petra.getByRole('dialog').getByRole('button', { name: 'Move' }).click();
  await waitVisible(caller.getByText('Sales'));
  await waitVisible(alerts.getByText('Sales: 1 or more calls waiting'));
  assert.deepEqual(await petra.evaluate(() => Reflect.get(window, 'notifications')), ['Support: 1 or more calls waiting', 'Sales: 1 or more calls waiting']);

  // Users of other teams and tenants do not see the caller.
  const tom = await logInAs('tom');
  await waitVisible(tom.getByRole('rowheader', { name: UNSAFE_TITLE }));
  await waitVisible(tom.getByText('There are no active calls.'));
  await openTab(tom, 'Business hours');
  await waitVisible(tom.getByRole('region', { name: 'Business hours' }).getByText('Office'));
  assert.equal(await tom.getByRole('button', { name: /Close temporarily/ }).count(), 0, 'a team supervisor cannot close a schedule');
  await tom.getByRole('link', { name: 'Wallboard' }).click();
  await waitVisible(tom.getByRole('region', { name: UNSAFE_TITLE }));
  assert.equal(await tom.getByRole('button', { name: 'Wallboard links' }).count(), 0, 'a team supervisor cannot manage wallboard links');
  await tom.close();
  const ada = await logInAs('ada@acme');
  await waitVisible(ada.getByRole('rowheader', { name: 'Acme orders' }));
  assert.deepEqual(await ada.getByRole('rowheader').allTextContents(), ['Acme orders', 'ada']);
  await ada.close();

  const support = petra.getByRole('region', { name: 'Queues' }).getByRole('row', { name: /Support/ });
  await support.getByRole('button', { name: /Actions/ }).click();
  await support.getByRole('button', { name: 'Close temporarily' }).click();
  await petra.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
  await waitVisible(support.getByText('Closed', { exact: true }));
  await openTab(petra, 'Queues');
  await waitVisible(support.getByText(/Closed until/));
  await requestStep('a caller finds it closed');
  await support.getByRole('button', { name: /Actions/ }).click();
  await support.getByRole('button', { name: 'Reopen' }).click();
  await waitVisible(support.getByRole('cell', { name: 'Open', exact: true }));
  await openTab(petra, 'Business hours');
  await petra.getByRole('button', { name: 'Close temporarily: Office' }).click();
  await petra.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
  await waitVisible(petra.getByText(/Closed manually until/));
  await waitVisible(tab(petra, 'Business hours 1'));
  await petra.getByRole('button', { name: 'Reopen: Office' }).click();
  await waitVisible(petra.getByRole('button', { name: 'Close temporarily: Office' }));

  const anna = await logInAs('anna');
  const status = anna.getByRole('region', { name: 'My status' });
  await waitVisible(status.getByText('Logged out'));
  await status.getByRole('button', { name: 'Break' }).click();
  await anna.getByRole('button', { name: 'lunch' }).click();
  await waitVisible(status.getByText('Break: lunch'));
  await assertAccessible(anna, 'break');
  await status.getByRole('button', { name: 'Ready' }).click();
  // The waiting caller is now routed to Anna, whose phone answers automatically.
  const call = anna.getByRole('region', { name: 'Call', exact: true });
  await waitVisible(call.getByText('4930123'));
  await waitVisible(status.getByText('Talking'));
  await waitVisible(call.getByText('Ask for the size of the firm.'));
  assert.equal(await call.getByRole('link', { name: 'Open customer record' }).getAttribute('href'), 'https://crm.example/?phone=%2B4930123');
  await assertAccessible(anna, 'call');
  await call.getByRole('button', { name: 'Hold' }).click();
  await waitVisible(status.getByText('On hold'));
  await call.getByRole('button', { name: 'Resume' }).click();
  await waitVisible(status.getByText('Talking'));
  await anna.getByRole('button', { name: 'Solved' }).click();
  await waitVisible(anna.getByRole('button', { name: 'Solved', pressed: true }));
  // The call ends while Anna is typing. The note keeps the focus and is complete after a reload, even in a tab without a draft.
  await anna.getByLabel('Note').pressSequentially('Wants a ');
  await call.getByRole('button', { name: 'Hang up' }).dispatchEvent('click');
  await waitVisible(anna.getByRole('heading', { name: 'No active call' }));
  const saved = anna.waitForResponse((response) => Boolean(response.request().postData()?.includes('Wants a reply')));
  await anna.keyboard.type('reply');
  await saved;
  await anna.evaluate(() => sessionStorage.clear());
  await anna.reload();
  await waitVisible(anna.getByRole('button', { name: 'Solved', pressed: true }));
  assert.equal(await anna.getByLabel('Note').inputValue(), 'Wants a reply');

  await petra.getByRole('button', { name: 'Broadcast' }).click();
  await petra.getByRole('dialog').getByLabel('Message').fill('<b>Cake</b> at three');
  await petra.getByRole('dialog').getByRole('button', { name: 'Send' }).click();
  const broadcast = anna.getByRole('listitem').filter({ hasText: '<b>Cake</b> at three' });
  await waitVisible(broadcast.getByText('Petra Voss'));
  await broadcast.getByRole('button', { name: 'Dismiss' }).click();
  await broadcast.waitFor({ state: 'detached' });

  // The wallboard uses the settings that an earlier release stored, and passes them on in its links.
  await petra.evaluate(() => localStorage.setItem('wall', '{"waiting":[0,10],"longest":[60,180],"level":[80,60],"queues":"Sales, long"}'));
  await petra.getByRole('link', { name: 'Wallboard' }).click();
  await waitVisible(petra.getByRole('region', { name: 'Sales' }));
  await petra.getByRole('button', { name: 'Wallboard links' }).click();
  await petra.getByLabel('Name of the new link').fill('Floor 2');
  await petra.getByRole('button', { name: 'Create link' }).click();
  const link = await petra.getByLabel('Link: Floor 2').inputValue();
  await assertAccessible(petra, 'wallboard-links');
  const wallboard = await visit(browser, link);
  await waitVisible(wallboard.getByRole('region', { name: 'Sales' }));
  await waitVisible(wallboard.getByRole('heading', { name: 'Premium customers and key accounts of all regions warning' }));
  assert.equal(await wallboard.getByRole('heading', { level: 2 }).count(), 2);
  assert.equal(await wallboard.getByRole('navigation').count(), 0, 'a wallboard link must not show the navigation');
  await assertAccessible(wallboard, 'shared-wallboard');
  const cutOff = await wallboard.locator('.wallboard-tile, .wallboard-agents li')
    .evaluateAll((boxes) => boxes.filter((box) => box.scrollWidth > box.clientWidth || box.scrollHeight > box.clientHeight + 1).map((box) => box.textContent));
  assert.deepEqual(cutOff, [], 'the wallboard must show whole names');
  await requestStep('the desk dies');
  await waitVisible(wallboard.getByText(/Connection lost\. Last updated at/));
  await assertAccessible(wallboard, 'stale');
  await requestStep('the desk is back');
  await wallboard.getByText(/Connection lost/).waitFor({ state: 'hidden' });
  await petra.getByRole('button', { name: 'Revoke: Floor 2' }).click();
  await waitVisible(wallboard.getByText('This wallboard link has been revoked.'));
  await petra.getByRole('button', { name: 'Close' }).click();
  await assertAccessible(petra, 'wallboard');

  const otto = await logInAs('otto');
  await waitVisible(otto.getByRole('row', { name: /Support/ }));
  assert.equal(await otto.getByRole('button', { name: /Actions/ }).count(), 0, 'a user without permission must see no Actions button');
  await otto.close();

  // Anna reloads the page while no node responds.
  await anna.route('**/api/**', (route) => route.abort());
  await anna.reload();
  await waitVisible(anna.getByText('Retrying automatically.'));
  await anna.unrouteAll();
  await waitVisible(status);

  // Check the layout in the other languages, whose labels are longer.
  for (const [locale, password] of /** @type {const} */ ([['de-AT', 'Passwort'], ['ru', 'Пароль'], ['es-419', 'Contraseña']])) {
    const page = await visit(browser, home, locale);
    await page.getByRole('textbox').first().fill('petra');
    await page.getByLabel(password).fill('petra-secret');
    await page.keyboard.press('Enter');
    for (const [section, selector] of Object.entries({ supervisor: 'tbody tr', wallboard: '.wallboard-tile', desk: '.agent-state' })) {
      await page.locator(`nav [href="#${section}"]`).click();
      await waitVisible(page.locator(`[data-section="${section}"] main ${selector}`));
      await assertNoOverflow(page, `${section}-${locale}`);
    }
    await page.close();
  }

  await anna.getByRole('button', { name: 'Log out' }).click();
  await waitVisible(anna.getByRole('button', { name: 'Log in' }));
  assert.deepEqual(await anna.context().cookies(), [], 'logging out must delete the session cookie');
});

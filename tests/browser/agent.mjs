// Tests the agent's desk: node agent.mjs http://127.0.0.1:PORT. Two agents use browser phones, the customer uses the test call page, and a
// carrier answers outbound calls.
import assert from 'node:assert/strict';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { button, openDesk, region, waitForParties, waitForText } from './agent-desk.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const home = process.argv[2] ?? '';
const [CUSTOMER, SUPPLIER, NOTE] = ['<i>Ada</i> & Co', 'Paper Mill', '<b>Invoice</b> 4711 is wrong'];
const browser = await launchWithTone(700);

/** Calls the desk's API as the page's user. @param {Page} page @param {string} method @param {object} request */
function callApi(page, method, request) {
  return page.evaluate(async ({ path, body }) => {
    const response = await fetch(path, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  }, { path: `/api/${method}`, body: JSON.stringify(request) });
}

await runScenario(async () => {
  const anna = await logIn(await visit(browser, home), 'anna');
  const [status, call, recentCalls] = [region(anna, 'My status'), region(anna, 'Call'), region(anna, 'Recent calls')];
  await anna.context().route('https://crm.example/**', (route) => route.fulfill({ body: 'CRM' }));
  await waitForText(region(anna, 'Phone'), 'Connected');
  await waitForText(status, 'Not ready');
  await waitForText(recentCalls, 'You have no recent calls.');

  // An agent whose microphone is blocked cannot become ready.
  await anna.context().clearPermissions();
  await anna.context().grantPermissions([]);
  await waitVisible(region(anna, 'Phone').getByText('The browser blocks the microphone.'));
  assert.ok(await button(status, 'Ready').isDisabled());
  await anna.context().grantPermissions(['microphone']);
  await button(status, 'Ready').click();

  // Answering opens the customer's record.
  const customer = await visit(browser, `${home}/call`);
  await waitForText(customer, 'Connected');
  await button(customer, 'Call').click();
  await waitVisible(call.getByRole('link', { name: 'Open customer record' }));
  await assertAccessible(anna, 'agent-ringing');
  const [screenPop] = await Promise.all([anna.context().waitForEvent('page'), button(call, 'Answer').click()]);
  await screenPop.waitForURL('https://crm.example/?phone=%2B4930123');
  await screenPop.close();
  await waitVisible(call.getByRole('heading', { name: CUSTOMER }));

  for (const [action, state] of /** @type {const} */ ([['Start', 'Recording'], ['Pause', 'Recording paused'], ['Resume', 'Recording']])) {
    await button(call, `${action} recording`).click();
    await waitForText(call, state);
  }

  // The form offers the queue's dispositions instead of the centre's.
  const inboundForm = region(anna, `Disposition: ${CUSTOMER}`);
  await waitForText(inboundForm, 'Required');
  assert.deepEqual(await inboundForm.getByRole('button').allTextContents(), ['Rückruf', 'Продажа', '<b>Wrong</b> number']);
  await inboundForm.getByLabel('Note').fill(NOTE);

  // Both agents see every party of a consultation, and Boris sees Anna's note before he answers.
  const boris = await openDesk(browser, home, 'boris', 'en-GB');
  await waitForText(region(boris, 'Phone'), 'Connected');
  await button(boris, 'Ready').click();
  await button(anna, 'Consult: Boris Ivanov').click();
  await waitForParties(anna, { [CUSTOMER]: 'On hold', 'Boris Ivanov': 'Ringing' });
  await waitVisible(region(boris, 'From your colleagues').getByText(`Anna Lindqvist: ${NOTE}`));
  await button(region(boris, 'Call'), 'Answer').click();
  await waitForParties(boris, { [CUSTOMER]: 'On hold', 'Anna Lindqvist': 'Talking', You: 'Talking' });
  await assertAccessible(anna, 'agent-consult');
  for (const locale of ['de', 'ru', 'es']) {
    const page = await openDesk(browser, home, 'anna', locale, true);
    await waitVisible(page.locator('.agent-disposition'));
    await assertNoOverflow(page, `agent-consult-${locale}`);
    await page.context().close();
  }
  await button(call, 'Swap').click();
  await waitForParties(anna, { [CUSTOMER]: 'Talking', 'Boris Ivanov': 'On hold' });
  await button(call, 'Conference').click();
  await waitForParties(anna, { [CUSTOMER]: 'Talking', 'Boris Ivanov': 'Talking' });
  await button(call, 'Leave conference').click();
  await waitForParties(boris, { 'Anna Lindqvist': 'Left the call' });
  await waitVisible(region(boris, 'From your colleagues').getByText(NOTE));
  await button(boris, 'Hang up').click();
  await boris.context().close();

  // Wrap-up lasts until the required disposition is chosen.
  await waitForText(status, 'Choose a disposition to finish wrap-up.');
  assert.ok(await button(status, 'Ready').isDisabled());
  await button(inboundForm, 'Продажа').click();
  await button(status, 'Ready').click();
  await waitForText(anna, 'Waiting for a call.');

  // An outbound call has its own card, form and wrap-up. A break that is chosen during the call follows the wrap-up.
  const dialPad = region(anna, 'Dial pad');
  await dialPad.getByLabel('Phone number').fill('+49 (0)89 ');
  for (const key of ['7', '7', '7', '1', 'Delete last digit', 'Dial']) await button(dialPad, key).click();
  await waitVisible(call.getByRole('heading', { name: SUPPLIER }));
  await waitForText(status, 'Talking');
  assert.doesNotMatch(await call.innerText(), /Anna|Wait time|Previous calls/);
  const outboundForm = region(anna, `Disposition: ${SUPPLIER}`);
  await button(outboundForm, 'Solved').click();
  await inboundForm.waitFor({ state: 'detached' });
  await button(status, 'Break').click();
  await button(anna, 'Team meeting').click();
  await waitForText(status, 'Next status: Break (Team meeting)');
  await button(call, 'Hang up').click();
  await waitForText(status, 'Wrap-up');
  await waitForText(status, 'Next status: Break (Team meeting)');
  await waitForText(recentCalls.getByRole('listitem').filter({ hasText: '+4989777' }), 'Solved');
  await waitForText(recentCalls.getByRole('listitem').filter({ hasText: NOTE }), 'Продажа');
  await anna.emulateMedia({ colorScheme: 'dark' });
  await assertAccessible(anna, 'agent-wrap-up');
  await button(recentCalls, 'Redial: +4989777').click();
  await waitVisible(region(call, 'Previous calls').getByText('Solved'));
  await waitForText(status, 'Talking');
  await button(call, 'Hang up').click();
  await waitVisible(anna.getByRole('heading', { name: 'No active call' }));
  await button(status, 'Ready').click();

  // A note keeps its focus and text while the next call rings, is answered and gets its own form. Its letters are not shortcuts.
  await outboundForm.getByLabel('Note').pressSequentially('Will send ');
  await button(customer, 'Call').click();
  await waitVisible(button(call, 'Answer'));
  await anna.keyboard.type('a new ');
  await button(call, 'Answer').dispatchEvent('click');
  await waitForText(inboundForm, 'Required');
  await anna.keyboard.type('estimate');
  assert.equal(await outboundForm.getByLabel('Note').inputValue(), 'Will send a new estimate');
  await waitForText(outboundForm, 'Saved');
  await waitForText(outboundForm, 'Earlier call');
  await waitVisible(region(call, 'Previous calls').getByText(NOTE));

  // The agent is told when a supervisor listens.
  const petra = await openDesk(browser, home, 'petra', 'de');
  await waitForText(petra, 'Verbunden');
  await assertNoOverflow(petra, 'agent-idle-de');
  const callId = await inboundForm.getAttribute('data-call');
  await callApi(petra, 'Admin/MonitorCall', { call: BigInt(`0x${callId}`).toString(), supervisor: 'petra' });
  await button(petra, 'Annehmen').first().click();
  await waitForText(call, 'Listening in: Petra Voss');
  await button(customer, 'Hang up').click();
  await Promise.all([petra, customer].map((page) => page.context().close()));

  // Calls that the nodes no longer remember come from the history database.
  for (const deadline = Date.now() + 30_000; !(await callApi(anna, 'History/SearchContacts', { direction: 'outbound' })).contacts.length;) {
    assert.ok(Date.now() < deadline, 'the history database must receive the outbound call');
  }
  await anna.route('**/api/Desk/ListRecentCalls', (route) => route.fulfill({ json: { contacts: [] } }));
  await anna.reload();
  await button(recentCalls, 'Show older calls').click();
  await waitForText(recentCalls.getByRole('listitem').filter({ hasText: '+4930123' }), 'Продажа');
  await waitVisible(button(recentCalls, 'Redial: +4989777'));

  // An operator who belongs to a queue cannot take calls, and another tenant's agent sees nothing of this tenant.
  const otto = await openDesk(browser, home, 'otto', 'en-GB');
  assert.equal(await region(otto, 'My status').getByRole('button').count(), 0);
  await otto.context().close();
  const zoe = await openDesk(browser, home, 'zoe@acme', 'ru');
  await waitForText(zoe, 'Недавних звонков нет.');
  await assertNoOverflow(zoe, 'agent-idle-ru');
  await zoe.getByRole('searchbox').fill('anna');
  await waitForText(zoe, 'Ничего не найдено.');
});

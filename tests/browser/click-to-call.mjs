// Tests a click to call and its call data on the agent's desk: node click-to-call.mjs http://127.0.0.1:PORT.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { button, openDesk, region, waitForText } from './agent-desk.mjs';
import { launchWithTone, runScenario, waitVisible } from './people.mjs';

const home = process.argv[2] ?? '';
const browser = await launchWithTone(700);

await runScenario(async () => {
  const anna = await openDesk(browser, home, 'anna', 'en-GB');
  const call = region(anna, 'Call');
  const enabledHoldButton = call.getByRole('button', { name: 'Hold', exact: true, disabled: false });
  await waitForText(region(anna, 'Phone'), 'Connected');
  await button(region(anna, 'My status'), 'Ready').click();
  await waitForText(anna, 'Waiting for a call.');

  /** Sends a REST request with Anna's session. @param {string} method @param {string} path @param {object} data */
  async function send(method, path, data) {
    const response = await anna.request.fetch(`${home}/api/v1/${path}`, { method, data, headers: { Origin: home } });
    assert.ok(response.ok(), await response.text());
    return /** @type {{ call_id: string }} */ (await response.json());
  }

  // The card shows the customer and the CRM's data while the phone rings, and answering opens no second CRM tab.
  const variables = { 'caller-name': 'Ada Lang', 'leadId': '<b>4711</b>', 'ticket_id': 'T-8' };
  const { call_id: id } = await send('POST', 'calls', { to: '030 555-123', variables });
  await waitVisible(call.getByRole('heading', { name: 'Ada Lang' }));
  await waitForText(call, '<b>4711</b>');
  await waitVisible(call.locator('a[href="https://crm.example/tickets/T-8"]'));
  await assertAccessible(anna, 'agent-click-to-call');
  await button(call, 'Answer').click();
  await waitVisible(enabledHoldButton);
  assert.equal(anna.context().pages().length, 1);

  // A change reaches the card and the link to the CRM.
  await send('PATCH', `calls/${id}`, { variables: { ticket_id: 'T-9/a&b', leadId: '' } });
  await waitForText(call, 'T-9/a&b');
  await waitVisible(call.locator('a[href="https://crm.example/tickets/T-9%2Fa%26b"]'));
  assert.equal(await call.getByText('leadId').count(), 0);
  await button(call, 'Hang up').click();
  await waitForText(anna, 'Waiting for a call.');

  // With auto-answer, the customer is connected without a click.
  await send('POST', 'calls', { to: '+4930555124', auto_answer: true });
  await waitVisible(enabledHoldButton);
  await button(call, 'Hang up').click();
  await waitForText(anna, 'Waiting for a call.');
});

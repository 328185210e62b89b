// Tests that a call on the browser phone continues however the agent's session ends.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);

await runScenario(async () => {
  const page = await logIn(await visit(browser, home), 'nora');
  const [call, dialog] = [page.getByRole('region', { name: 'Call', exact: true }), page.getByRole('dialog', { name: 'Log in' })];
  await waitVisible(page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  await page.getByRole('button', { name: 'Ready' }).click();
  await waitVisible(page.getByText('Waiting for a call.'));
  await requestStep('a customer calls');
  await call.getByRole('button', { name: 'Answer' }).click();
  await waitVisible(call.getByRole('button', { name: 'Hold' }));

  const assertCallContinues = async () => {
    await waitVisible(dialog.getByText('Your call is still connected.'));
    await requestStep('the customer hears the agent');
  };
  const logInAgain = async () => {
    assert.equal(await dialog.getByLabel('Username').isEditable(), false, 'another user cannot replace the phone');
    await dialog.getByLabel('Password').fill('battery horse');
    await dialog.getByRole('button', { name: 'Log in' }).click();
    await waitVisible(call.getByRole('button', { name: 'Hold' }));
  };

  await requestStep('the password is reset');
  await assertCallContinues();
  await assertAccessible(page, 'session-ended');
  await logInAgain();

  // The server refuses an ended session as it refuses one that has reached the seven-day limit.
  await page.evaluate(() => fetch('/api/Desk/EndSession', { method: 'POST', headers: { 'content-type': 'application/json' } }));
  await assertCallContinues();
  await logInAgain();

  await requestStep('the user is deleted');
  await assertCallContinues();
  await dialog.getByRole('button', { name: 'Hang up' }).click();
  await waitVisible(page.getByRole('heading', { name: 'Cordboard', level: 1 }));
  await requestStep('the call has ended');
});

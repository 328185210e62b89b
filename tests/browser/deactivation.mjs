// Tests what users who leave can still do in a browser: node deactivation.mjs http://127.0.0.1:PORT PROVIDER_PORT.
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';
import { serve } from './provider.mjs';

const [home = '', port] = process.argv.slice(2);
const closeProvider = await serve(Number(port), `${home}/log-in`, 'hush');
const browser = await launchWithTone(700);

/** Starts an SSO login in a new browser context, and returns its page and a function that completes it. */
async function startSsoLogin() {
  const page = await visit(browser, home);
  await page.getByRole('button', { name: 'Log in with Acme' }).click();
  await page.getByLabel('Who are you?').fill('Sam@example.com');
  return { page, complete: () => page.getByRole('button', { name: 'Continue' }).click() };
}

await runScenario(async () => {
  const page = await logIn(await visit(browser, home), 'Nora@example.com', 'nora-secret');
  const [call, dialog] = [page.getByRole('region', { name: 'Call', exact: true }), page.getByRole('dialog', { name: 'Log in' })];
  await waitVisible(page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  await page.getByRole('button', { name: 'Ready' }).click();
  await waitVisible(page.getByText('Waiting for a call.'));
  await requestStep('a customer calls');
  await call.getByRole('button', { name: 'Answer' }).click();
  await waitVisible(call.getByRole('button', { name: 'Hold' }));

  const before = await startSsoLogin();
  await before.complete();
  await waitVisible(before.page.getByRole('button', { name: 'Log out' }));
  await before.page.context().close();
  const after = await startSsoLogin();
  await requestStep('the other users are busy');

  // The page makes no request meanwhile, so it learns from its live stream that the session has ended.
  const streamEnded = waitVisible(dialog.getByText('Your call is still connected.')).then(() => Date.now());
  await requestStep('the users leave');
  await after.complete();
  await waitVisible(after.page.getByRole('alert'));
  await requestStep(`SSO login stopped at ${Date.now()}`);
  await requestStep(`live stream stopped at ${await streamEnded}`);
  await requestStep('new calls reach nobody');
  await requestStep('the customer hears the agent');

  // The other gateway refuses the phone's registration, and takes its call over all the same.
  await requestStep('the gateway fails');
  await requestStep('the customer hears the agent');
  await requestStep('the phone is not registered');
  await dialog.getByRole('button', { name: 'Hang up' }).click();
  await requestStep('the call has ended');
}).finally(closeProvider);

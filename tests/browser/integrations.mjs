// An admin of a tenant other than `main` creates a token with scopes, and sets up a webhook without cordctl.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [address = ''] = process.argv.slice(2);

/** @param {Page | import('playwright-core').Locator} scope @param {string} name */
const press = (scope, name) => scope.getByRole('button', { name, exact: true }).click();
/** @param {Page | import('playwright-core').Locator} scope @param {string} label */
const field = (scope, label) => scope.getByLabel(label, { exact: true });

/** @param {Page} page */
async function createScopedToken(page) {
  await page.goto(`${address}/#configuration/tokens`);
  await press(page, 'Add token');
  const dialog = page.getByRole('dialog');
  await field(dialog, 'Name').fill('crm');
  await field(dialog, 'Role').selectOption('supervisor');
  await field(dialog, 'Access').selectOption('Only selected scopes');
  await press(dialog, 'Create token');
  await waitVisible(dialog.getByText('at least one scope'));

  // The dialog offers exactly the scopes that the server accepts, and the manual describes them.
  const offered = (await dialog.locator('.admin-scopes option').evaluateAll((options) => options.map((option) => option.getAttribute('value') ?? ''))).filter(Boolean);
  const refusal = await page.request.post(`${address}/api/v1/tokens`, { data: { name: 'x', role: 'viewer', scopes: ['x'] }, headers: { origin: address } });
  const accepted = /allowed: (.*)\)/.exec((await refusal.json()).message)?.[1]?.split(', ');
  assert.deepEqual(offered.sort(), accepted?.sort());
  const manual = await readFile(new URL('../../docs/guides/integrators/api-tokens.md', import.meta.url), 'utf8');
  assert.deepEqual(offered.filter((scope) => !manual.includes(`\`${scope}\``)), []);

  await field(dialog, 'Live calls and agents').selectOption('Full access');
  await field(dialog, 'History and reports').selectOption('Read only');
  await assertAccessible(page, 'token-scopes');
  await press(dialog, 'Create token');
  const headers = { authorization: `Bearer ${await field(dialog, 'Token').inputValue()}` };
  const statuses = await Promise.all(['calls', 'contacts', 'recordings'].map(async (path) => (await fetch(`${address}/api/v1/${path}`, { headers })).status));
  assert.deepEqual(statuses, [200, 200, 403]);
  await press(dialog, 'Close');
  await waitVisible(page.getByText('History and reports (read only)'));
  await assertAccessible(page, 'token-list');
}

/** @param {Page} page */
async function setUpWebhook(page) {
  let key = '';
  // The receiver accepts only a request with both the header and a valid signature.
  const receiver = createServer(async (request, response) => {
    const { authorization, 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': signature } = request.headers;
    const expected = createHmac('sha256', Buffer.from(key.replace('whsec_', ''), 'base64')).update(`${id}.${timestamp}.${await text(request)}`).digest('base64');
    response.writeHead(authorization === 'Bearer 4f9a' && signature === `v1,${expected}` ? 204 : 401).end();
  });
  await once(receiver.listen(0, '127.0.0.1').unref(), 'listening');
  const origin = `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (receiver.address()).port}`;

  await page.goto(`${address}/#configuration/webhooks`);
  await page.getByText('Add webhook').click();
  await field(page, 'Name').fill('CRM');
  await field(page, 'URL').fill(`${origin}/calls`);
  await field(page, 'Call ended').check();
  await page.getByRole('group', { name: 'Queues' }).getByRole('button', { name: /Add/ }).click();
  await field(page, 'Queue').selectOption('Orders');
  await press(page, 'Save');

  const dialog = page.getByRole('dialog');
  await press(page, 'Create signing key');
  await press(dialog, 'Generate');
  key = await field(dialog, 'New key').inputValue();
  await press(dialog, 'Close');
  await waitVisible(page.getByRole('button', { name: 'Replace signing key' }));
  await press(page, 'Send test event');
  await waitVisible(page.getByRole('alert').getByText(/401/));

  await press(page, 'Set header');
  await field(dialog, 'Value').fill('Bearer 4f9a');
  await assertAccessible(page, 'webhook-header');
  await press(dialog, 'Save');
  await waitVisible(page.getByText(`Sent only to ${origin}`));
  await press(page, 'Send test event');
  await waitVisible(page.getByText('The test event was delivered (HTTP 204).'));
  await page.evaluate('scrollTo(0, 0)');
  await assertAccessible(page, 'webhook');
  const stored = await page.evaluate(async () => (await fetch('/api/v1/config/webhooks/crm')).json());
  assert.deepEqual(stored.queues, ['orders']);
  receiver.closeAllConnections();
}

await runScenario(async () => {
  const page = await logIn(await visit(await launchWithTone(440), address), 'chief@acme', 'chief-secret');
  await waitVisible(page.getByRole('button', { name: 'Log out' }));
  await createScopedToken(page);
  await setUpWebhook(page);
});

// Browses and searches the API reference without logging in.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, runScenario, visit, waitVisible } from './people.mjs';

const [address = ''] = process.argv.slice(2);

await runScenario(async () => {
  const page = await visit(await launchWithTone(440), 'about:blank');
  /** @type {string[]} */
  const problems = [];
  page.on('request', (request) => request.url().startsWith(address) || problems.push(`a request for ${request.url()}`));
  page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
  await page.goto(`${address}/api-docs`);
  const [links, main, search] = [page.getByRole('navigation').getByRole('link'), page.getByRole('main'), page.getByRole('searchbox')];

  await search.fill('click to call');
  await links.filter({ hasText: /^POST \/calls$/ }).click();
  await waitVisible(main.getByRole('heading', { name: 'POST /api/v1/calls' }));
  for (const text of ['Roles: agent, supervisor, admin', 'Token scope: calls', 'Idempotency-Key', '"variables":{"lead":"4711"}']) {
    assert.ok((await main.innerText()).includes(text), text);
  }
  await assertAccessible(page, 'API operation');

  await search.fill('previous_state');
  await links.filter({ hasText: 'agent.state_changed' }).click();
  await waitVisible(main.getByText('webhook-signature'));
  await main.getByRole('listitem').filter({ hasText: 'AgentStateEventData' }).getByText('Fields').click();
  await waitVisible(main.getByText('wrap-up', { exact: true }).first());

  await page.goto(`${address}/api-docs#FlowDocument`);
  await main.getByRole('link', { name: 'FlowStep' }).click();
  await main.getByRole('link', { name: 'FlowAskStep' }).click();
  await waitVisible(main.getByText('intents', { exact: true }).first());
  await assertAccessible(page, 'API schema');
  await page.goBack();
  await waitVisible(main.getByRole('heading', { name: 'FlowStep' }));

  await search.fill('no such thing as zzz');
  await waitVisible(page.getByText('Matches: 0'));
  assert.deepEqual(problems, []);
});

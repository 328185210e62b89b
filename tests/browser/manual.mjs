// Reads and searches the manual, which the desk serves without a login and without the internet.
import assert from 'node:assert/strict';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';

const [address = ''] = process.argv.slice(2);

/** A search, and a page that must be among its first five results. */
const SEARCHES = {
  'one-way audio': 'guides/sres/troubleshooting.html',
  'skills-based routing': 'concepts/routing.html',
  'disaster recovery': 'guides/sres/backup.html',
  'BLF': 'guides/agents/phones.html',
  'do-not-call list': 'guides/campaigns/campaign-compliance.html',
};

await runScenario(async () => {
  const page = await visit(await launchWithTone(440), 'about:blank');
  /** @type {string[]} */
  const problems = [];
  page.on('request', (request) => request.url().startsWith(address) || problems.push(`a request for ${request.url()}`));
  page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));

  // An alert's runbook_url.
  await page.goto(`${address}/docs/alerts.md#cordboardnodegone`);
  assert.equal(await page.locator(':target').innerText(), 'CordboardNodeGone');

  await page.getByRole('button', { name: 'Toggle Searchbar' }).click();
  for (const [words, expected] of Object.entries(SEARCHES)) {
    await page.getByRole('searchbox').clear();
    await page.getByRole('searchbox').pressSequentially(words);
    await waitVisible(page.getByText(`for '${words}'`));
    const links = await page.locator('#mdbook-searchresults a').evaluateAll((all) => all.slice(0, 5).map((link) => link.getAttribute('href') ?? ''));
    assert.ok(links.some((link) => link.startsWith(expected)), `${words}: ${links.join(' ')}`);
  }
  assert.deepEqual(problems, []);

  await page.goto(address);
  await logIn(page, 'anna');
  const [help] = await Promise.all([page.context().waitForEvent('page'), page.getByRole('link', { name: 'Help for this page' }).click()]);
  await help.waitForURL('**/docs/guides/agents/desk.html');
  await help.waitForFunction(() => document.images.length > 0 && [...document.images].every((image) => image.naturalWidth > 0));
});

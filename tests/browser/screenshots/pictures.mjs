// How to reach each screenshot in docs/pictures. The pictures of one centre are taken in this order, and later ones show what earlier ones did.
import { readFile } from 'node:fs/promises';
import { ChatVisitor } from '../chat-visitor.mjs';
import { waitVisible } from '../people.mjs';
import { AGENT_PICTURES } from './agent-pictures.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {(centre: import('./centres.mjs').Centre) => Promise<Page>} Picture */

const press = (/** @type {Page} */ page, /** @type {string | RegExp} */ name) => page.getByRole('button', { name, exact: true }).first().click();
const field = (/** @type {Page} */ page, /** @type {string} */ label) => page.getByLabel(label, { exact: true }).first();

/** Reloads a page until it shows something that the demo produces in its first minute. @param {Page} page @param {import('playwright-core').Locator} locator */
async function reloadUntil(page, locator) {
  for (let attempt = 0; attempt < 12; attempt += 1) {
    if (await locator.first().waitFor({ timeout: 5000 }).then(() => true, () => false)) return;
    await page.reload();
  }
  throw new Error(`the page never showed ${locator}`);
}

/** @param {string} user @param {string} route @param {(page: Page) => Promise<unknown>} [prepare] @returns {Picture} */
function picture(user, route, prepare) {
  return async (centre) => {
    const page = await centre.open(user, route);
    await prepare?.(page);
    return page;
  };
}

/** @type {Record<'demo' | 'empty', Record<string, Picture>>} */
export const PICTURES = {
  empty: {
    'setup': picture('admin', '#setup/trunk', async (page) => {
      await field(page, 'Name').fill('Example Telecom');
      await field(page, 'Host').fill('sip.carrier.example');
    }),
  },
  demo: {
    'configuration': picture('admin', '#configuration'),
    'business-hours': picture('admin', '#configuration/schedules/weekdays'),
    'phone-numbers': picture('admin', '#configuration/numbers'),
    'queue-form': picture('admin', '#configuration/queues/billing'),
    'queue-voicemail': picture('admin', '#configuration/queues/support', async (page) => {
      await field(page, 'Business hours').selectOption('weekdays');
      await field(page, 'Outside business hours').selectOption('voicemail');
      await field(page, 'Queue').selectOption('support');
    }),
    'tenant': picture('admin', '#configuration/tenants/~new', async (page) => {
      await field(page, 'Name').fill('Acme GmbH');
      await field(page, 'Full name').fill('Dora Lang');
    }),
    'health': picture('admin', '#health'),
    'api-reference': picture('admin', '#configuration', async (page) => {
      await page.goto(new URL('/api-docs#place_call', page.url()).href);
      await waitVisible(page.getByRole('heading', { name: 'POST /api/v1/calls' }));
    }),
    'quick-find': picture('admin', '#configuration', async (page) => {
      await page.getByRole('combobox', { name: 'Quick find' }).fill('s');
      await page.keyboard.type('upport');
      await waitVisible(page.getByRole('option', { name: /Support hotline/ }));
    }),
    'users': picture('admin', '#users', async (page) => {
      for (const row of [1, 2]) await page.locator('tbody').getByRole('checkbox').nth(row).check();
    }),
    'invitation': picture('admin', '#users/anna', async (page) => {
      await press(page, 'Account');
      await press(page, 'Create an invitation link');
      await waitVisible(page.getByRole('dialog').getByRole('textbox'));
    }),
    'ivr-editor': picture('admin', '#ivr/front', (page) => page.locator('.ivr-canvas').getByText(/^4\. /).first().evaluate((step) => step.scrollIntoView({ block: 'center' }))),
    'speech-menu': picture('admin', '#ivr/speak'),
    'ivr-slot-test': picture('admin', '#ivr/book-appointment', async (page) => {
      await press(page, 'Test');
      await press(page, 'Start call');
      for (const sentence of ['Maria Garcia', 'Yes', 'Next Tuesday']) {
        await field(page, 'Say a sentence').fill(sentence);
        await press(page, 'Say');
        await waitVisible(page.getByText(`You say “${sentence}”`));
      }
    }),
    'ivr-template': picture('admin', '#ivr', async (page) => {
      await press(page, 'Add flow');
      await field(page, 'Name').fill('Main line');
      await field(page, 'Template').selectOption('mainMenu');
      await field(page, 'Queue that takes the calls').selectOption('support');
    }),
    'ivr-publish': picture('admin', '#ivr/front', async (page) => {
      await press(page, 'Add step at the start');
      await press(page, /^Play message/);
      await field(page, 'Text to speak').fill('We are having a network outage in Berlin.');
      await press(page, 'Publish');
      await waitVisible(page.getByRole('dialog'));
    }),
    'reports': picture('admin', '#reports/performance', (page) => waitVisible(page.locator('canvas').nth(1))),
    'planning': picture('petra', '#planning/forecast?queue=support', async (page) => {
      const monday = new Date(await field(page, 'From').inputValue());
      monday.setUTCDate(monday.getUTCDate() + 7 - (monday.getUTCDay() + 6) % 7);
      await field(page, 'From').fill(monday.toISOString().slice(0, 10));
      await reloadUntil(page, page.getByRole('row', { name: /^Tue/ }).locator('.badge.danger'));
      await field(page, 'From').blur();
    }),
    'campaign': picture('admin', '#campaigns/renewals'),
    'list-import': picture('admin', '#campaigns/renewals', async (page) => {
      await press(page, 'Import contacts');
      const example = /```csv\n([^`]*)/.exec(await readFile(new URL('../../../docs/guides/campaigns/list-imports.md', import.meta.url), 'utf8'))?.[1] ?? '';
      await page.locator('[type="file"]').setInputFiles({ name: 'renewals.csv', mimeType: 'text/csv', buffer: Buffer.from(example) });
      await page.getByRole('dialog').getByRole('combobox', { name: /Reach/ }).selectOption({ label: 'Phone number' });
    }),
    'recording-policy': picture('admin', '#configuration/recording'),
    'transcript-search': picture('admin', '#contacts/transcripts'),
    'evaluation': picture('petra', '#quality', (page) => page.locator('tbody').getByRole('link').first().click()),
    'supervisor': picture('petra', '#supervisor', async (page) => {
      await page.setViewportSize({ width: 1440, height: 900 });
      // A demo that has just started has no service levels yet.
      await page.getByRole('region', { name: 'Today', exact: true }).getByText(/^Answered ([2-9]\d|\d{3,})$/).waitFor({ timeout: 180_000 });
      await page.reload();
      await waitVisible(page.getByText('Forecast', { exact: true }));
    }),
    'agent-page': picture('petra', '#supervisor/agents/anna'),
    'add-agents': picture('petra', '#supervisor/queues/billing', async (page) => {
      await press(page, 'Add agents');
      await page.getByRole('dialog').getByRole('checkbox', { name: /Farid/ }).check();
    }),
    'queue-page': picture('petra', '#supervisor/queues/support'),
    'wallboard': picture('petra', '#wallboard'),
    'call-monitoring': picture('petra', '#supervisor', async (page) => {
      await press(page, /^Listen:/);
      await waitVisible(page.getByRole('button', { name: 'Stop monitoring' }));
    }),
    // Only the simulated callers, whose numbers have no plus sign, have recordings.
    'contact': picture('admin', '#contacts', async (page) => {
      const call = page.locator('tbody tr').filter({ hasText: /[^+]442079460.*Answered/s }).last().getByRole('link').first();
      await reloadUntil(page, call);
      await call.click();
      await reloadUntil(page, page.getByRole('link', { name: 'Download' }));
    }),
    'alert-thresholds': picture('petra', '#supervisor/queues/billing', (page) => press(page, 'Edit thresholds')),
    'queue-alerts': picture('petra', '#supervisor/queues/billing', async (page) => {
      await press(page, 'Edit thresholds');
      await field(page, 'Ready agents below: Warning').fill('9');
      await press(page, 'Save');
      await waitVisible(page.locator('.app-header').getByRole('link', { name: /Billing/ }));
    }),
    'setup-test-call': picture('admin', '#setup/test', (page) => waitVisible(page.getByText('Up', { exact: true }))),
    'version-history': picture('admin', '#configuration/versions'),
    'audit-log': picture('admin', '#audit'),
    // These come last, because they move two agents to another queue.
    ...AGENT_PICTURES,
    // This waiting chat would keep the agent's picture from getting its e-mail, so it comes later.
    'chat-widget': picture('admin', '#configuration', async (page) => {
      await page.goto(`http://localhost:${new URL(page.url()).port}/shop`);
      const visitor = await new ChatVisitor(page).open();
      await visitor.send('Does the headset work with my desk phone?');
      await visitor.sees('Does the headset work');
    }),
  },
};

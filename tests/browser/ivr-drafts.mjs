// Two managers edit one IVR flow at the same time, publish and discard drafts, copy a flow, and start flows from every template.
import assert from 'node:assert/strict';
import { tsImport } from 'tsx/esm/api';
import { assertAccessible } from './accessible.mjs';
import { addStep, button, checkPage, choose, confirmPublish, group, openStep, publish, saveDraft, waitUntilSaved } from './ivr-editor.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [, , address = '', scenario] = process.argv;
const { FLOW_TEMPLATES, buildTemplate } = await tsImport('../../nodes/desk/pages/ivr/flow-templates.ts', import.meta.url);
const LANGUAGES = ['en', 'de', 'ru'];

/** Applies the flow `front` and its menu's prompt, as `cordctl apply` does. @param {string} keys */
const applyFront = (keys) => requestStep(`apply [{ kind: Prompt, name: options, text: Press 1. }, { kind: Flow, name: front, title: Front desk, steps: [{ ask: options, keys: { ${keys} }, otherwise: { queue: support } }] }]`);

/** @param {Page} page @param {string} path */
const get = (page, path) => page.evaluate(async (url) => (await fetch(url)).json(), `/api/v1/${path}`);

/** Returns what the steps of a live flow say first. @param {Page} page @param {string} flow */
async function liveTexts(page, flow) {
  const [{ steps }, { documents }] = [await get(page, `config/flows/${flow}`), await get(page, 'config/prompts')];
  return steps.map((/** @type {any} */ step) => documents.find((/** @type {any} */ { name }) => name === (step.say ?? step.ask))?.text);
}

/** @param {Page} page @param {string} place @param {string} text */
async function addMessage(page, place, text) {
  await (await addStep(page, place, 'Play message')).getByLabel('Text to speak').fill(text);
  await page.keyboard.press('Escape');
}

/** @param {Page} otto @param {Page} olga */
async function editTogether(otto, olga) {
  await addMessage(otto, 'at the start', 'We have an outage.');
  await addMessage(olga, 'after step 1', 'Goodbye.');
  await saveDraft(otto);
  await saveDraft(olga);
  await waitVisible(group(olga, '1. Play message').getByText('We have an outage.'));
  await waitVisible(group(olga, '3. Play message').getByText('New', { exact: true }));
  assert.deepEqual(await liveTexts(otto, 'front'), ['Press 1.'], 'saving must not change the live flow');

  await otto.reload();
  await waitVisible(otto.getByText(/Callers still hear the published version\. Draft saved by Olga Berg/));
  await checkPage(otto, 'ivr-draft');
  await choose(group(await openStep(otto, '2. Menu'), 'Key 1'), 'Queue', 'support');
  await choose(group(await openStep(olga, '2. Menu'), 'Key 1'), 'Action', 'hang-up');
  await saveDraft(olga);
  await button(otto, 'Save draft').click();
  const conflict = group(otto.getByRole('dialog'), 'Step 2. Menu');
  await waitVisible(conflict.getByText('Key 1: Send to queue Customer Service'));
  await assertAccessible(otto, 'ivr-conflict');
  await conflict.getByLabel('Your version').check();
  await button(otto.getByRole('dialog'), 'Continue').click();
  await waitUntilSaved(otto);

  // Olga's page has an older draft, and the live flow gets another key before she publishes.
  await applyFront('1: { queue: sales }, 2: again');
  await button(olga, 'Publish').click();
  await waitVisible(olga.getByRole('dialog').getByText('1. Play message: We have an outage.'));
  await waitVisible(olga.getByRole('dialog').getByText(/^Key 1: Send to queue Sales → Send to queue Customer Service$/));
  await assertAccessible(olga, 'ivr-publish');
  // Publishing an unchanged draft does not save it again.
  const { etag } = await get(olga, 'flow-drafts/front');
  await button(olga.getByRole('dialog'), 'Cancel').click();
  await button(olga, 'Publish').click();
  await waitVisible(olga.getByRole('dialog'));
  assert.equal((await get(olga, 'flow-drafts/front')).etag, etag);
  await confirmPublish(olga);
  assert.deepEqual(await liveTexts(olga, 'front'), ['We have an outage.', 'Press 1.', 'Goodbye.']);
  assert.deepEqual((await get(olga, 'config/flows/front')).steps[1].keys, { 1: { queue: 'support' }, 2: 'again' });
  assert.deepEqual((await get(olga, 'flow-drafts')).drafts, []);
}

/** Saves an unfinished draft, completes and tests it, and discards it. @param {Page} page */
async function testAndDiscard(page) {
  const card = await addStep(page, 'at the start', 'Send to queue');
  await saveDraft(page);
  await choose(card, 'Queue', 'sales');
  await card.getByText('More settings').click();
  await choose(card, 'Condition', 'forwarded-from');
  await card.getByLabel('Forwarding numbers').fill('+49 30 555123\n+4940*');
  await checkPage(page, 'ivr-forwarded');
  await button(page, 'Test').click();
  await page.getByRole('region', { name: 'Test call' }).getByLabel('Forwarded from').fill('0049 40 777888');
  await button(page, 'Start call').click();
  await waitVisible(page.getByRole('log').getByText('You wait in the queue Sales.'));

  await button(page, 'Discard draft').click();
  await button(page.getByRole('dialog'), 'Discard draft').click();
  await waitVisible(page.getByText('Callers hear the flow as it is shown here.'));
  await waitVisible(group(page, '1. Play message'));
  assert.deepEqual((await get(page, 'flow-drafts')).drafts, []);
}

/** @param {Page} page */
async function copy(page) {
  await page.getByRole('link', { name: 'IVR flows' }).click();
  await button(page, 'Copy: Front desk').click();
  await button(page.getByRole('dialog'), 'Copy').click();
  await (await openStep(page, '1. Play message')).getByLabel('Text to speak').fill('All is well.');
  await saveDraft(page);
  await page.getByRole('link', { name: 'IVR flows' }).click();
  await waitVisible(page.getByRole('row', { name: /Copy of Front desk.*Not published yet/ }));
  await page.getByRole('link', { name: 'Copy of Front desk' }).click();
  await publish(page);
  assert.deepEqual([(await liveTexts(page, 'copy-of-front-desk'))[0], (await liveTexts(page, 'front'))[0]], ['All is well.', 'We have an outage.']);
}

/** Logs in again, because a script is fast enough to reach one session's rate limit. @param {import('playwright-core').Browser} browser @param {string} user */
async function newSession(browser, user) {
  const page = await logIn(await visit(browser, `${address}/#ivr/front`), user);
  await waitVisible(page.getByRole('link', { name: 'IVR flows' }));
  return page;
}

/** Returns a page on which the published templates can be played. @param {import('playwright-core').Browser} browser */
async function publishTemplates(browser) {
  for (const template of Object.keys(FLOW_TEMPLATES)) {
    const page = await newSession(browser, 'otto');
    const dialog = page.getByRole('dialog');
    await page.getByRole('link', { name: 'IVR flows' }).click();
    await button(page, 'Add flow').click();
    await dialog.getByLabel('Name').fill(template);
    await choose(dialog, 'Template', template);
    await dialog.getByLabel(/Queue that takes|callers of this queue/).selectOption('sales');
    if (['orderStatus', 'takeOrder', 'bookAppointment'].includes(template)) await dialog.getByLabel('Address of the lookup').fill('http://127.0.0.1:9/orders/{order}');
    if (template === 'mainMenu') await assertAccessible(page, 'ivr-template');
    await button(dialog, 'Add').click();
    // A template that has not been saved survives a reload.
    if (template === 'mainMenu') await waitVisible(button(page, 'Publish')).then(() => page.reload());
    await button(page, 'Publish').click();
    await waitVisible(dialog.getByRole('list', { name: 'Unpublished changes' }));
    assert.deepEqual(await dialog.locator('.warning-box').allInnerTexts(), [], `the template ${template} must give no warning`);
    await confirmPublish(page);
    if (template === 'mainMenu') await checkPage(page, 'ivr-main-menu');
    await page.context().close();
  }
  const page = await newSession(browser, 'olga');
  const queue = await get(page, 'config/queues/sales');
  assert.deepEqual([Boolean(queue.callback), queue.after_talk], [true, 'survey']);
  return page;
}

/** @typedef {{ say?: string[], dtmf?: string, variables?: { name: string, value: string }[] }} Input `say` has a sentence for each language. */

const says = (/** @type {string[]} */ ...say) => ({ say });
const keys = (/** @type {string[]} */ ...entries) => entries.map((dtmf) => ({ dtmf }));
const responds = (/** @type {Record<string, string>} */ fields) => ({ variables: Object.entries(fields).map(([name, value]) => ({ name, value })) });
const [YES, AGENT] = [says('Yes', 'Ja', 'Да'), says('An agent, please', 'Einen Mitarbeiter bitte', 'Оператора, пожалуйста')];
const [TOMORROW, FRIDAY] = [says('Tomorrow, please', 'Morgen bitte', 'Завтра'), says('On Friday', 'Am Freitag', 'В пятницу')];
const NAME = [says('My name is Maria Garcia', 'Ich heiße Maria Schmidt', 'Меня зовут Мария Иванова'), YES];
const TIME = [says('At half past two in the afternoon', 'Um vierzehn Uhr dreißig', 'В четырнадцать тридцать'), YES];
const ADDRESS = [says('12 Mill Road', 'Mühlenweg 12', 'Улица Мира, дом 12'), YES];
const PRODUCT = [says('I would like some juice', 'Ich möchte Saft', 'Мне яблочный сок'), YES, says('Three', 'Drei', 'Три'), YES];
const ORDER = [...ADDRESS, ...PRODUCT, TOMORROW, YES, YES];
const ORDERED = responds({ status: 'ordered', order: '4711', total: '25.50 EUR' });

/** For each template, calls with their inputs, and a pattern for their events. `P` is one of the template's prompts. @type {Record<string, [Input[], RegExp, string?][]>} */
const CALLS = {
  mainMenu: [
    [[{ dtmf: '2' }], /^P P dtmf queued:support$/], [[{}, {}, {}], /timeout queued:sales$/], [[{ dtmf: '3' }], /dtmf .*voicemail/], [[], /^P P .*voicemail/, '2027-01-03T12:00'],
  ],
  callback: [[[{ dtmf: '1' }], /^P P dtmf P ended:will be called back$/], [[{}], /^P P timeout queued:sales$/]],
  orderStatus: [
    ...['processing', 'shipped', 'delivered'].map((value) => /** @type {[Input[], RegExp]} */ ([[{ dtmf: '4711#' }, { variables: [{ name: 'status', value }] }], /^P dtmf lookup P ended/])),
    [[{ dtmf: '4711#' }, {}], /^P dtmf lookup P queued:sales$/],
  ],
  takeOrder: [
    [[...ORDER, ORDERED], /=text:\D*12.* =name:(apple juice|Apfelsaft|яблочный сок) P =number:3 P =date:2027-01-05 P speech one-moment lookup P P =digits:4711 P =money:25.50 EUR P ended/],
    [[...ORDER, responds({ status: 'taken' }), FRIDAY, YES, YES, responds({ status: 'ordered' })], /lookup P P speech .*=date:2027-01-08 P speech one-moment lookup P P ended/],
    [[...ORDER, responds({ status: 'sold-out' }), AGENT], /lookup P P speech queued:sales$/],
    [[...ORDER, {}], /lookup P queued:sales$/],
    [[{}, {}, {}, ...keys('1', '1'), {}, ...keys('12#'), {}, ...keys('0501#', '1', '1'), ORDERED], /=name:(still|питьевая).* =number:12 P =date:2027-01-05 P dtmf one-moment lookup .*ended/],
    [[...ADDRESS, ...PRODUCT, TOMORROW, YES, says('No', 'Nein', 'Нет'), {}, {}, {}], /=date:2027-01-05 P speech P timeout .*queued:sales$/],
  ],
  bookAppointment: [
    [[...NAME, TOMORROW, YES, ...TIME, responds({ status: 'booked' })], /=text:(Maria|Мария).* lookup P =date:2027-01-05 =time:14:30 P ended/],
    [[...NAME, TOMORROW, YES, ...TIME, responds({ status: 'taken' }), FRIDAY, YES, ...TIME, responds({ status: 'booked' })], /lookup P P .* lookup P =date:2027-01-08 =time:14:30 P ended/],
    [[...NAME, TOMORROW, YES, ...TIME, {}], /lookup P queued:sales$/],
    [[...NAME, TOMORROW, YES, ...TIME, responds({ status: 'unknown' })], /lookup P queued:sales$/],
    [[{}, {}, {}, ...keys('0501#', '1'), {}, ...keys('0930#', '1'), responds({ status: 'booked' })], /lookup P =date:2027-01-05 =time:09:30 P ended/],
    [[AGENT], /^P P speech queued:sales$/],
    [[...NAME, TOMORROW, AGENT], /speech queued:sales$/],
  ],
  reminder: [[[{ dtmf: '1' }], /^P P dtmf P ended/], [[{ dtmf: '2' }], /queued:sales$/], [[{ dtmf: '9' }], /dtmf P ended/], [[{}, {}], /timeout P ended/]],
  survey: [[[{ dtmf: '5' }], /^P dtmf P ended/], [[{}, {}], /timeout P ended/]],
};

/** Plays every template in every language, and checks that the calls reach each of its prompts. @param {Page} page */
async function playTemplates(page) {
  const [queue, secondQueue] = [await get(page, 'config/queues/sales'), await get(page, 'config/queues/support')];
  const schedule = { kind: 'Schedule', name: 'office', hours: ['mon-fri 09:00-17:00'] };
  for (const template of Object.keys(FLOW_TEMPLATES)) {
    const texts = new Set();
    for (const language of LANGUAGES) {
      /** @type {{ kind: string, name: string, text?: string | Record<string, string> }[]} */
      const documents = buildTemplate(template, { name: 'played', title: 'Played', language, defaultLanguage: 'en', queue, secondQueue, schedule, url: 'http://127.0.0.1:9/{order}' });
      const prompts = documents.filter(({ kind }) => kind === 'Prompt');
      const unheard = new Set(prompts.map(({ name }) => name));
      for (const [answers, expected, at = '2027-01-04T12:00'] of CALLS[template] ?? []) {
        const inputs = answers.map((answer) => ({ ...answer, say: answer.say?.[LANGUAGES.indexOf(language)] }));
        const body = JSON.stringify({ flow: 'played', files: [{ name: 'text', text: JSON.stringify(documents) }], caller: '+493012345678', at, inputs });
        /** @type {import('../../nodes/desk/pages/api/types.ts').TestFlowReply} */
        const reply = await page.evaluate(async (text) => (await fetch('/api/Flows/TestFlow', { method: 'POST', headers: { 'content-type': 'application/json' }, body: text })).json(), body);
        assert.deepEqual(reply.errors, [], `${template} in ${language}`);
        const events = reply.events.flatMap(({ kind, detail, prompts: played }) => kind === 'prompts' ? played : [['queued', 'ended'].includes(kind) ? `${kind}:${detail}` : kind]);
        events.forEach((name) => unheard.delete(name));
        assert.match(events.join(' ').replace(/played-\w+/g, 'P'), expected, `${template} in ${language}: ${events.join(' ')}`);
      }
      assert.deepEqual([...unheard], [], `${template} in ${language}`);
      texts.add(JSON.stringify(prompts.map(({ text }) => typeof text === 'string' ? text : Object.values(text ?? {})[0])));
    }
    assert.equal(texts.size, LANGUAGES.length, `${template} must have its own texts in each language`);
  }
}

/** @param {import('playwright-core').Browser} browser */
async function publishWithoutDrafts(browser) {
  await requestStep('apply [{ kind: Queue, name: sales }, { kind: Queue, name: support }, { kind: Agent, name: otto, password: otto-secret, role: operator }]');
  await applyFront('1: { queue: sales }');
  const page = await logIn(await visit(browser, `${address}/#ivr`), 'otto');
  await page.getByRole('link', { name: 'Front desk' }).click();
  await waitVisible(page.getByText(/Drafts cannot be saved until.*You can still test and publish/));
  await addMessage(page, 'at the start', 'We have an outage.');
  assert.equal(await button(page, 'Save draft').count(), 0);
  await applyFront('1: { queue: sales }, 2: again');
  await publish(page);
  assert.deepEqual(await liveTexts(page, 'front'), ['We have an outage.', 'Press 1.']);
  assert.equal((await get(page, 'config/flows/front')).steps[1].keys[2], 'again');

  const needsUpgrade = /available when an administrator has finished the upgrade/;
  const menu = await openStep(page, '2. Menu');
  await button(menu, 'Add spoken intent').click();
  await page.getByRole('dialog').getByLabel('Intent').fill('billing');
  await button(page.getByRole('dialog'), 'Add').click();
  await menu.getByText('Out-of-scope examples and thresholds').click();
  await waitVisible(menu.locator('details').getByText(needsUpgrade));
  await waitVisible(menu.getByText(/^Instructions for the keys: This becomes available/));
  await page.getByText('If a caller says “agent”').click();
  await waitVisible(group(page, 'Incoming call').getByText(needsUpgrade));
  await addStep(page, 'at the start', 'Ask for a value');
  await waitVisible(page.getByRole('alert').getByText(needsUpgrade));
  await choose(group(menu, 'Intent billing'), 'Queue', 'sales');
  await publish(page);
  await page.getByRole('link', { name: 'IVR flows' }).click();
  await button(page, 'Add flow').click();
  await choose(page.getByRole('dialog'), 'Template', 'bookAppointment');
  await waitVisible(page.getByRole('dialog').getByText(needsUpgrade));
}

await runScenario(async () => {
  const browser = await launchWithTone(440);
  if (scenario === 'before the upgrade') return publishWithoutDrafts(browser);
  await applyFront('1: { queue: sales }');
  const otto = await logIn(await visit(browser, `${address}/#ivr/front`), 'otto');
  const olga = await logIn(await visit(browser, `${address}/#ivr/front`), 'olga');
  await editTogether(otto, olga);
  await testAndDiscard(olga);
  await copy(await newSession(browser, 'olga'));
  await playTemplates(await publishTemplates(browser));
});

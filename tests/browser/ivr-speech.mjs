// A manager teaches a speech menu what real callers said, sets its thresholds, adds slot questions, and plays the dialogue in a test call.
import assert from 'node:assert/strict';
import { addStep, button, checkPage, choose, confirmPublish, group, openStep, publish } from './ivr-editor.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [, , address = ''] = process.argv;
const [UNMATCHED, DECLINED] = ['Where is my <b>parcel</b>?', 'Not my invoice'];

/** @param {Page} page @param {string} path */
const get = (page, path) => page.evaluate(async (url) => (await fetch(url)).json(), `/api/v1/${path}`);

/** Says a sentence in the test call, and waits for a text in its log. @param {Page} page @param {string} sentence @param {string | RegExp} expected */
async function say(page, sentence, expected) {
  await page.getByLabel('Say a sentence').fill(sentence);
  await button(page, 'Say').click();
  await waitVisible(page.getByRole('log').getByText(`You say “${sentence}”`));
  await waitVisible(page.getByRole('log').getByText(expected));
}

/** @param {Page} page */
async function addSlotQuestions(page) {
  await requestStep('apply { kind: Flow, name: visit, title: Visit, steps: [{ queue: sales }] }');
  await page.goto(`${address}/#ivr/visit`);
  const day = await addStep(page, 'at the start', 'Ask for a value');
  await day.getByLabel('Text to speak').fill('Which day?');
  await choose(day, 'Accepted days', 'future');
  await day.getByLabel('Store in variable').fill('day');
  await button(day, 'Add instructions for the keys').click();
  await group(day, 'Instructions for the keys').getByLabel('Text to speak').fill('Enter the day and the month.');

  const size = await addStep(page, 'after step 1', 'Ask for a value');
  await size.getByLabel('Text to speak').fill('Which size?');
  await size.getByLabel('Store in variable').fill('size');
  await choose(size, 'Type of answer', 'choice');
  await size.getByRole('textbox', { name: 'Choice 1' }).fill('small');
  await button(page, 'Publish').click();
  await waitVisible(group(size, 'Choice 2').getByRole('alert'));
  await size.getByRole('textbox', { name: 'Choice 2' }).fill('large');
  await group(size, 'Choice 2').getByLabel('Other words for it').fill('big\nhuge');

  const start = group(page, 'Incoming call');
  await start.getByText('If a caller says “agent”').click();
  await choose(start, 'Action', 'queue');
  await choose(start, 'Queue', 'support');
  await checkPage(page, 'ivr-slots');
  await button(page, 'Publish').click();
  await waitVisible(page.getByRole('dialog').getByText('If a caller says “agent”: Send to queue Customer Service'));
  await confirmPublish(page);
  const flow = await get(page, 'config/flows/visit');
  assert.deepEqual(flow['agent-request'], { queue: 'support' });
  assert.deepEqual([flow.steps[0].type, flow.steps[0].dates, flow.steps[1].choices], ['date', 'future', ['small', { value: 'large', synonyms: ['big', 'huge'] }]]);

  // An unrelated change must leave every new setting as the server has printed it.
  await page.reload();
  await (await addStep(page, 'at the start', 'Play message')).getByLabel('Text to speak').fill('Hello.');
  await publish(page);
  const changed = await get(page, 'config/flows/visit');
  assert.deepEqual({ ...changed, steps: changed.steps.slice(1) }, flow);
}

/** @param {Page} page */
async function playDialogue(page) {
  await button(page, 'Test').click();
  const panel = page.getByRole('region', { name: 'Test call' });
  await panel.getByLabel('Play audio').uncheck();
  await panel.getByLabel('Date and time').fill('2027-01-04T09:00');
  await button(panel, 'Start call').click();
  await say(page, 'Purple', 'Enter the day and the month.');
  await say(page, 'Tomorrow', /Did you mean: Tue,? 5 Jan 2027/);
  await say(page, 'No, on Friday', /Did you mean: Fri,? 8 Jan 2027/);
  await say(page, 'Yes', 'Which size?');
  await say(page, 'Please repeat that', 'You ask to hear the question again.');
  await say(page, 'A big one', 'Did you mean: large');
  await checkPage(page, 'ivr-slot-test');
  await button(panel, '1').click();
  await waitVisible(panel.getByText('You wait in the queue Sales.'));
  assert.match(await panel.getByLabel('Call variables').innerText(), /day\s+2027-01-08.*size\s+large/s);

  await button(panel, 'Call again').click();
  await panel.getByText('You wait in the queue Sales.').waitFor({ state: 'detached' });
  await say(page, 'An agent, please', 'You wait in the queue Customer Service.');
}

/** @param {Page} page */
async function addUnmatchedSpeech(page) {
  const deadline = Date.now() + 120_000;
  while ((await get(page, 'reports/unmatched-speech?from=yesterday')).rows.length < 2) {
    assert.ok(Date.now() < deadline, 'the report must list what both callers said');
    await page.waitForTimeout(200);
  }
  await page.goto(`${address}/#ivr/front`);
  await waitVisible(page.getByRole('heading', { name: 'Front desk' }));
  await button(page, 'Not understood').click();
  const panel = page.getByRole('region', { name: 'Not understood' });
  await waitVisible(group(panel, DECLINED).getByText('Declined: billing'));
  await checkPage(page, 'ivr-unmatched');
  await button(group(panel, UNMATCHED), 'Add to: support').click();
  await group(panel, UNMATCHED).waitFor({ state: 'detached' });
  await button(group(panel, DECLINED), 'Add to: Out of scope').click();
  await waitVisible(panel.getByText('There is nothing to add.'));
  await button(page, 'Undo').click();
  await button(group(panel, DECLINED), 'Add to: Out of scope').click();

  const menu = await openStep(page, '1. Menu');
  assert.equal(await menu.getByLabel('Out-of-scope examples').inputValue(), DECLINED);
  await menu.getByLabel('Ask “Did you mean” from a score of').fill('99');
  await button(page, 'Publish').click();
  await waitVisible(menu.getByText(/must not be above the score/));
  await choose(menu, 'When the menu is unsure', 'cautious');
  const threshold = Number(await menu.getByLabel('Route without asking from a score of').inputValue());
  await checkPage(page, 'ivr-thresholds');
  await button(page, 'Publish').click();
  await waitVisible(page.getByRole('dialog').getByText(`Intent support, Phrases: + ${UNMATCHED}`));
  await confirmPublish(page);
  const [step] = (await get(page, 'config/flows/front')).steps;
  assert.deepEqual([step.intents.support.phrases, [step['out-of-scope']].flat(), step['route-threshold']], [['support', 'broken', UNMATCHED], [DECLINED], threshold]);

  await page.reload();
  await button(page, 'Not understood').click();
  await waitVisible(panel.getByText('There is nothing to add.'));
  await button(page, 'Not understood').click();
}

/** @param {Page} page */
async function explainMatches(page) {
  await button(page, 'Test').click();
  await page.getByLabel('Play audio').uncheck();
  await button(page, 'Start call').click();
  await say(page, 'It is broken', 'the sentence contains a phrase of this intent');
  await waitVisible(page.getByText('Matching by meaning is not available'));

  // This cluster has no embeddings service, so the scores are added to the server's reply.
  const explanation = {
    meaning: 'MEANING_STATUS_USED', reason: 'MATCH_REASON_LOW_SCORE', confirm_threshold: 45, route_threshold: 65, route_margin: 12,
    scores: [{ intent: 'billing', score: 58, closest_phrase: 'invoice' }], out_of_scope: { intent: '', score: 31, closest_phrase: DECLINED },
  };
  await page.route('**/TestFlow', async (route) => {
    const reply = await (await route.fetch()).json();
    await route.fulfill({ json: { ...reply, events: reply.events.map((/** @type {{ kind: string }} */ event) => event.kind === 'speech' ? { ...event, explanation } : event) } });
  });
  await button(page, 'Call again').click();
  await say(page, 'It is not about billing', 'The menu asks first, because the score is below 65.');
  assert.deepEqual(await page.getByRole('list', { name: 'Scores' }).getByRole('listitem').allInnerTexts(), ['billing: 58 closest to “invoice”', `Out of scope: 31 closest to “${DECLINED}”`]);
  await checkPage(page, 'ivr-scores');
}

await runScenario(async () => {
  const page = await logIn(await visit(await launchWithTone(440), `${address}/#ivr`), 'otto');
  await waitVisible(page.getByRole('link', { name: 'Front desk' }));
  await addSlotQuestions(page);
  await playDialogue(page);
  await addUnmatchedSpeech(page);
  await explainMatches(page);
});

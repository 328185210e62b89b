// A manager builds a two-level IVR with a spoken intent, business hours and voicemail, tests it, publishes it, and sees a real call in its counts.
import assert from 'node:assert/strict';
import { assertNoOverflow } from './accessible.mjs';
import { addStep, button, checkPage, choose, group, openStep, publish } from './ivr-editor.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';
import { sine } from './sine.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {import('playwright-core').Locator} Locator */

const [, , address = ''] = process.argv;
const MENU_TEXT = 'Press 1 for <b>sales</b>, 2 for support.';

/** Adds the next free key to the open menu and returns its fields. @param {Locator} card @param {string} key @param {string} action */
async function addKey(card, key, action) {
  await button(card, 'Add key').click();
  await choose(group(card, `Key ${key}`), 'Action', action);
  return group(card, `Key ${key}`);
}

/** @param {Page} page */
async function buildFlow(page) {
  await page.getByRole('link', { name: 'IVR', exact: true }).click();
  await button(page, 'Add flow').click();
  await page.getByRole('dialog').getByLabel('Name').fill('Main line');
  await button(page.getByRole('dialog'), 'Add').click();

  const card = await addStep(page, 'at the start', 'Menu');
  await button(page, 'Publish').click();
  await waitVisible(card.getByText('Type a text, or add a recording.'));
  await waitVisible(group(card, 'Key 1').getByText('Choose where the call goes.'));
  await card.getByLabel('Text to speak').fill(MENU_TEXT);
  await choose(group(card, 'Key 1'), 'Queue', 'sales');
  assert.equal(await group(card, 'No valid input').getByLabel('Queue', { exact: true }).inputValue(), 'sales', 'a new menu must have a fallback');
  await button(card, 'Add spoken intent').click();
  await page.getByRole('dialog').getByLabel('Intent').fill('billing');
  await button(page.getByRole('dialog'), 'Add').click();
  await group(card, 'Intent billing').getByLabel('Phrases').fill('billing\ninvoice');
  await choose(group(card, 'Intent billing'), 'Queue', 'sales');
  await addKey(card, '2', 'Submenu');

  // The new submenu opens in place of its parent.
  await waitVisible(card.and(group(page, '3. Menu')));
  await card.getByLabel('Text to speak').fill('Press 1 for an agent, 2 to leave a message, or 3 to go back.');
  await choose(group(card, 'Key 1'), 'Queue', 'support');
  await choose(await addKey(card, '2', 'Voicemail'), 'Queue', 'support');
  await choose(await addKey(card, '3', 'Go to step'), 'Step', '0');
  await checkPage(page, 'ivr-step');

  await addStep(page, 'at the start', 'Check business hours');
  await button(card, 'New business hours').click();
  await button(page.getByRole('dialog'), 'Use these hours').click();
  await waitVisible(card.getByText('Outside business hours: Business hours'));
  await choose(await addStep(page, 'after step 6', 'Voicemail'), 'Queue', 'support');

  // Changing a built-in prompt makes a copy.
  await addStep(page, 'at the start', 'Play message');
  await choose(card, 'Saved as prompt', 'welcome');
  await card.getByLabel('Text to speak').fill('Welcome to Nordlicht.');
  await page.keyboard.press('Escape');

  await button(page, 'Attach phone number').click();
  await page.getByRole('dialog').getByLabel('Phone number').fill('70 00');
  await button(page.getByRole('dialog'), 'Attach').click();
  await waitVisible(page.getByRole('link', { name: '7000' }));
}

/** @param {Page} page */
async function moveDeleteAndUndo(page) {
  await button(page, 'Actions for step 1').click();
  await button(page, 'Move down').click();
  await waitVisible(group(page, '2. Play message'));
  await page.keyboard.press('ArrowDown');
  assert.match(await page.locator(':focus').innerText(), /3\. Menu/);
  await button(page, 'Actions for step 5').click();
  await button(page, 'Delete step').click();
  await waitVisible(group(page, '5. Hang up'));
  await button(page, 'Undo').click();
  await page.keyboard.press('Control+z');
  await waitVisible(group(page, '1. Play message'));
  await waitVisible(group(page, '5. Menu'));

  await page.getByRole('link', { name: 'IVR flows' }).click();
  await button(page.getByRole('dialog'), 'Keep editing').click();
}

/** @param {Page} page */
async function testDraft(page) {
  await button(page, 'Test').click();
  const [panel, log] = [page.getByRole('region', { name: 'Test call' }), page.getByRole('log')];
  await panel.getByLabel('Date and time').fill('2027-01-04T09:00');
  await button(panel, 'Start call').click();
  await waitVisible(log.getByText(MENU_TEXT));
  await panel.locator('audio').evaluate((audio) => new Promise((resolve) => audio.addEventListener('timeupdate', resolve)));
  await button(panel, '2').click();
  await waitVisible(group(page, '5. Menu').and(page.locator('[aria-current="step"]')));
  await checkPage(page, 'ivr-test');
  await button(panel, '1').click();
  await waitVisible(log.getByText('You wait in the queue Customer Service.'));
  assert.deepEqual(await page.locator('.ivr-card.ivr-taken').evaluateAll((cards) => cards.map((card) => card.ariaLabel)), ['1. Play message', '3. Menu', '5. Menu']);

  await button(panel, 'Call again').click();
  await panel.getByLabel('Say a sentence').fill('I have a question about my invoice');
  await button(panel, 'Say').click();
  await waitVisible(log.getByText('Recognised: billing.'));
  await waitVisible(log.getByText('You wait in the queue Sales.'));
  await waitVisible(page.locator('.ivr-branch.ivr-taken').getByText('Intent billing'));

  await panel.getByLabel('Date and time').fill('2027-01-04T08:59');
  await button(panel, 'Call again').click();
  await waitVisible(log.getByText(/We are closed at the moment/));
  await waitVisible(log.getByText('You leave a voicemail.'));
  await button(page, 'Test').click();
}

/** Uploads and records the audio of a prompt in two languages. @param {Page} page */
async function changeAudio(page) {
  // The status of the prompt arrives only after the player has opened, which must not close it.
  const player = page.locator('audio.prompts-audio');
  await page.route('**/Sounds/ListPrompts', (route) => player.waitFor().then(() => route.continue()), { times: 1 });
  const status = page.waitForResponse('**/Sounds/ListPrompts');
  await page.goto(`${address}/#ivr/old`);
  const card = await openStep(page, '1. Play message');
  await button(card, 'Play: hello en').click();
  await (await status).finished();
  const upload = async (/** @type {string} */ name, /** @type {Buffer} */ buffer) => {
    const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button(group(card, 'German'), 'Upload audio').click()]);
    await chooser.setFiles({ name, buffer, mimeType: 'audio/wav' });
  };
  await upload('<b>letter</b>.wav', Buffer.from('Dear all,'));
  await waitVisible(card.getByRole('alert').getByText(/Error: <b>letter<\/b>\.wav: is .*, not an audio file/));
  await waitVisible(player);
  // This file exceeds the size limit for all other requests.
  await upload('hallo.wav', sine(440, 5));
  await waitVisible(group(card, 'German').getByText('Recording', { exact: true }));

  const dialog = page.getByRole('dialog');
  await button(card, 'Add language').click();
  await choose(dialog, 'Language', 'fr');
  await button(dialog, 'Add').click();
  await button(group(card, 'French'), 'Record').click();
  await button(dialog, 'Start recording').click();
  await waitVisible(dialog.getByText('0:01'));
  await button(dialog, 'Stop recording').click();
  await button(dialog, 'Use recording').click();
  await waitVisible(group(card, 'French').getByText('Recording', { exact: true }));

  await requestStep('a colleague changes the English text');
  await publish(page);
  await button(card, 'Play: hello de').click();
  await waitVisible(group(card, 'German').locator('audio'));
  await checkPage(page, 'ivr-prompt');
}

await runScenario(async () => {
  const browser = await launchWithTone(440);
  const otto = await logIn(await visit(browser, address), 'otto');
  await buildFlow(otto);
  await moveDeleteAndUndo(otto);
  await testDraft(otto);
  await publish(otto);

  await requestStep('two customers call');
  await waitVisible(group(otto, '3. Menu').getByText('Entered: 2'));
  await waitVisible(group(otto, '5. Menu').getByText('Hung up: 1 (50%)'));
  await waitVisible(otto.getByText('Pressed: 2'));
  await checkPage(otto, 'ivr-counts');
  await button(otto, 'YAML').click();
  assert.match(await otto.getByRole('textbox', { name: 'YAML' }).inputValue(), /^kind: Flow\nname: main-line\n.*closed: business-hours.*phrases:[^:]*invoice/s);
  await changeAudio(otto);

  await otto.getByRole('link', { name: 'IVR flows' }).click();
  await waitVisible(otto.getByRole('row', { name: /Main line 7000 8/ }));
  await checkPage(otto, 'ivr-list');

  const other = await logIn(await visit(browser, `${address}/#ivr/main-line`), 'ada@acme', 'ada-secret');
  await waitVisible(other.getByText('This flow does not exist.'));
  await other.getByRole('link', { name: 'IVR flows' }).click();
  await waitVisible(other.getByText(/There are no flows yet/));

  const petra = await logIn(await visit(browser, `${address}/#ivr/main-line`), 'petra');
  await waitVisible(petra.getByRole('link', { name: 'Wallboard' }));
  assert.equal(await petra.getByRole('link', { name: 'IVR' }).or(petra.locator('.ivr-canvas')).count(), 0, 'a supervisor must not see the editor');
  assert.equal(await petra.evaluate(async () => (await fetch('/api/Flows/TestFlow', { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' })).status), 403);

  for (const locale of ['de-DE', 'ru-RU']) {
    const page = await visit(browser, 'about:blank', locale);
    await page.context().addCookies(await otto.context().cookies());
    await page.goto(`${address}/#ivr/main-line`);
    await page.locator('.ivr-header button[aria-pressed]').last().click();
    await page.locator('[data-step="4"] .ivr-card-button').click();
    await assertNoOverflow(page, `ivr-${locale}`);
  }
});

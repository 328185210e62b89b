// Tests writing first, recipients, follow-ups and the backlog with a real mailbox: node support-desk.mjs http://127.0.0.1:PORT CRM_PORT.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { button, openDesk, region, waitForText } from './agent-desk.mjs';
import { replyField, rest, transcript } from './conversation-desk.mjs';
import { serveCrm } from './crm.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';
import { openTab } from './supervisor-page.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = '', crmPort = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
const [KIM, SAM, ROBOT] = ['kim@example.net', 'sam@example.net', 'robot@example.net'];
const dialog = (/** @type {Page} */ page) => page.getByRole('dialog');
const field = (/** @type {Page | import('playwright-core').Locator} */ scope, /** @type {string} */ name) => scope.getByLabel(name, { exact: true });
/** Waits until a mailbox's latest e-mail has these headers. @param {string} user @param {number} count @param {object} headers */
const expectEmail = (user, count, headers) => requestStep(JSON.stringify(['received', user, count, headers]));

/** @param {Page} page @param {string} menu @param {string} item */
async function choose(page, menu, item) {
  await button(page, menu).click();
  await button(page, item).click();
}

/** @param {Page} anna @param {string} search @param {string} action */
async function find(anna, search, action) {
  await button(anna, 'Find').click();
  await field(anna, 'Words, e-mail address or phone number').fill(search);
  await Promise.all([anna.waitForResponse('**/SearchConversations'), button(dialog(anna), 'Find').click()]);
  await waitVisible(button(dialog(anna), action));
  await assertAccessible(anna, 'find-conversation');
  await button(dialog(anna), action).click();
  await dialog(anna).waitFor({ state: 'detached' });
}

/** @param {Page} anna */
async function picksCopiesAndForwards(anna) {
  await requestStep(JSON.stringify(['send', KIM, `Cc: ${SAM}\nSubject: Teapot\n\nThe lid is cracked.`]));
  await find(anna, 'cracked', 'Take');
  await waitForText(transcript(anna), 'The lid is cracked.');
  await waitForText(region(anna, 'Customer'), 'From the e-mail');
  assert.deepEqual([await field(anna, 'To').inputValue(), await field(anna, 'Cc').inputValue()], [KIM, SAM]);
  await field(anna, 'Cc').fill(`"Doe, Sam" <${SAM}>; nonsense`);
  await replyField(anna).fill('Which colour?');
  await button(anna, 'Send').click();
  await waitVisible(transcript(anna).getByText(/cc: write each address like/));
  await button(transcript(anna), 'Edit').click();
  await field(anna, 'Cc').fill(`"Doe, Sam" <${SAM}>`);
  await button(anna, 'Send').click();
  await expectEmail(SAM, 1, { to: KIM, cc: SAM, subject: 'Re: Teapot' });
  const { width = 0, height = 0 } = await transcript(anna).boundingBox() ?? {};
  assert.ok(width > 650 && height > 320, `the transcript has ${width} by ${height} of 1280 by 720 pixels`);
  await assertAccessible(anna, 'email-reply');

  await choose(anna, 'Actions for message 1', 'Forward');
  await field(dialog(anna), 'To').fill(ROBOT);
  await button(dialog(anna), 'Send').click();
  await expectEmail(ROBOT, 1, { to: ROBOT, subject: 'Fwd: Teapot' });
  await field(anna, 'To').fill(ROBOT);
  await field(anna, 'Cc').fill('');
  await replyField(anna).fill('Is it in stock?');
  await button(anna, 'Send').click();
  await expectEmail(ROBOT, 2, { to: ROBOT, subject: 'Re: Teapot' });
  assert.equal(await field(anna, 'To').inputValue(), KIM, 'the next reply is for the customer again');
  await choose(anna, 'More actions', 'Change the customer');
  await field(dialog(anna), 'E-mail').fill(SAM);
  await button(dialog(anna), 'Save').click();
  await waitForText(region(anna, 'Customer'), SAM);
  assert.equal(await field(anna, 'To').inputValue(), SAM);
}

/** @param {Page} anna */
async function followsUpAndReopens(anna) {
  await button(anna, 'Follow up').click();
  await assertAccessible(anna, 'follow-up');
  await button(dialog(anna), 'Follow up').click();
  await button(anna, 'Waiting for customer: 1').click();
  await anna.getByRole('button', { name: /Teapot \(Follow-up: / }).click();
  await button(anna, 'Close conversation').click();
  await waitForText(anna, 'No open conversations');
  await button(anna, 'Waiting for customer: 1').waitFor({ state: 'detached' });
  await requestStep(JSON.stringify(['closed', 'Teapot']));
  await find(anna, 'cracked', 'Reopen');
  await waitVisible(transcript(anna).getByText('The conversation was reopened.'));
  await choose(anna, 'More actions', 'Block the sender');
  await button(dialog(anna), 'Block the sender').click();
  await waitForText(anna, 'No open conversations');
}

/** @param {Page} anna */
async function writesFirst(anna) {
  await button(anna, 'New message').click();
  await field(dialog(anna), 'From').selectOption('support');
  await field(dialog(anna), 'To').fill(ROBOT);
  await field(dialog(anna), 'Subject').fill('Your form');
  await field(dialog(anna), 'Message').fill('Please sign it.');
  await dialog(anna).locator('[type="file"]').setInputFiles({ name: 'form.txt', mimeType: 'text/plain', buffer: Buffer.from('Name:') });
  await assertAccessible(anna, 'new-message');
  await button(dialog(anna), 'Send').click();
  await expectEmail(ROBOT, 3, { subject: 'Your form', attachments: { 'form.txt': 'Name:' } });
  await waitForText(transcript(anna), 'Please sign it.');
}

/** @param {Page} petra */
async function clearsBacklog(petra) {
  const ids = [];
  for (const from of ['Ada', 'Bob', 'Eve']) ids.push((await rest(petra, '/inboxes/messenger/messages', { from, name: from, id: '1', text: `From ${from}` })).conversation_id);
  await openTab(petra, 'Conversations');
  await region(petra, 'Conversations').getByRole('combobox').selectOption('queued');
  for (const name of ['Ada', 'Bob']) await field(petra, `Select: ${name}`).check();
  await assertAccessible(petra, 'selected-conversations');
  await button(petra.getByRole('group', { name: '2 selected' }), 'Transfer').click();
  await field(dialog(petra), 'Queue').selectOption('complaints');
  await button(dialog(petra), 'Transfer').click();
  await waitForText(petra, 'Conversations changed: 2.');
  await waitVisible(petra.getByRole('row', { name: /Bob.*complaints/ }));
  await field(petra, 'Select: Eve').check();
  await button(petra.getByRole('group', { name: '1 selected' }), 'Close').click();
  await button(dialog(petra), 'Close').click();
  await field(petra, 'Select: Eve').waitFor({ state: 'detached' });

  await petra.goto(`${home}/#supervisor/conversations/${ids[0]}`);
  await choose(petra, 'Actions for message 1', 'Remove the message');
  await button(dialog(petra), 'Remove').click();
  await waitForText(transcript(petra), 'Removed');
  assert.equal(await petra.getByText('From Ada').count(), 0);
  await button(petra, 'Erase the conversation').click();
  await button(dialog(petra), 'Erase the conversation').click();
  await transcript(petra).waitFor({ state: 'detached' });

  await petra.goto(`${home}/#supervisor/conversations`);
  await waitForText(region(petra, 'Blocked senders'), SAM);
  await button(region(petra, 'Blocked senders'), 'Unblock').click();
  await region(petra, 'Blocked senders').waitFor({ state: 'detached' });
}

/** The frame has the width that the manual asks for. */
async function answersInCrm() {
  const page = await visit(browser, (await serveCrm(home, crmPort)).url);
  await page.locator('iframe').evaluate((frame) => { frame.style.width = '400px'; });
  const frame = page.frameLocator('iframe');
  const [popup] = await Promise.all([page.context().waitForEvent('page'), frame.getByRole('button', { name: 'Log in' }).click()]);
  await logIn(popup, 'boris');
  await frame.getByRole('button', { name: 'Ready', exact: true }).click();
  await frame.getByRole('button', { name: 'Accept' }).click();
  await waitVisible(frame.getByRole('log').getByText('From Bob'));
  await frame.getByRole('textbox', { name: 'Reply', exact: true }).fill('We are sorry.');
  await frame.getByRole('button', { name: 'Send', exact: true }).click();
  await waitVisible(frame.getByRole('log').getByRole('listitem').filter({ hasText: /boris.*We are sorry/ }));
  assert.deepEqual(await frame.locator('html').evaluate((root) => [root.scrollWidth <= root.clientWidth, innerWidth <= 400]), [true, true]);
  if (process.env['DESK_PICTURES']) await page.locator('iframe').screenshot({ path: `${process.env['DESK_PICTURES']}/embedded-conversation.png` });
}

await runScenario(async () => {
  const anna = await openDesk(browser, home, 'anna', 'en-GB', true);
  await picksCopiesAndForwards(anna);
  await followsUpAndReopens(anna);
  await writesFirst(anna);
  await clearsBacklog(await logIn(await visit(browser, home), 'petra'));
  await answersInCrm();
});

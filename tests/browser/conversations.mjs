// Tests conversations on the agent's, the supervisor's and the admin's pages: node conversations.mjs http://127.0.0.1:PORT.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { assertAccessible, assertNoOverflow } from './accessible.mjs';
import { button, openDesk, region, waitForText } from './agent-desk.mjs';
import { accept, offer, replyField, rest, tab, transcript } from './conversation-desk.mjs';
import { withoutLiveUpdates } from './delays.mjs';
import { launchWithTone, logIn, runScenario, visit, waitVisible } from './people.mjs';
import { openTab } from './supervisor-page.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(700);
const UNSAFE_TEXT = '<img src=x onerror=alert(1)> <b>Hello</b>';
const admin = await logIn(await visit(browser, `${home}/#configuration/inboxes/website`), 'admin');
let lastId = 0;

/** Posts a customer's message, and returns the conversation's ID. @param {string} inbox @param {string} name @param {string} text */
async function write(inbox, name, text, more = {}) {
  const message = { from: name, name, email: `${name.toLowerCase()}@example.com`, id: `m${++lastId}`, text, ...more };
  return String((await rest(admin, `/inboxes/${inbox}/messages`, message)).conversation_id);
}

/** Returns the stored messages as `KIND TEXT`. @param {string} id */
async function stored(id) {
  return (await rest(admin, `/conversations/${id}`)).messages.map((/** @type {{ kind: string, text: string }} */ { kind, text }) => `${kind} ${text}`);
}

async function editConfiguration() {
  assert.equal(await admin.getByLabel('Script tag').inputValue(), `<script src="${home}/chat/widget.js" data-inbox="website" async></script>`);
  const choices = async () => (await admin.getByLabel('Queue', { exact: true }).getByRole('option').allTextContents()).slice(1);
  await admin.getByRole('option', { name: 'Experts' }).waitFor({ state: 'attached' });
  assert.deepEqual(await choices(), ['Experts', 'Web chat']);
  await assertAccessible(admin, 'inbox-form');
  await admin.goto(`${home}/#configuration/numbers/~new`);
  await admin.getByRole('option', { name: 'Support' }).waitFor({ state: 'attached' });
  assert.deepEqual(await choices(), ['Support'], 'a call cannot go to a text queue');

  await admin.goto(`${home}/#configuration/queues/~new`);
  await admin.getByLabel('Name', { exact: true }).fill('Texts');
  await admin.getByLabel('Channel').selectOption('sms');
  assert.equal(await admin.getByText('While callers wait').count(), 0);
  await button(admin, 'Save').click();
  await waitVisible(admin.getByRole('heading', { name: 'Queue: Texts' }));
}

/** @param {Page} anna @param {string} chat */
async function keepDraftsAndRetry(anna, chat) {
  await replyField(anna).pressSequentially('/hi ');
  assert.equal(await replyField(anna).inputValue(), 'Hello from Acme.');
  await button(anna, 'Internal note').click();
  await anna.getByRole('textbox', { name: 'Internal note' }).fill('Seems upset');
  await anna.reload();
  assert.equal(await anna.getByRole('textbox', { name: 'Internal note' }).inputValue(), 'Seems upset');
  await button(anna, 'Reply').click();
  assert.equal(await replyField(anna).inputValue(), 'Hello from Acme.', 'a note must not become a reply');

  // The first response is lost after the server has stored the message.
  /** @type {string[]} */
  const ids = [];
  await anna.route('**/SendConversationMessage', async (route) => {
    ids.push(route.request().postDataJSON().id);
    if (ids.length > 1) return route.continue();
    await route.fetch();
    return route.abort();
  });
  await anna.locator('[type="file"]').setInputFiles({ name: 'label.html', mimeType: 'text/html', buffer: Buffer.from('<p>label</p>') });
  const repeated = anna.waitForResponse('**/SendConversationMessage');
  await replyField(anna).press('Enter');
  await repeated;
  await anna.unrouteAll();
  assert.deepEqual([ids.length, ids[0]], [2, ids[1]]);
  assert.deepEqual(await stored(chat), [`customer ${UNSAFE_TEXT}`, 'reply Hello from Acme.']);
  const download = anna.waitForEvent('download');
  await transcript(anna).getByRole('button', { name: 'label.html' }).click();
  assert.equal(await readFile(await (await download).path(), 'utf8'), '<p>label</p>');
}

/** Shows HTML that has escaped the worker's sanitiser. @param {Page} page @param {string} id */
async function showHostileEmail(page, id) {
  const html = `<h1>Offer</h1><img src="${home}/pixel"><script>parent.document.title = 'ran'</script><a href="${home}/link">More</a>`;
  const email = { message_id: '', references: [], subject: '', from: 'eve@example.com', reply_to: '', to: [], cc: [], html, quoted_text: '> An older e-mail' };
  await page.route('**/WaitForMessages', async (route) => {
    const json = await (await route.fetch()).json();
    json.changes[0].conversation.messages[0].email = email;
    await route.fulfill({ json });
  }, { times: 1 });
  /** @type {string[]} */
  const loaded = [];
  page.on('response', (response) => response.url().endsWith('/pixel') && loaded.push(response.url()));
  await page.goto(`${home}/#supervisor/conversations/${id}`);
  await waitForText(page, 'eve@example.com');
  assert.equal(await page.getByText('An older e-mail').isVisible(), false, 'quoted text is folded');
  await button(page, 'Formatted view').click();
  await waitVisible(page.frameLocator('iframe').locator('a[target="_blank"]'));
  assert.deepEqual([loaded, await page.title()], [[], 'Supervisor – Cordboard']);
  await assertNoOverflow(page, 'formatted-email');
}

await runScenario(async () => {
  await editConfiguration();

  // Anna has no phone. She takes an e-mail and a chat.
  const anna = await openDesk(browser, home, 'anna', 'en-GB', true);
  await button(anna, 'Ready').click();
  await waitForText(anna, 'Waiting for a conversation.');
  const mail = await write('tickets', 'Erika', 'My teapot is broken.', { subject: 'Order 7' });
  await accept(anna, 'Order 7');
  const chat = await write('messenger', 'Erika', UNSAFE_TEXT);
  await waitVisible(offer(anna, 'Web chat').locator('.timer'));
  await assertAccessible(anna, 'conversation-offer');
  await replyField(anna).press('Alt+Shift+O');
  await waitForText(transcript(anna), UNSAFE_TEXT);
  await waitForText(region(anna, 'Script'), 'Ask for the order number.');
  await region(anna, 'Customer').getByRole('button', { name: /Order 7/ }).click();
  await waitForText(anna.getByRole('dialog'), 'My teapot is broken.');
  await anna.keyboard.press('Escape');
  await keepDraftsAndRetry(anna, chat);

  await write('tickets', 'Erika', 'And the cup.');
  await waitVisible(tab(anna, 'E-mail').getByRole('img', { name: 'Unread messages: 1' }));
  await replyField(anna).press('Alt+Shift+J');
  await waitForText(transcript(anna), 'And the cup.');
  await withoutLiveUpdates(anna, async () => {
    const response = anna.waitForResponse('**/ActOnConversation');
    await button(anna, 'Wait for customer').click();
    await (await response).finished();
    await waitVisible(anna.getByText(/E-mail · .* · Waiting for customer/));
  });
  await waitVisible(button(anna, 'Waiting for customer: 1'));
  await tab(anna, 'E-mail').waitFor({ state: 'detached' });

  // Petra reads along, whispers, takes over and returns the chat with a note.
  const petra = await logIn(await visit(browser, home), 'petra');
  await waitVisible(region(petra, 'Agents').getByRole('row', { name: /Anna.*Ready.*Chat/ }));
  await waitVisible(region(petra, 'Queues').getByRole('row', { name: /^Web chat Chat/ }));
  await openTab(petra, 'Conversations');
  await waitVisible(region(petra, 'Conversations').getByRole('link', { name: 'Erika' }));
  await assertAccessible(petra, 'supervisor-conversations');
  await region(petra, 'Conversations').getByRole('link', { name: 'Erika' }).click();
  await waitForText(transcript(petra), 'Hello from Acme.');
  assert.equal(await button(petra, 'Reply').count(), 0, 'a supervisor who reads along cannot write to the customer');
  await petra.getByRole('textbox', { name: 'Internal note' }).fill('Offer a voucher.');
  await button(petra, 'Add note').click();
  await waitVisible(transcript(anna).getByRole('listitem').filter({ hasText: /Internal note.*Petra Voss.*Offer a voucher/ }));
  await assertAccessible(anna, 'conversation');
  await assertAccessible(petra, 'read-along');
  const german = await openDesk(browser, home, 'anna', 'de', true);
  await waitForText(german, 'Offer a voucher.');
  await assertNoOverflow(german, 'conversation-de');
  await german.close();
  await button(petra, 'Take over').click();
  await waitForText(anna, 'No open conversations');
  await replyField(petra).fill('Here is a voucher.');
  await button(petra, 'Send').click();
  await waitVisible(transcript(petra).getByRole('listitem').filter({ hasText: /Petra Voss.*Here is a voucher/ }));
  await button(petra, 'Transfer').click();
  await petra.getByLabel('Transfer to').selectOption('web');
  await petra.getByLabel('Note for your colleague').fill('She is happy now.');
  await button(petra.getByRole('dialog'), 'Transfer').click();
  await waitVisible(offer(anna, 'from Petra Voss'));
  await accept(anna, 'Erika');
  await waitForText(transcript(anna), 'She is happy now.');

  // Anna closes the chat, and must choose a disposition. Her unsent note has survived the take-over.
  await button(anna, 'Close conversation').click();
  await button(anna.getByRole('dialog', { name: 'Your text has not been sent' }), 'Close conversation').click();
  await waitVisible(button(anna, 'Finish wrap-up').and(anna.locator(':disabled')));
  await button(anna, 'Solved').click();
  await anna.getByLabel('Note', { exact: true }).fill('Sent a voucher');
  await assertAccessible(anna, 'conversation-wrap-up');
  await button(anna, 'Finish wrap-up').click();
  await waitForText(anna, 'No open conversations');
  assert.deepEqual((await stored(chat)).slice(2), ['note Offer a voucher.', 'reply Here is a voucher.', 'note She is happy now.']);

  // Logging out deletes Anna's drafts.
  await button(anna, 'Waiting for customer: 1').click();
  await anna.getByRole('button', { name: /Order 7/ }).click();
  await replyField(anna).fill('Dear Erika');
  const drafts = () => anna.evaluate(() => Object.keys(localStorage).filter((key) => key.startsWith('conversation-draft')).length);
  assert.ok(await drafts() > 0);
  await button(anna, 'Log out').click();
  await button(anna.getByRole('dialog'), 'Log out').click();
  await waitVisible(button(anna, 'Log in'));
  assert.equal(await drafts(), 0);

  // Petra finds the closed chat by its text, and closes the e-mail.
  await petra.goto(`${home}/#supervisor/conversations?text=voucher`);
  await waitVisible(region(petra, 'Search results').getByRole('row', { name: /Erika.*Closed Web chat/ }));
  assert.equal(await region(petra, 'Search results').getByRole('link').count(), 1);
  await assertAccessible(petra, 'conversation-search');
  await showHostileEmail(petra, mail);
  await button(petra, 'Close conversation').click();
  await waitVisible(petra.getByText(/E-mail · .* · Closed/));
  await petra.goto(`${home}/#wallboard`);
  await waitVisible(region(petra, 'Web chat').getByRole('img', { name: 'Chat' }));
});

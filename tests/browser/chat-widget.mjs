// Tests the chat widget on another website: node chat-widget.mjs http://127.0.0.1:PORT 'WEBSITE_PORT ADMIN_TOKEN'.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { assertAccessible, assertNoViolations } from './accessible.mjs';
import { checkRequests } from './chat-requests.mjs';
import { DESK, PORT, SECRET, WEBSITE, apply, arrive, asAdmin, chatIdentity, conversationWith, eventually, examples, serveWebsite, startAnna } from './chat-website.mjs';
import { launchWithTone, requestStep, runScenario } from './people.mjs';

/** @typedef {import('./chat-visitor.mjs').ChatVisitor} Visitor */
/** @typedef {Awaited<ReturnType<typeof startAnna>>} Agent */

const MARKUP = '<img src=x onerror=alert(1)> & <b>bold</b>';
const [FIRST_EXAMPLE = '', SECOND_EXAMPLE = ''] = examples('yaml');
/** The mailbox's secret does not exist, so no worker connects to it. */
const MAIL_SERVER = `{ host: 127.0.0.1, port: ${PORT}, secret: mailbox }`;
const EMAIL_INBOX = `{ kind: Queue, name: mail, channel: email }
--- { kind: Inbox, name: offline, type: email, route: { queue: mail }, email: { address: shop@example.com, imap: ${MAIL_SERVER}, smtp: ${MAIL_SERVER} } }`;

const browser = await launchWithTone(700);
const newDevice = () => browser.newContext({ locale: 'en-GB', reducedMotion: 'reduce' });
const hasFocus = (/** @type {import('playwright-core').Locator} */ locator) => locator.evaluate((element) => element.matches(':focus'));
const storedTexts = async (/** @type {string} */ id) => (await asAdmin(`/conversations/${id}`)).messages.map((/** @type {any} */ { text }) => text);

/** Uses only the keyboard, with an inbox that has no settings. @param {Visitor} visitor */
async function startsChatAndSeesPosition(visitor) {
  const { page } = visitor;
  await visitor.button('Open chat').waitFor();
  assert.equal(await page.evaluate(() => localStorage.length + sessionStorage.length), 0);
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await visitor.sees('How can we help you?');
  await page.keyboard.type('Ahead');
  await page.keyboard.press('Enter');
  await visitor.status('You are number 1 in the queue');
  await page.keyboard.press('Escape');
  assert.ok(await hasFocus(visitor.button('Open chat')));
}

/** @param {Visitor} visitor @param {Agent} anna @param {string} id */
async function exchangesTextAndFiles(visitor, anna, id) {
  const { page } = visitor;
  await visitor.status('You are chatting with Anna Lindqvist');
  await visitor.input.fill('A draft');
  await eventually('the agent sees the visitor type', () => anna.seesTyping(id));
  await anna.type(id);
  await page.getByText('Anna Lindqvist is typing…').waitFor();

  await anna.send(id, { text: 'A whisper', note: true });
  await anna.send(id, { text: `${MARKUP} https://example.com/help.`, attachments: [{ name: 'label.html', content_type: 'text/html', data: btoa('<p>Label') }] });
  await page.locator('[aria-live=polite]').getByText(`Anna Lindqvist: ${MARKUP}`).waitFor({ state: 'attached' });
  assert.equal(await visitor.log.locator('img, b').count(), 0);
  assert.equal(await visitor.log.getByRole('link').getAttribute('href'), 'https://example.com/help');
  const [download] = await Promise.all([page.waitForEvent('download'), visitor.button('Download label.html').click()]);
  assert.equal(await readFile(await download.path(), 'utf8'), '<p>Label');

  const attach = (/** @type {Buffer} */ buffer) => page.locator('[type=file]').setInputFiles({ name: 'Größe.txt', mimeType: 'text/plain', buffer });
  await attach(Buffer.alloc(0));
  await visitor.status('Choose a file of up to 5 MB');
  await attach(Buffer.from('42'));
  await visitor.button('Download Größe.txt').waitFor();
  const { attachments: [file] } = (await asAdmin(`/conversations/${id}`)).messages.at(-1);
  assert.deepEqual([file.name, file.content_type, file.size], ['Größe.txt', 'text/plain', 2]);
  await assertAccessible(page, 'chat-widget');
}

/** @param {Visitor} visitor @param {Agent} anna @param {string} id */
async function resumes(visitor, anna, id) {
  const { page } = visitor;
  const before = await visitor.texts();
  await page.reload();
  await visitor.button('Download Größe.txt').waitFor();
  assert.deepEqual([await visitor.texts(), await visitor.input.inputValue()], [before, 'A draft']);
  assert.doesNotMatch(before.join(), /whisper/);

  // The desk stores the message, but its response is lost.
  let attempts = 0;
  await page.route('**/messages', async (route) => {
    const response = await route.fetch();
    await (attempts++ ? route.fulfill({ response }) : route.abort());
  });
  await visitor.send('Once');
  await eventually('the message is repeated', async () => attempts > 1);
  await page.unrouteAll({ behavior: 'wait' });

  await page.context().setOffline(true);
  await visitor.send('Written offline');
  await visitor.status('No connection');
  await anna.send(id, { text: 'Sent meanwhile' });
  await page.context().setOffline(false);
  await visitor.sees('Written offline');

  // A locked phone hides the page.
  const setHidden = (/** @type {boolean} */ value) => page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
  }, value);
  await visitor.button('Minimise chat').click();
  await setHidden(true);
  await anna.send(id, { text: 'Sent while locked' });
  await page.waitForFunction(() => document.title === '(1) Shop', undefined, { polling: 100 });
  await setHidden(false);
  assert.equal(await page.title(), 'Shop');
  await visitor.button('Open chat, unread messages: 1').waitFor();

  const secondTab = await (await arrive(page.context())).open();
  await secondTab.sees('Sent while locked');
  await visitor.button('Open chat').click();
  await secondTab.send('From the second tab');
  await visitor.sees('From the second tab');
  await secondTab.page.close();
  const expected = ['Once', 'Sent meanwhile', 'Written offline', 'Sent while locked', 'From the second tab'];
  assert.deepEqual([(await visitor.texts()).slice(before.length), (await storedTexts(id)).slice(4)], [expected, expected]);
}

/** @param {Visitor} visitor @param {string} id */
async function endsAndRatesOnSmallPhone(visitor, id) {
  const { page } = visitor;
  await page.setViewportSize({ width: 320, height: 568 });
  await visitor.button('End chat').click();
  assert.ok(await hasFocus(visitor.button('Cancel')));
  await visitor.button('End chat').click();
  await visitor.status('The chat has ended');
  await page.getByRole('group', { name: 'How was your chat with us?' }).getByLabel('4').check();
  await page.getByLabel('Comment').fill('Quick');
  await assertNoViolations(page, 'chat-survey');
  assert.ok(await visitor.log.evaluate((log) => log.scrollHeight - log.scrollTop - log.clientHeight < 2), 'the last message stays in view');
  assert.deepEqual(await page.getByRole('dialog').evaluate((it) => [it.scrollWidth, it.scrollHeight, getComputedStyle(it).animationName]), [320, 568, 'none']);
  if (process.env['DESK_PICTURES']) await page.screenshot({ path: `${process.env['DESK_PICTURES']}/chat-survey-320.png` });
  await visitor.button('Send rating').click();
  await eventually('the rating is stored', async () => (await asAdmin(`/conversations/${id}`)).messages.at(-1).rating === 4);

  await visitor.button('Start a new chat').click();
  await visitor.send('Another question');
  await visitor.sees('Another question');
  assert.equal((await visitor.texts()).length, 2);
  assert.notEqual((await conversationWith('Another question')).id, id);
}

async function signedUserResumesElsewhereAndLeavesNothingBehind() {
  const user = { id: 'customer-7', name: 'Ines Weber', email: 'ines@example.com', phone: '+44 20 7946 0101' };
  const identity = chatIdentity(user, SECRET);
  // A tab from before the login must not disturb the chat.
  const olderTab = await (await arrive(await newDevice())).open();
  const laptop = await (await arrive(olderTab.page.context(), { identity })).open();
  await laptop.send('My private order');
  const { customer } = await conversationWith('My private order');
  assert.deepEqual([customer.name, customer.email, customer.phone, customer.external_id, customer.verified], [user.name, user.email, '+442079460101', user.id, true]);

  const phone = await (await arrive(await newDevice(), { identity })).open();
  await phone.sees('My private order');
  await phone.page.evaluate((jwt) => Reflect.get(window, 'CordboardChat').identify(jwt), chatIdentity({ id: 'customer-8' }, SECRET));
  await Promise.all([phone.page.waitForResponse('**/session'), phone.open()]);
  await phone.send('Somebody else');
  await phone.sees('Somebody else');
  assert.equal((await phone.texts()).length, 2);

  // The user logs out in another tab.
  await laptop.sees('My private order');
  await laptop.input.fill('A private draft');
  await arrive(laptop.page.context());
  await laptop.open();
  assert.deepEqual([(await laptop.texts()).length, await laptop.input.inputValue()], [1, '']);

  const forged = await (await arrive(phone.page.context(), { identity: chatIdentity(user, `${SECRET}!`) })).open();
  await forged.status('Your login could not be confirmed');
}

/** The agent is logged out, and then on a break. */
async function answersQuestionsAndSwitchesToEmail() {
  await apply(`${SECOND_EXAMPLE}  after_hours_inbox: offline\n  ask_name: true\n  questions: [Order number]`);
  await asAdmin('/agents/anna/logout', {});
  await (await (await arrive(await newDevice())).open()).sees('Nobody is available at the moment.');
  await asAdmin('/agents/anna/login', {});

  // The nodes remember for a moment that nobody was logged in.
  const visitor = await eventually('the widget offers a chat again', async () => {
    const next = await arrive(await newDevice());
    const [response] = await Promise.all([next.page.waitForResponse('**/session'), next.open()]);
    return (await response.json()).unstaffed ? next.page.context().close().then(() => undefined) : next;
  });
  const { page } = visitor;
  await page.getByLabel('Name').fill('Omar Haddad');
  await page.getByLabel('Order number').fill('4711');
  await assertAccessible(page, 'chat-questions');
  await visitor.send('Where is it?');
  const { id, customer, messages } = await conversationWith('Where is it?');
  assert.equal(customer.name, 'Omar Haddad');
  assert.match(messages[0].notices.join(), /Order number: 4711/);

  // Turbo replaces the body, and a phone's photo is too large.
  await page.evaluate(() => document.body.replaceWith(document.createElement('body')));
  await visitor.sees('Where is it?');
  await page.locator('[type=file]').evaluate(async (/** @type {HTMLInputElement} */ picker) => {
    const canvas = new OffscreenCanvas(40, 30);
    canvas.getContext('2d');
    const files = new DataTransfer();
    files.items.add(new File([await canvas.convertToBlob(), new Uint8Array(6 << 20)], 'photo.png', { type: 'image/png' }));
    picker.files = files.files;
    picker.dispatchEvent(new Event('change'));
  });
  await visitor.button('Download photo.jpg').waitFor();

  await visitor.button('Get an answer by e-mail instead').click();
  await page.getByLabel('E-mail').fill('omar@example.com');
  assert.equal((await asAdmin(`/conversations/${id}`)).state, 'queued', 'the chat keeps its place until the e-mail exists');
  await visitor.button('Send').click();
  await visitor.status('Thank you');
  const email = await eventually('the e-mail replaces the chat', () => conversationWith('Where is it?').then((it) => it.inbox === 'offline' && it));
  assert.equal(email.messages[0].attachments[0].name, 'photo.jpg');
  await eventually('the chat ends', async () => (await asAdmin(`/conversations/${id}`)).state === 'closed');
  await apply(SECOND_EXAMPLE);
}

async function leavesMessagesAfterHours() {
  await requestStep('cordctl: queue close web-support --until +2h');
  const leave = async (/** @type {string} */ text, /** @type {string} */ status) => {
    const visitor = await (await arrive(await newDevice())).open();
    await visitor.sees('We are open from 9 to 17.');
    await visitor.page.getByLabel('Name').fill('Omar Haddad');
    await visitor.page.getByLabel('E-mail').fill('omar@example.com');
    await visitor.input.fill(text);
    if (text.includes('chat')) await assertAccessible(visitor.page, 'chat-after-hours');
    await visitor.button('Send').click();
    await visitor.status(status);
    const { inbox, state, customer } = await conversationWith(text);
    assert.deepEqual([state, customer.name, customer.email, customer.verified], ['queued', 'Omar Haddad', 'omar@example.com', false]);
    return inbox;
  };
  assert.equal(await leave('A late chat', 'We will answer here'), 'website');
  await apply(`${SECOND_EXAMPLE}  after_hours_inbox: offline`);
  assert.equal(await leave('A late e-mail', 'We will answer by e-mail'), 'offline');
}

await serveWebsite();
/** An inbox's flow asks with buttons, which work with the keyboard. Typing an option works too. */
async function answersMenus() {
  await apply(`{ kind: Flow, name: welcome, steps: [
      { ask: { text: 'What is it about?' }, keys: { 1: { jump: order }, 2: hang-up }, buttons: { 1: <b>An order</b>, 2: Nothing } },
      hang-up,
      { label: order, ask: { text: 'Has it arrived?' }, keys: { 1: hang-up, 2: { queue: web-support } }, buttons: { 1: 'Yes', 2: 'Not yet' } }] }
--- { kind: Inbox, name: guided, type: chat, origins: ['${WEBSITE}'], route: { queue: web-support, flow: welcome } }`);
  const visitor = await (await arrive(await newDevice(), { inbox: 'guided' })).open();
  const { page } = visitor;
  await visitor.send('Good morning');
  await page.getByRole('group', { name: 'What is it about?' }).waitFor();
  assert.equal(await page.getByRole('status').textContent(), '');
  await assertAccessible(page, 'chat-menu');

  await visitor.button('<b>An order</b>').press('Enter');
  await visitor.button('Not yet').waitFor();
  assert.deepEqual(await visitor.log.getByRole('button').allTextContents(), ['Yes', 'Not yet']);
  await page.keyboard.press('Tab');
  assert.ok(await hasFocus(visitor.button('Yes')));
  await visitor.send('not yet');
  await page.getByRole('status').getByText(/in the queue|Waiting for an agent/).waitFor();
  assert.equal(await visitor.log.getByRole('button').count(), 0);
  assert.deepEqual((await visitor.texts()).slice(1), ['Good morning', 'What is it about?', '<b>An order</b>', 'Has it arrived?', 'not yet']);
}

await runScenario(async () => {
  await apply(FIRST_EXAMPLE);
  const ahead = await arrive(await newDevice());
  await startsChatAndSeesPosition(ahead);

  await requestStep(`set the secret: shop-identity ${SECRET}`);
  await apply(`${SECOND_EXAMPLE}--- ${EMAIL_INBOX}`);
  const visitor = await (await arrive(await newDevice())).open();
  await visitor.send(MARKUP);
  await visitor.status('You are number 2 in the queue');
  await ahead.open();
  for (let click = 0; click < 2; click++) await ahead.button('End chat').click();
  await visitor.status('You are number 1 in the queue');

  const [anna, { id }] = [await startAnna(), await conversationWith(MARKUP)];
  await anna.act(id, 'accept');
  await exchangesTextAndFiles(visitor, anna, id);
  await resumes(visitor, anna, id);
  await checkRequests(anna);
  await endsAndRatesOnSmallPhone(visitor, id);
  await signedUserResumesElsewhereAndLeavesNothingBehind();
  await answersQuestionsAndSwitchesToEmail();
  await answersMenus();
  await leavesMessagesAfterHours();

  for (const [language, name] of Object.entries({ de: 'Chat öffnen', ru: 'Открыть чат', 'es-MX': 'Abrir el chat' })) {
    await (await arrive(ahead.page.context(), { language })).button(name).waitFor();
  }
  assert.match(await (await fetch(`${DESK}/shop`)).text(), /<script src="\/chat\/widget.js"/);
});

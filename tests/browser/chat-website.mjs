// A website for the tests of the chat widget. It uses the guide's examples, runs on another origin than the desk, and has a strict
// Content Security Policy. The agents act through the desk's API.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { ChatVisitor } from './chat-visitor.mjs';
import { requestStep } from './people.mjs';

export const [DESK = '', SETTINGS = ''] = process.argv.slice(2);
export const [PORT = '', ADMIN_TOKEN = ''] = SETTINGS.split(' ');
export const WEBSITE = `http://localhost:${PORT}`;
export const SECRET = 'a-secret-of-at-least-32-characters';

const GUIDE = (await readFile(new URL('../../docs/guides/channels/web-chat.md', import.meta.url), 'utf8'))
  .replaceAll('https://shop.example.com', WEBSITE).replaceAll('https://desk.example.com', DESK);
/** Returns the guide's examples in a language. @param {string} language */
export const examples = (language) => [...GUIDE.matchAll(new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``, 'g'))].map((match) => String(match[1]));

/** @type {{ chatIdentity: (user: { id: string, name?: string, email?: string, phone?: string }, secret: string) => string }} */
export const { chatIdentity } = await import(`data:text/javascript,${encodeURIComponent(String(examples('js')[0]))}`);

export const apply = (/** @type {string} */ yaml) => requestStep(`apply: ${JSON.stringify(yaml)}`);

/** Serves the page. Its query parameters become `data-` attributes of the script tag. */
export async function serveWebsite() {
  const server = createServer((request, response) => {
    const attributes = [...new URL(request.url ?? '', WEBSITE).searchParams].map(([name, value]) => `data-${name}="${value}" `).join('');
    response.setHeader('content-security-policy', `default-src 'none'; script-src ${DESK}; connect-src ${DESK}; require-trusted-types-for 'script'`);
    response.setHeader('content-type', 'text/html; charset=utf-8');
    response.end(`<!doctype html><html lang="en"><meta name="viewport" content="width=device-width"><title>Shop</title>
      <main><h1>Shop</h1></main>${String(examples('html')[0]).replace('data-', `${attributes}data-`)}`);
  });
  await once(server.listen(Number(PORT), '127.0.0.1').unref(), 'listening');
}

/** Polls until `poll` returns something, and returns that. @template T @param {string} what @param {() => Promise<T>} poll @returns {Promise<NonNullable<T>>} */
export async function eventually(what, poll) {
  const deadline = Date.now() + 30_000;
  for (let last; ; await setTimeout(50)) {
    const found = await poll().catch((error) => { last = error; });
    if (found) return found;
    assert.ok(Date.now() < deadline, `timed out until ${what}: ${last}`);
  }
}

/** Sends a request to the desk, and fails unless it succeeds. @param {string} token @param {string} path @param {object} [body] @returns {Promise<any>} */
async function callDesk(token, path, body) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(DESK + path, { method: body ? 'POST' : 'GET', headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${text}`);
  return text.startsWith('{') ? JSON.parse(text) : text;
}

/** @param {string} path @param {object} [body] */
export const asAdmin = (path, body) => callDesk(ADMIN_TOKEN, `/api/v1${path}`, body);

/** Waits for the open conversation that begins with a text, and returns it with its messages. @param {string} text */
export function conversationWith(text) {
  return eventually(`a conversation begins with "${text}"`, async () => {
    const { conversations } = await asAdmin('/open-conversations');
    const all = await Promise.all(conversations.map((/** @type {any} */ { id }) => asAdmin(`/conversations/${id}`)));
    return all.find(({ messages }) => messages[0].text === text);
  });
}

/** Logs the guide's agent in, and makes her ready. */
export async function startAnna() {
  const login = await fetch(`${DESK}/api/Desk/LogIn`, {
    method: 'POST', headers: { origin: DESK, 'content-type': 'application/json' }, body: JSON.stringify({ name: 'anna', password: 'anna-secret' }),
  });
  const token = /=([^;]+)/.exec(login.headers.get('set-cookie') ?? '')?.[1] ?? assert.fail(await login.text());
  for (const action of ['login', 'ready']) await eventually(action, () => asAdmin(`/agents/anna/${action}`, {}));

  /** Repeats an action until the conversation allows it. @param {string} id @param {string} action */
  const act = (id, action, body = {}) => eventually(action, () => callDesk(token, `/api/v1/conversations/${id}/${action}`, body));
  const decimal = (/** @type {string} */ id) => String(BigInt(`0x${id}`));
  return {
    act,
    /** @param {string} id @param {object} message */
    send: (id, message) => act(id, 'messages', { id: randomUUID(), ...message }),
    type: (/** @type {string} */ id) => callDesk(token, '/api/Conversations/SetTyping', { conversation_id: decimal(id) }),
    async seesTyping(/** @type {string} */ id) {
      const { changes } = await callDesk(token, '/api/Conversations/WaitForMessages', { conversations: [{ conversation_id: decimal(id) }] });
      return changes[0].customer_typing;
    },
  };
}

/** Opens the website in a new tab. @param {import('playwright-core').BrowserContext} browser @param {Record<string, string>} [attributes] */
export async function arrive(browser, attributes = {}) {
  const page = await browser.newPage();
  page.on('pageerror', (error) => { throw error; });
  page.on('console', (line) => assert.doesNotMatch(line.text(), /Content Security Policy|Trusted/));
  await page.goto(`${WEBSITE}/?${new URLSearchParams(attributes)}`);
  return new ChatVisitor(page);
}

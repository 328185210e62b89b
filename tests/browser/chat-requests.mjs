// Checks the desk's public chat endpoints as the developer of another client would use them.
import assert from 'node:assert/strict';
import { DESK, SECRET, WEBSITE, apply, chatIdentity, conversationWith, eventually } from './chat-website.mjs';

/** @param {string} path the inbox and the operation @param {string} token @param {object | string} body */
async function post(path, token, body = {}, origin = WEBSITE) {
  const headers = { origin, authorization: `Bearer ${token}` };
  const response = await fetch(`${DESK}/chat/main/${path}`, { method: 'POST', headers, body: typeof body === 'string' ? body : JSON.stringify(body) });
  const text = await response.text();
  return { http: response.status, headers: response.headers, text, ...text.startsWith('{') && JSON.parse(text) };
}

async function onlyListedOriginsGetCors() {
  const preflight = (/** @type {string} */ origin) => fetch(`${DESK}/chat/main/website/messages`, { method: 'OPTIONS', headers: { origin } });
  assert.equal((await preflight(WEBSITE)).headers.get('access-control-allow-origin'), WEBSITE);
  for (const origin of [`${WEBSITE}0`, 'null']) {
    for (const { headers } of [await preflight(origin), await post('website/session', '', '{', origin)]) assert.equal(headers.get('access-control-allow-origin'), null);
    assert.equal((await post('website/session', '', {}, origin)).http, 403);
  }
  assert.equal((await post('website/session', '')).headers.get('set-cookie'), null);
  assert.equal((await post('nothing/session', '')).http, 404);
  assert.equal((await post('offline/session', '')).http, 404, 'an e-mail inbox has no chat');
}

/** @param {Awaited<ReturnType<typeof import('./chat-website.mjs').startAnna>>} anna */
async function visitorReachesOnlyTheirOwnMessages(anna) {
  const start = async (/** @type {string} */ text) => {
    const { token } = await post('website/session', '');
    assert.equal((await post('website/updates', token)).http, 404);
    const receipt = await post('website/conversations', token, { id: 'm1', text });
    assert.equal((await post('website/conversations', token, { id: 'm1', text })).conversation, receipt.conversation, 'a retry starts no second chat');
    return receipt;
  };
  const [first, second] = [await start('First client'), await start('Second client')];
  assert.notEqual(first.conversation, second.conversation);

  const { id } = await conversationWith('First client');
  await anna.act(id, 'accept');
  await anna.send(id, { note: true, text: 'Internal', attachments: [{ name: 'internal.txt', data: btoa('Internal') }] });
  await anna.send(id, { text: 'Public' });
  const update = await post('website/updates', first.token);
  assert.deepEqual(update.messages.map((/** @type {any} */ { text, agent }) => [text, agent]), [['First client', ''], ['Public', 'Anna Lindqvist']]);
  assert.doesNotMatch(update.text, /anna|web-support|[iI]nternal/);
  assert.equal((await post('website/download', first.token, { number: 2, index: 0 })).http, 404, 'the file of a note is hidden');

  assert.equal((await post('members/updates', first.token)).http, 401, 'a token belongs to one inbox');
  assert.equal((await post('website/updates', `${first.token.split('.')[0]}.${second.token.split('.')[1]}`)).http, 401);
  assert.equal((await fetch(`${DESK}/api/v1/conversations/${id}`, { headers: { authorization: `Bearer ${first.token}` } })).status, 401);
  for (const body of [{ id: 'm2', text: ' ' }, { text: 'No ID' }, { id: 'm2', text: 'я'.repeat(4001) }, { id: 'm2', rating: 6 }, { id: 'm2', kind: 'agent' }]) {
    assert.equal((await post('website/messages', first.token, body)).http, 400, JSON.stringify(body));
  }
  assert.equal((await post('website/messages', first.token, { id: 'm2', text: `\0${'я'.repeat(3999)}` })).http, 200);
  assert.equal((await post('website/upload?id=f1&name=a.txt', first.token, 'x'.repeat(5 << 20))).http, 200);

  for (const text of ['я'.repeat(20_000), 'On the next page']) await anna.send(id, { text });
  const { after, revision } = await post('website/updates', first.token);
  const rest = await post('website/updates', first.token, { after, revision });
  assert.deepEqual([revision, rest.messages.length, rest.messages[0].text], ['', 1, 'On the next page']);
  for (const { token } of [first, second]) await post('website/messages', token, { id: 'end', ends_chat: true });
}

async function inboxCanRequireAnIdentityAndRefuseFiles() {
  assert.equal((await post('members/session', '')).http, 401);
  const forged = await post('members/session', '', { identity: chatIdentity({ id: '9' }, `${SECRET}!`) });
  assert.deepEqual([forged.http, forged.headers.get('access-control-allow-origin')], [401, WEBSITE]);
  assert.match(forged.message, /signature/);

  const session = await post('members/session', '', { identity: chatIdentity({ id: '9' }, SECRET) });
  const { token } = await post('members/conversations', session.token, { id: 'm1', text: 'A member' });
  assert.equal((await post('members/upload?id=f1&name=a.txt', token, 'A file')).http, 400);
  await post('members/messages', token, { id: 'end', ends_chat: true });
}

/** @param {Parameters<typeof visitorReachesOnlyTheirOwnMessages>[0]} anna */
export async function checkRequests(anna) {
  const script = await (await fetch(`${DESK}/chat/widget.js`)).arrayBuffer();
  assert.ok(script.byteLength > 10_000 && script.byteLength <= 32_000, `the widget has ${script.byteLength} bytes`);

  await apply(`{ kind: Inbox, name: members, type: chat, origins: ['${WEBSITE}'], route: { queue: web-support },
    chat: { identity_secret: shop-identity, identity_required: true, disable_attachments: true } }`);
  await eventually('the inbox exists', async () => (await post('members/session', '')).http !== 404);
  await onlyListedOriginsGetCors();
  await visitorReachesOnlyTheirOwnMessages(anna);
  await inboxCanRequireAnIdentityAndRefuseFiles();
}

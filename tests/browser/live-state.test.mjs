// Tests the live connection against a mock desk server: views, stale answers, display names, reconnects and older servers.
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { LiveState } from '../../nodes/desk/pages/api/live-state.ts';
import { searchTerms } from '../../nodes/desk/pages/api/live-view.ts';

const NO_CHANGES = { agents: [], agents_gone: [], queues: [], queues_gone: [], calls: [], calls_gone: [], messages: [], messages_gone: [] };
const SNAPSHOT = { ...NO_CHANGES, whole: true, at_ms: 1_000_000 };

let [live, sockets, sessionChecks, sessionStatus] = [];

class MockSocket extends EventTarget {
  /** The lists of views that the page has sent. */
  sent = [];

  constructor(url) {
    super();
    this.path = url.replace('ws://desk', '');
    sockets.push(this);
  }

  send(json) { this.sent.push(JSON.parse(json).views); }
  close(code = 1006) { this.dispatchEvent(Object.assign(new Event('close'), { code })); }
  deliver(message) { this.dispatchEvent(new MessageEvent('message', { data: JSON.stringify(message) })); }
  accept() { this.deliver({ at_ms: 1, reconnect_ms: 10_000, updates: [SNAPSHOT], views: [] }); }

  answer(view) {
    const empty = { id: 'directory', keys: [], agents: [], calls: [], queues: [], messages: [], agent_titles: [] };
    this.deliver({ at_ms: 1, reconnect_ms: 10_000, updates: [], views: [{ ...empty, ...view }] });
  }
}

const agent = (name, fields) => ({ name, title: '', team: '', state: 'ready', reason: '', reachable: true, since_ms: 1, calls: [], queues: [], ...fields });
const search = (text) => ({ table: 'VIEW_TABLE_AGENTS', search: searchTerms(text), limit: 10 });
const namesIn = (view) => view.page?.agents.map(({ name }) => name);

/** Opens a view, and returns the query that was sent and the function that closes the view. */
async function open(view, query) {
  const close = view.open(query);
  await settle();
  return [sockets.at(-1).sent.at(-1).find(({ id }) => id === view.id), close];
}

beforeEach(({ mock }) => {
  [sockets, sessionChecks, sessionStatus] = [[], 0, 200];
  Object.assign(globalThis, { WebSocket: MockSocket, location: { protocol: 'http:', host: 'desk' }, requestAnimationFrame: () => 0 });
  mock.method(globalThis, 'fetch', async () => {
    sessionChecks += 1;
    return { ok: sessionStatus === 200, json: async () => ({ code: 'Unauthenticated' }) };
  });
  mock.method(Math, 'random', () => 0.5);
  mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  live = new LiveState(true);
  live.open();
});
afterEach(() => live.close());

test('an answer to an earlier search never replaces the page', async () => {
  const [[socket], view] = [sockets, live.view('directory')];
  socket.accept();
  const [first, closeFirst] = await open(view, search('a'));
  socket.answer({ query: first, keys: ['anna'], agents: [agent('anna')] });
  closeFirst();
  const [second, closeSecond] = await open(view, search('b'));
  closeSecond();
  const [third] = await open(view, search('c'));

  socket.answer({ query: second, keys: ['boris'], agents: [agent('boris')] });
  socket.answer({ keys: ['boris', 'ben'], agents: [agent('ben')] });
  assert.deepEqual([namesIn(view), view.answers(search('c'))], [['anna'], false]);

  // The order of a query's fields does not matter.
  socket.answer({ query: { ...third, search: [{ states: [], text: 'c' }] }, keys: ['clara'], agents: [agent('clara')] });
  assert.deepEqual([namesIn(view), view.answers(search('c'))], [['clara'], true]);
});

test('a page keeps unchanged rows, and only the calls of its agents', async () => {
  const [[socket], view] = [sockets, live.view('directory')];
  socket.accept();
  const [query] = await open(view, search(''));
  socket.answer({ query, keys: ['anna', 'ben'], agents: [agent('anna', { calls: ['1'] }), agent('ben', { calls: ['2'] })], calls: [{ call: '1' }, { call: '2' }] });
  socket.answer({ keys: ['clara', 'anna'], agents: [agent('clara')] });
  assert.deepEqual([namesIn(view), [...view.page.callsById.keys()]], [['clara', 'anna'], ['1']]);
});

test('a view stays open for its last user, and can be reopened before the server notices', async () => {
  const [[socket], view] = [sockets, live.view('directory')];
  socket.accept();
  const [[query, closeOne], [, closeOther]] = [await open(view, search('')), await open(view, search(''))];
  socket.answer({ query, keys: ['anna'], agents: [agent('anna')] });
  closeOne();
  await settle();
  assert.deepEqual(socket.sent, [[query]]);

  closeOther();
  await settle();
  assert.deepEqual([socket.sent.at(-1), view.page], [[], undefined]);
  await open(view, search(''));
  assert.deepEqual(namesIn(view), ['anna']);
});

test('a view that was closed for a while shows nothing until its new answer arrives', async ({ mock }) => {
  const [[socket], view] = [sockets, live.view('directory')];
  socket.accept();
  const [query, close] = await open(view, search(''));
  socket.answer({ query, keys: ['anna'], agents: [agent('anna')] });
  close();
  await settle();
  mock.timers.tick(3000);

  await open(view, search(''));
  await open(view, search(''));
  assert.deepEqual([view.page, view.answers(search(''))], [undefined, false]);
  socket.answer({ query, keys: ['ben'], agents: [agent('ben')] });
  assert.deepEqual(namesIn(view), ['ben']);
});

test('a search stays within the limits of the server, and names the states whose labels match', () => {
  assert.deepEqual(searchTerms(' PAUS nord', { 'not-ready': 'Pause', ready: 'Bereit' }), [{ text: 'paus', states: ['not-ready'] }, { text: 'nord', states: [] }]);
  assert.deepEqual(searchTerms(`${'😀'.repeat(99)} `.repeat(20)), Array(8).fill({ text: '😀'.repeat(64), states: [] }));
});

test('an export waits for all display names, which are loaded in batches and only once', async () => {
  const [socket] = sockets;
  socket.accept();
  const names = [...Array.from({ length: 2500 }, (_, index) => `u${index}`), 'deleted', '+4930123'];
  const exported = live.titles.complete(() => names.map((name) => live.titles.of(name)));

  const sizes = [];
  for (await settle(); socket.sent.at(-1).length && sizes.length < 10; await settle()) {
    const [query] = socket.sent.at(-1);
    sizes.push(query.keys.length);
    socket.answer({ id: query.id, query, agent_titles: query.keys.filter((name) => name !== 'deleted').map((name) => ({ name, title: name.toUpperCase() })) });
  }
  assert.deepEqual(sizes, [1000, 1000, 501]);
  assert.deepEqual(await exported, names.map((name) => name.replace(/^u/, 'U')));
  await settle();
  assert.deepEqual(socket.sent.at(-1), []);
});

test('a reconnect waits for its share of the server\'s period, checks no session, and restores the views', async ({ mock }) => {
  sockets[0].accept();
  const [query] = await open(live.view('directory'), search('a'));
  sockets[0].close();
  mock.timers.tick(4999);
  assert.equal(sockets.length, 1);

  mock.timers.tick(1);
  assert.deepEqual(sockets[1].sent, []);
  sockets[1].accept();
  assert.deepEqual([sockets[1].sent, sessionChecks], [[[query]], 0]);
});

test('failed attempts keep to the server\'s period', async ({ mock }) => {
  sockets[0].accept();
  for (const count of [1, 2, 3]) {
    sockets.at(-1).close();
    await settle();
    mock.timers.tick(4999);
    assert.equal(sockets.length, count);
    mock.timers.tick(1);
  }
  assert.equal(sockets.length, 4);
});

test('a silent socket is replaced after the same random wait, unless the phone rings', ({ mock }) => {
  sockets[0].accept();
  mock.timers.tick(12_000);
  mock.timers.tick(4999);
  assert.deepEqual([live.isFresh, sockets.length], [false, 1]);
  live.reconnectNow();
  mock.timers.tick(1000);
  assert.equal(sockets.length, 2);
});

test('failed attempts back off up to a limit, and stop when the session has ended', async ({ mock }) => {
  for (const delayMs of [500, 1000, 2000, 2500, 2500]) {
    const count = sockets.length;
    sockets.at(-1).close();
    await settle();
    mock.timers.tick(delayMs - 1);
    assert.equal(sockets.length, count);
    mock.timers.tick(1);
    assert.equal(sockets.length, count + 1);
  }

  let hasEnded = false;
  live.addEventListener('ended', () => { hasEnded = true; });
  sessionStatus = 401;
  sockets.at(-1).close();
  await settle();
  mock.timers.tick(60_000);
  assert.deepEqual([hasEnded, sockets.length], [true, 6]);
});

test('with a desk server of the previous release, views are computed in the browser', async ({ mock }) => {
  sockets[0].deliver(SNAPSHOT);
  assert.deepEqual(sockets.map(({ path }) => path), ['/live?v=2', '/live?calls=true']);
  const agents = [
    agent('u10', { team: 'north', state: 'wrap-up' }), agent('u9', { team: 'north', state: 'wrap-up' }), agent('u11', { team: 'north' }),
    agent('u1', { team: 'north', state: 'logged-out' }), agent('u2', { team: 'south' }),
  ];
  sockets[1].deliver({ ...SNAPSHOT, agents });
  const view = live.view('directory');
  view.open({ ...search('north'), logged_in: true, order_by: [{ column: 'VIEW_COLUMN_STATE', descending: false }], limit: 2 });
  await settle();
  assert.deepEqual([namesIn(view), view.page.total, view.page.unfilteredTotal], [['u11', 'u9'], 3, 4]);

  sockets[1].deliver({ ...NO_CHANGES, at_ms: 1_000_001, agents_gone: ['u11'] });
  mock.timers.tick(1000);
  assert.deepEqual([namesIn(view), sockets[1].sent], [['u9', 'u10'], []]);
});

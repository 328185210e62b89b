// Tests that dispositions and notes are saved completely and to the right call, whatever the network does.
import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { DispositionDrafts, isSaved, SAVE_DELAY_MS } from '../../nodes/desk/pages/agent/disposition-drafts.ts';

/** The requests that the mock server has not answered yet, oldest first. */
let requests;

beforeEach((context) => {
  const storage = new Map();
  requests = [];
  globalThis.sessionStorage = { getItem: (key) => storage.get(key), setItem: (key, value) => storage.set(key, value) };
  globalThis.fetch = (path, { body }) => new Promise((resolve) => requests.push({ body: JSON.parse(body), resolve }));
  context.mock.timers.enable({ apis: ['setTimeout'] });
});

/** Answers the oldest request and returns its body. */
async function respond(reply = {}, status = 200) {
  await settle();
  const { body, resolve } = requests.shift();
  resolve({ ok: status === 200, status, json: async () => reply });
  await settle();
  return body;
}

const FIELDS = [{ name: 'order', format: 'ANSWER_FORMAT_NUMBER' }, { name: 'constructor', format: 'ANSWER_FORMAT_TEXT' }];
const loaded = (call, values) => ({ call, result: '', note: '', choices: ['Solved'], required: false, fields: FIELDS, answers: {}, ...values });
const updated = (values) => ({ disposition: '', note: '', answers: {}, ...values });

async function withCalls(...calls) {
  const store = new DispositionDrafts('anna', 'drafts');
  for (const call of calls) {
    void store.load(call, { party: call, choices: [] });
    await respond(loaded(call));
  }
  return store;
}

test('text typed during a save is saved afterwards, to the same call', async (context) => {
  const store = await withCalls('0a', '0b');
  store.edit('0a', { note: 'Wants' }, 0);
  context.mock.timers.tick(0);
  await settle();
  store.edit('0a', { note: 'Wants a reply' }, SAVE_DELAY_MS);
  context.mock.timers.tick(SAVE_DELAY_MS);
  await settle();
  assert.equal(requests.length, 1, 'saves must not overlap');
  await respond(updated({ note: 'Other tab. Wants' }));
  assert.equal(isSaved(store.drafts.get('0a')), false);
  assert.deepEqual(await respond(updated({ note: 'Other tab. Wants a reply' })), { name: 'anna', call: '0a', note: 'Wants a reply', base_note: 'Wants' });
  assert.equal(store.drafts.get('0a').note, 'Other tab. Wants a reply');
  assert.equal(isSaved(store.drafts.get('0a')), true);
});

test("a late refresh of an earlier call does not displace the current call's form", async () => {
  const store = await withCalls('0a', '0b');
  void store.load('0a');
  store.prune([]);
  await respond(loaded('0a'));
  store.prune([]);
  assert.deepEqual([...store.drafts.keys()], ['0b']);
});

test("another tab's changes appear, and only this tab's changes are sent", async () => {
  const store = await withCalls('0a');
  store.edit('0a', { disposition: 'Solved', answers: { order: ' 19,90' } }, SAVE_DELAY_MS);
  void store.load('0a');
  await respond(loaded('0a', { note: 'From the other tab', answers: { constructor: 'Bob' } }));
  const { note, answers } = store.drafts.get('0a');
  assert.deepEqual({ note, answers }, { note: 'From the other tab', answers: { order: ' 19,90', constructor: 'Bob' } });
  void store.save('0a');
  assert.deepEqual(await respond(updated()), { name: 'anna', call: '0a', disposition: 'Solved', answers: { order: '19.90' } });
});

test('an invalid number stays in its field and does not hold up the note', async () => {
  const store = await withCalls('0a');
  store.edit('0a', { note: 'late', answers: { order: '12x' } }, SAVE_DELAY_MS);
  void store.save('0a');
  assert.deepEqual(await respond(updated({ note: 'late' })), { name: 'anna', call: '0a', note: 'late', base_note: '' });
  assert.equal(store.drafts.get('0a').answers.order, '12x');
});

test('a node of the previous release receives the disposition and the note together', async () => {
  const store = await withCalls('0a');
  void store.load('0a');
  await respond(loaded('0a', { result: 'Solved', fields: [] }));
  store.edit('0a', { note: 'late' }, SAVE_DELAY_MS);
  void store.save('0a');
  await respond({ code: 'Unimplemented' }, 501);
  assert.deepEqual((await respond()).command.set_disposition, { call_id: '10', result: 'Solved', note: 'late' });
  assert.equal(isSaved(store.drafts.get('0a')), true);
});

test('a slow load does not overwrite a newer note', async () => {
  const store = await withCalls('0a');
  void store.load('0a');
  store.edit('0a', { note: 'new' }, SAVE_DELAY_MS);
  void store.save('0a');
  await settle();
  requests.reverse();
  await respond(updated({ note: 'new' }));
  await respond(loaded('0a', { note: 'old' }));
  assert.equal(store.drafts.get('0a').note, 'new');
});

test("another tab's note appears if it is announced during a save", async () => {
  const store = await withCalls('0a');
  store.edit('0a', { note: 'Mine.' }, SAVE_DELAY_MS);
  void store.save('0a');
  await settle();
  void store.load('0a');
  await respond(updated({ note: 'Mine.' }));
  for (let loads = 0; loads < 2 && requests.length; loads++) await respond(loaded('0a', { note: 'Mine. Theirs.' }));
  assert.deepEqual([store.drafts.get('0a').note, requests], ['Mine. Theirs.', []]);
});

test('a save is retried while the server is unavailable, but not after a refusal', async (context) => {
  const store = await withCalls('0a');
  store.edit('0a', { disposition: 'Solved' }, 0);
  for (const code of ['Unavailable', 'FailedPrecondition']) {
    context.mock.timers.tick(SAVE_DELAY_MS);
    await respond({ code }, 500);
    assert.equal(store.errors.get('0a').code, code);
  }
  context.mock.timers.tick(SAVE_DELAY_MS);
  await settle();
  assert.deepEqual(requests, []);
});

test('an unsaved note is saved after a reload', async () => {
  (await withCalls('0a')).edit('0a', { note: 'half a sen' }, SAVE_DELAY_MS);
  await withCalls();
  assert.equal((await respond(updated())).note, 'half a sen');
});

test('pruning keeps unsaved drafts, those in use and the latest call', async () => {
  const store = await withCalls('01', '02', '03', '04');
  store.edit('01', { note: 'unsaved' }, SAVE_DELAY_MS);
  store.prune(['02']);
  assert.deepEqual([...store.drafts.keys()], ['01', '02', '04']);
});

// node run-guide.js PORT: runs the TypeScript code of docs/tutorials/crm.md. The test copies this file beside that code and the generated types.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import type { components } from './cordboard.js';
import { attachTicket, checked, clickToCall, client, logCalls, recordingLink, webhookServer } from './crm.js';

type Schemas = components['schemas'];

export const flow: Schemas['Document'] = { kind: 'Flow', name: 'front', steps: [{ ask: 'choose', keys: { 1: { queue: 'sales' } } }, 'hang-up'] };
// @ts-expect-error The types know each kind's values.
export const queue: Schemas['Document'] = { kind: 'Queue', name: 'support', strategy: 'fastest' };
export const laterState: Schemas['AgentInfo']['state'] = 'training';

async function waitFor<T>(description: string, poll: () => Promise<T | undefined> | T | undefined): Promise<T> {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await setTimeout(200)) {
    const result = await poll();
    if (result) return result;
  }
  throw new Error(`timed out until ${description}`);
}

const port = Number(process.argv[2]);
const pops: unknown[][] = [];
const server = webhookServer(port, (...pop) => pops.push(pop));
assert.equal((await fetch(`http://127.0.0.1:${port}/`, { method: 'POST', body: '{"type": "call.ringing"}' })).status, 401);

const callId = await clickToCall('anna', '+4930555124', '4712', 'typescript-click');
assert.equal(await clickToCall('anna', '+4930555124', '4712', 'typescript-click'), callId);
assert.deepEqual(await waitFor('the screen pops', () => pops[0]), ['anna', '+4930555124', '4712']);
const params = { path: { call_id: callId } };
await waitFor('the call is recorded', async () => checked(await client.GET('/api/v1/calls/{call_id}', { params })).recording_state === 'recording');
await attachTicket(callId, 'T-10');
checked(await client.POST('/api/v1/calls/{call_id}/hangup', { params }));

const contacts = new Map<string, Schemas['ContactRecord']>();
let cursor: string | undefined;
const contact = await waitFor('the change feed has the call', async () => {
  cursor = await logCalls(cursor, (it) => contacts.set(it.call_id, it));
  return contacts.get(callId);
});
assert.deepEqual(contact.variables, { lead: '4712', ticket: 'T-10' });

const link = await waitFor('the recording is ready', () => recordingLink(callId));
assert.match(await (await fetch(link)).text(), /^RIFF/);
server.close();
server.closeAllConnections();

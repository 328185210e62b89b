// Tests the codec of an agent's browser phone: node codecs.mjs http://127.0.0.1:PORT SCENARIO. An A-law customer is waiting for her.
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { hears } from './ears.mjs';
import { addLossyNetwork } from './lossy-network.mjs';
import { requestStep, launchWithTone, logIn, runScenario, visit } from './people.mjs';

const [home = '', scenario = ''] = process.argv.slice(2);
/** The frequency of each party's tone, in hertz. */
const TONES = { Anna: 700, 'the customer': 400, Boris: 1_000, Clara: 1_300 };
const TIMEOUT_MS = 30_000;
/** The time after which the phone trusts its network again. */
const RECOVERY_MS = 60_000;

await runScenario(async () => {
  const anna = await visit(await launchWithTone(TONES.Anna), 'about:blank');
  const network = await addLossyNetwork(anna);
  const call = anna.getByRole('region', { name: 'Call', exact: true });
  const press = (/** @type {string} */ name) => call.getByRole('button', { name, exact: true }).click();

  /** Waits until the browser sends and receives this codec. @param {string} codec */
  async function uses(codec, timeoutMs = TIMEOUT_MS) {
    let codecs = [];
    for (const deadline = Date.now() + timeoutMs; Date.now() < deadline; await pause(200)) {
      codecs = await anna.evaluate(async () => {
        const stats = await Reflect.get(window, 'peerConnection')?.getStats() ?? new Map();
        return [...stats.values()].filter(({ type }) => /^(in|out)bound-rtp$/.test(type)).map(({ codecId }) => stats.get(codecId)?.mimeType);
      });
      if (codecs.length === 2 && codecs.every((name) => name === `audio/${codec}`)) return;
    }
    assert.fail(`the browser uses ${codecs.join(' and ')} instead of ${codec}`);
  }

  /** Checks that Anna and a party hear each other, with this codec on her leg. @param {keyof typeof TONES} party @param {string} codec */
  async function talksTo(party, codec) {
    await requestStep(`${party} talks`);
    await hears(anna, TONES[party]);
    await uses(codec);
  }

  async function sendsDtmf() {
    await press('Keypad');
    await press('5');
    await requestStep('the customer receives a 5');
  }

  async function losesPackets() {
    await talksTo('the customer', 'PCMA');
    network.dropEvery = 10;
    await uses('opus');
    network.dropEvery = 0;
    await requestStep('one leg is transcoded');
    await talksTo('the customer', 'opus');
  }

  /** @param {string} codec */
  async function callsClara(codec) {
    await requestStep('the customer hangs up');
    const dialPad = anna.getByRole('region', { name: 'Dial pad', exact: true });
    await call.getByRole('button', { name: 'Hang up' }).waitFor({ state: 'detached' });
    await dialPad.getByLabel('Phone number').fill('12');
    await dialPad.getByRole('button', { name: 'Dial', exact: true }).click();
    await talksTo('Clara', codec);
  }

  await anna.goto(home);
  await logIn(anna, 'anna');
  await anna.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected').waitFor();
  await anna.getByRole('button', { name: 'Ready' }).click();
  await call.getByRole('button', { name: 'Answer' }).click();

  if (scenario === 'good network') {
    await talksTo('the customer', 'PCMA');
    await requestStep('nothing is transcoded');
    await requestStep('Anna consults Boris');
    await talksTo('Boris', 'PCMU');
    await press('Cancel consult');
    await talksTo('the customer', 'PCMA');
    await sendsDtmf();
    await callsClara('PCMA');
  } else if (scenario === 'packet loss') {
    await losesPackets();
    await sendsDtmf();
    await press('Hold');
    await press('Resume');
    await requestStep('Anna consults Boris');
    await talksTo('Boris', 'opus');
    await press('Cancel consult');
    await hears(anna, TONES['the customer']);
    await requestStep('the gateway dies');
    await talksTo('the customer', 'opus');
    await callsClara('opus');
  } else if (scenario === 'recovery') {
    await losesPackets();
    await uses('PCMA', RECOVERY_MS + TIMEOUT_MS);
    await requestStep('nothing is transcoded');
    await talksTo('the customer', 'PCMA');
    await sendsDtmf();
    await requestStep('the customer hangs up');
  } else {
    await talksTo('the customer', 'opus');
    await callsClara('opus');
  }
});

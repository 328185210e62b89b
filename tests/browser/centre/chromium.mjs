// An agent of the reference centre at the desk in Chromium, with the browser phone: node chromium.mjs NAME PASSWORD HERTZ
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from '../chromium.mjs';
import { giveEars, withMicrophone } from '../ears.mjs';
import { sine } from '../sine.mjs';
import { listen, watchReception } from './page-probes.mjs';
import { followCommands, report } from './phone-events.mjs';

const [name = '', password = '', hertz] = process.argv.slice(2);
const desk = process.env['DESK_ADDRESS'];
const RING_MS = 1000;

const tone = join(mkdtempSync(join(tmpdir(), 'chromium-')), 'tone.wav');
writeFileSync(tone, sine(Number(hertz), 60));
// A page may use the microphone without HTTPS only under the name localhost.
const browser = await open([...withMicrophone(tone), `--host-resolver-rules=MAP desk.localhost ${desk}`]);
const context = await browser.newContext({ locale: 'en-GB', permissions: ['microphone'], reducedMotion: 'reduce' });
await giveEars(context);
await context.exposeFunction('reportAudio', (/** @type {object} */ audio) => report('audio', audio));
await context.addInitScript(listen);
await context.exposeFunction('logReception', (/** @type {string} */ line) => console.error(new Date().toISOString(), line));
await context.addInitScript(watchReception);
const page = await context.newPage();
// A real click would wait for several frames, which is slow on a busy machine.
const press = (/** @type {string} */ label) => page.getByRole('button', { name: label, exact: true }).first().dispatchEvent('click');

/** The Call-ID of the call in progress. A call that returns after a lost connection can have a new one. */
let callId = '';
let isConnected = false;
page.on('websocket', (socket) => {
  socket.on('framereceived', ({ payload }) => follow(String(payload), true));
  socket.on('framesent', ({ payload }) => follow(String(payload), false));
});

await page.goto('http://desk.localhost/#desk');
await page.getByLabel('Username').fill(name);
await page.getByLabel('Password').fill(password);
await page.keyboard.press('Enter');
await page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected', { exact: true }).waitFor();
await page.getByRole('button', { name: 'Ready', exact: true }).click();
await page.getByRole('button', { name: 'Ready', pressed: true }).waitFor();
report('ready');

await followCommands(() => {
  callId = '';
  return press('Hang up').catch(console.error);
});
await browser.close();

/** Follows the phone's SIP messages, because the page's own view of a call waits for the desk. @param {string} message @param {boolean} isReceived */
function follow(message, isReceived) {
  const id = /^Call-ID: *(\S+)/im.exec(message)?.[1] ?? '';
  const line = message.split('\r\n', 1)[0] ?? '';
  if (id) console.error(new Date().toISOString(), isReceived ? '<' : '>', line, id);

  if (isReceived && line.startsWith('INVITE ')) {
    if (!callId) {
      isConnected = false;
      report('rang', { call: id, from: /^From:.*?sips?:([^@]*)/im.exec(message)?.[1] ?? '' });
      setTimeout(() => void press('Answer').catch(console.error), RING_MS);
    }
    callId = id;
  } else if (id && id === callId && line.startsWith('ACK ') && !isConnected) {
    isConnected = true;
    report('connected');
  } else if (id && id === callId && /^(BYE|CANCEL|SIP\/2\.0 481) /.test(line)) {
    callId = '';
    report('ended');
  }
}

// An agent of the reference centre at the desk in Chromium, with the browser phone: node chromium.mjs NAME PASSWORD HERTZ
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from '../chromium.mjs';
import { giveEars, withMicrophone } from '../ears.mjs';
import { sine } from '../sine.mjs';
import { followCommands, report } from './phone-events.mjs';

const [name = '', password = '', hertz] = process.argv.slice(2);
const desk = process.env['DESK_ADDRESS'];
const RING_MS = 1000;

const tone = join(mkdtempSync(join(tmpdir(), 'chromium-')), 'tone.wav');
writeFileSync(tone, sine(Number(hertz), 60));
// A page may use the microphone without HTTPS only under the name localhost.
const browser = await open([...withMicrophone(tone), `--host-resolver-rules=MAP desk.localhost ${desk}`]);
// The desk's Content Security Policy would refuse the audio worklet.
const context = await browser.newContext({ locale: 'en-GB', permissions: ['microphone'], reducedMotion: 'reduce', bypassCSP: true });
await giveEars(context);
await context.exposeFunction('reportAudio', (/** @type {object} */ audio) => report('audio', audio));
await context.addInitScript(listen, readFileSync(new URL('ear-worklet.mjs', import.meta.url), 'utf8'));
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

/** Runs in the page, and reports what its phone plays, at 8 kHz. @param {string} worklet */
function listen(worklet) {
  const property = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, 'srcObject');
  /** @type {AudioContext | undefined} */
  let audio;
  /** @type {GainNode} */
  let input;
  /** @type {MediaStreamAudioSourceNode | undefined} */
  let source;

  Object.defineProperty(HTMLMediaElement.prototype, 'srcObject', {
    ...property,
    set(/** @type {MediaStream | null} */ stream) {
      property?.set?.call(this, stream);
      source?.disconnect();
      source = stream ? (audio ??= start()).createMediaStreamSource(stream) : undefined;
      source?.connect(input);
      // A stream that replaces another continues in the same context, so that the gap between them is measured.
      queueMicrotask(() => {
        if (source) return;
        void audio?.close();
        audio = undefined;
      });
    },
  });

  function start() {
    const context = new AudioContext({ sampleRate: 8000 });
    const gain = input = context.createGain();
    context.audioWorklet.addModule(`data:text/javascript,${encodeURIComponent(worklet)}`).then(() => {
      const ear = new AudioWorkletNode(context, 'ear');
      ear.port.onmessage = ({ data }) => Reflect.get(window, 'reportAudio')(data);
      gain.connect(ear).connect(context.destination);
    }).catch(console.error);
    return context;
  }
}

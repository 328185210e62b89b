// An agent of the reference centre at the desk in Chromium, with the browser phone: node chromium.mjs NAME PASSWORD HERTZ
import { mkdtempSync, writeFileSync } from 'node:fs';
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
const context = await browser.newContext({ locale: 'en-GB', permissions: ['microphone'], reducedMotion: 'reduce' });
await giveEars(context);
await context.exposeFunction('reportAudio', (/** @type {object} */ audio) => report('audio', audio));
await context.addInitScript(listen);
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

/** Runs in the page, and reports what its phone plays, at 8 kHz. */
function listen() {
  const PACKET_SAMPLES = 160;
  const property = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, 'srcObject');
  /** @type {AudioContext | undefined} */
  let audio;
  /** @type {number[]} */
  const samples = [];
  let clockMs = 0;

  /** @type {ScriptProcessorNode} */
  let processor;
  /** @type {MediaStreamAudioSourceNode | undefined} */
  let source;

  Object.defineProperty(HTMLMediaElement.prototype, 'srcObject', {
    ...property,
    set(/** @type {MediaStream | null} */ stream) {
      property?.set?.call(this, stream);
      source?.disconnect();
      source = stream ? (audio ??= start()).createMediaStreamSource(stream) : undefined;
      source?.connect(processor);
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
    // The desk's Content Security Policy would refuse the script of an audio worklet.
    processor = context.createScriptProcessor(1024, 1, 1);
    let hasRun = false;
    processor.onaudioprocess = ({ inputBuffer }) => {
      samples.push(...Array.from(inputBuffer.getChannelData(0), (sample) => Math.round(32_000 * Math.max(-1, Math.min(1, sample)))));
      const packets = samples.splice(0, samples.length - (samples.length % PACKET_SAMPLES));
      // The samples are a steadier clock than this callback, unless the page has lost some.
      clockMs += packets.length / 8;
      const lateMs = Date.now() - clockMs;
      // The callback also runs during silence, so only a browser without CPU time misses it.
      const stalledSinceMs = hasRun && lateMs > 400 ? clockMs - packets.length / 8 : undefined;
      hasRun = true;
      if (Math.abs(lateMs) > 400) clockMs = Date.now();
      Reflect.get(window, 'reportAudio')({ until_ms: clockMs, samples: packets, stalled_since_ms: stalledSinceMs });
    };
    processor.connect(context.destination);
    return context;
  }
}

// A CRM for the tests of the embedded phone. It serves the manual's example page on localhost, which is another site than the desk.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { launchWithTone, requestStep } from './people.mjs';

export const EXAMPLE = await readFile(new URL('../../nodes/desk/pages/embed/example-crm.html', import.meta.url), 'utf8');
/** The frequency of the agent's microphone tone, in hertz. */
export const ANNA_HZ = 700;
const TIMEOUT_MS = 30_000;

/** Exposes the example's phone, and reports its call events and what `listenInFrame` hears to the server. */
const REPORTER = `
  window.phone = phone;
  for (const name of ['call', 'connected', 'ended']) phone.on(name, (call) => navigator.sendBeacon('/report', JSON.stringify({ name, call })));
  addEventListener('message', ({ data }) => data.heard && navigator.sendBeacon('/report', JSON.stringify({ name: 'heard ' + location.search })));
`;

/** Launches Chromium with the usual rule that audio needs a user gesture. The tabs of `newPage` block third-party cookies. */
export async function launchStrictChromium() {
  const browser = await launchWithTone(ANNA_HZ, ['--autoplay-policy=document-user-activation-required']);
  const context = await browser.newContext({ locale: 'en-GB', permissions: ['microphone'], reducedMotion: 'reduce' });
  await context.addInitScript(listenInFrame);
  async function newPage() {
    const page = await context.newPage();
    // The headless shell has no cookie settings, and ignores the flag that blocks third-party cookies.
    const devTools = await context.newCDPSession(page);
    await devTools.send('Network.enable');
    await devTools.send('Network.setCookieControls', { enableThirdPartyCookieRestriction: true });
    return page;
  }
  return { context, newPage };
}

/** @param {string} desk the desk's URL @param {string} port */
export async function serveCrm(desk, port) {
  const reports = new EventEmitter();
  /** @type {{ name: string, call: import('../../nodes/desk/pages/embed/cordboard-phone.d.ts').Call }[]} */
  const callEvents = [];
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    if (pathname === '/report') {
      const report = JSON.parse(Buffer.concat(await request.toArray()).toString());
      if (report.call) callEvents.push(report);
      reports.emit(report.name);
      return response.end();
    }
    const options = `, ${JSON.stringify({ tenant: searchParams.get('tenant') ?? undefined, user: searchParams.get('user') ?? undefined })}`;
    const page = EXAMPLE.replace('https://desk.example.com', desk).replace("('#phone'));", `('#phone')${options});${REPORTER}`);
    return response.setHeader('content-type', 'text/html').end(page);
  });
  await once(server.listen(Number(port), '127.0.0.1').unref(), 'listening');

  return {
    url: `http://localhost:${port}`,
    callEvents,
    /**
     * Loads further pages of the CRM during a call. Returns the milliseconds from the start of each load until both parties hear each other.
     * @param {{ evaluate(navigate: (search: string) => void, search: string): Promise<unknown> }} page a page of Playwright or Puppeteer
     * @param {number} count
     */
    async measurePageLoads(page, count) {
      const times = [];
      for (let load = 1; load <= count; load++) {
        const heard = once(reports, `heard ?customer=${load}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
        const start = performance.now();
        await page.evaluate((search) => void setTimeout(() => { location.search = search; }), `?customer=${load}`);
        await heard;
        // The new page has its audio, so the previous page cannot be the source of this tone.
        await requestStep('the customer hears anna');
        times.push(Math.round(performance.now() - start));
      }
      return times;
    },
  };
}

/** Runs in each page before its own scripts. In the phone's frame, it tells the parent when the customer's tone of 400 Hz is playing. */
export function listenInFrame() {
  if (parent === window) return;
  const { mediaDevices } = navigator;
  const open = mediaDevices?.getUserMedia.bind(mediaDevices);
  // Audio processing would suppress the microphone's tone as noise.
  if (open) mediaDevices.getUserMedia = () => open({ audio: { echoCancellation: false, noiseSuppression: false, autoGainControl: false } });

  window.Audio = class extends window.Audio {
    constructor() {
      super();
      // The browser does not send this event if its autoplay policy blocks the player.
      this.addEventListener('playing', () => {
        const context = new AudioContext();
        const analyser = new AnalyserNode(context, { fftSize: 2048 });
        context.createMediaStreamSource(/** @type {MediaStream} */ (this.srcObject)).connect(analyser);
        const samples = new Float32Array(analyser.fftSize);
        const sum = (/** @type {(at: number) => number} */ wave) => samples.reduce((total, sample, index) => total + sample * wave(2 * Math.PI * 400 * index / context.sampleRate), 0);
        const timer = setInterval(() => {
          if (context.state === 'suspended') void context.resume();
          analyser.getFloatTimeDomainData(samples);
          const isHeard = 2 * Math.hypot(sum(Math.cos), sum(Math.sin)) / samples.length > 0.1;
          if (isHeard) parent.postMessage({ heard: true }, '*');
          if (!isHeard && this.srcObject) return;
          clearInterval(timer);
          void context.close();
        }, 20);
      }, { once: true });
    }
  };
}

/** @param {{ evaluate(probe: () => string): Promise<string> } | undefined} frame the phone's frame in Playwright or Puppeteer */
export async function assertCookiesBlocked(frame) {
  const cookies = await frame?.evaluate(() => {
    document.cookie = 'probe=1; SameSite=None; Secure';
    return document.cookie;
  });
  assert.equal(cookies, '', 'the browser must block third-party cookies');
}

// Checks the audio that a browser phone plays. Each party's microphone is a sine tone.
import assert from 'node:assert/strict';

const TIMEOUT_MS = 30_000;

/** Returns the Chromium flags that use an audio file as the microphone. @param {string} tone */
export const withMicrophone = (tone) => [
  '--use-fake-device-for-media-stream', '--use-fake-ui-for-media-stream', `--use-file-for-fake-audio-capture=${tone}`,
  '--autoplay-policy=no-user-gesture-required', '--disable-features=WebRtcHideLocalIpsWithMdns', '--allow-loopback-in-peer-connection',
];

/**
 * Instruments the pages of a context so that tests can measure the audio that they play.
 * @param {import('playwright-core').BrowserContext} context
 */
export function giveEars(context) {
  return context.addInitScript(instrumentAudio);
}

/** Runs in a page before its own scripts, and defines the function `loudness` there. */
export function instrumentAudio() {
  const players = new Set();
  const Player = window.Audio;
  window.Audio = class extends Player {
    constructor() {
      super();
      players.add(this);
    }
  };
  // Disable audio processing, which would suppress the tone as noise.
  const { mediaDevices } = navigator;
  const open = mediaDevices?.getUserMedia.bind(mediaDevices);
  if (open) {
    mediaDevices.getUserMedia = (/** @type {any} */ constraints) => (
      open({ audio: { ...constraints.audio, echoCancellation: false, noiseSuppression: false, autoGainControl: false } }));
  }
  // Measures the current amplitude of one frequency in the played audio, where 1 is full scale.
  Reflect.set(window, 'loudness', async (/** @type {number} */ hz) => {
    const context = new AudioContext();
    const analyser = new AnalyserNode(context, { fftSize: 16_384 });
    const streams = [...players].map(({ srcObject }) => srcObject).filter(Boolean);
    streams.forEach((stream) => context.createMediaStreamSource(stream).connect(analyser));
    await new Promise((done) => setTimeout(done, 600));
    const samples = new Float32Array(analyser.fftSize);
    analyser.getFloatTimeDomainData(samples);
    const radiansPerSample = (2 * Math.PI * hz) / context.sampleRate;
    const sum = (/** @type {(at: number) => number} */ wave) => samples.reduce((total, sample, index) => total + sample * wave(radiansPerSample * index), 0);
    void context.close();
    return (2 * Math.hypot(sum(Math.cos), sum(Math.sin))) / samples.length;
  });
}

/**
 * Waits until the page plays this frequency and not a neighbouring one.
 * @param {{ evaluate(measure: (hertz: number) => Promise<number>, hertz: number): Promise<number> }} page a page of Playwright or Puppeteer
 * @param {number} hertz
 */
export async function hears(page, hertz) {
  const level = (/** @type {number} */ hz) => page.evaluate((tone) => Reflect.get(window, 'loudness')(tone), hz);
  const levels = [];
  for (const deadline = Date.now() + TIMEOUT_MS; Date.now() < deadline;) {
    const [tone, neighbour] = [await level(hertz), await level(hertz + 100)];
    if (tone > 0.05 && neighbour < tone / 5) return;
    levels.push([tone, neighbour]);
  }
  assert.fail(`the page did not play the ${hertz} Hz tone; measured levels: ${JSON.stringify(levels)}`);
}

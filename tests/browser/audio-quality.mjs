// The agent of tests/audio_quality/browser.py: node audio-quality.mjs DESK_URL MICROPHONE.wav HEARD.pcm LOSS_RATIO JITTER_MS
// She answers one call over a poor network, and saves what her phone plays as 16-bit samples at 16 kHz.
import { writeFileSync } from 'node:fs';
import { open } from './chromium.mjs';
import { withMicrophone } from './ears.mjs';
import { addLossyNetwork } from './lossy-network.mjs';
import { logIn, requestStep, runScenario } from './people.mjs';

const [desk = '', microphone = '', heardFile = '', lossRatio, jitterMs] = process.argv.slice(2);

await runScenario(async () => {
  const browser = await open(withMicrophone(microphone));
  const page = await (await browser.newContext({ locale: 'en-GB', permissions: ['microphone'] })).newPage();
  const network = await addLossyNetwork(page);
  // Both parties speak at once, so the echo canceller would suppress her.
  await page.addInitScript(() => {
    const getUserMedia = navigator.mediaDevices?.getUserMedia.bind(navigator.mediaDevices);
    const audio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
    if (getUserMedia) navigator.mediaDevices.getUserMedia = () => getUserMedia({ audio });
  });

  await page.goto(desk);
  await logIn(page, 'anna');
  await page.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected').waitFor();
  await page.getByRole('button', { name: 'Ready' }).click();
  await requestStep('call');
  await page.getByRole('region', { name: 'Call', exact: true }).getByRole('button', { name: 'Answer' }).click();
  await page.waitForFunction(() => Reflect.get(window, 'peerConnection')?.connectionState === 'connected');
  Object.assign(network, { lossRatio: Number(lossRatio), jitterMs: Number(jitterMs) });

  await page.evaluate(() => {
    const context = new AudioContext({ sampleRate: 16_000 });
    const recorder = context.createScriptProcessor(16_384, 1, 1);
    /** @type {number[]} */
    const heard = [];
    recorder.onaudioprocess = ({ inputBuffer }) => inputBuffer.getChannelData(0).forEach((sample) => heard.push(Math.round(sample * 32_767)));
    const source = context.createMediaStreamSource(new MediaStream([Reflect.get(window, 'peerConnection').getReceivers()[0].track]));
    source.connect(recorder).connect(context.destination);
    Reflect.set(window, 'recording', { heard, source, recorder });
  });
  await requestStep('talk');

  const { heard, codec } = await page.evaluate(async () => {
    const stats = await Reflect.get(window, 'peerConnection').getStats();
    const { codecId } = [...stats.values()].find(({ type }) => type === 'outbound-rtp');
    return { heard: JSON.stringify(Reflect.get(window, 'recording').heard), codec: stats.get(codecId).mimeType };
  });
  writeFileSync(heardFile, Int16Array.from(JSON.parse(heard), (/** @type {number} */ sample) => Math.max(-32_768, Math.min(sample, 32_767))));
  console.log(codec);
  await browser.close();
});

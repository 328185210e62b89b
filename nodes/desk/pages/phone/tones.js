// Synthesizes the phone's ringtone and call progress tones, so that no audio files are needed.

/** @import { Devices, Tone } from './types.d.ts' */

/** @type {Record<string, Tone>} */
const TONES = {
  ring: [600, [880, 0.4], [660, 0.4], [880, 0.4], [0, 2]],
  // The ringback and busy tones follow ETSI TR 101 041.
  ringback: [600, [425, 1], [0, 4]],
  busy: [4, [425, 0.5], [0, 0.5]],
  lost: [60, [740, 0.3], [554, 0.3], [370, 0.6], [0, 8]],
  test: [1, [440, 1]],
  autoAnswer: [0.2, [880, 0.2]],
};
const SAMPLE_RATE = 8_000;

export class Tones {
  context = new AudioContext();
  #stop = () => {};
  #name = '';

  /** @param {Devices} devices */
  constructor(devices) {
    this.devices = devices;
  }

  /**
   * Plays one tone at a time. An empty name stops the current tone, except for the short busy, test and auto-answer tones, which play to their end.
   * @param {string} name
   */
  play(name) {
    if (name === this.#name || (!name && ['busy', 'test', 'autoAnswer'].includes(this.#name))) return;
    this.#stop();
    [this.#name, this.#stop] = [name, () => {}];
    const [seconds, ...pattern] = TONES[name] ?? [0];
    if (!seconds) return;
    const samples = pattern.flatMap(([hertz, length]) => Array.from({ length: length * SAMPLE_RATE }, (_, index) =>
      // Fade in and out to avoid clicks.
      Math.sin(2 * Math.PI * hertz * index / SAMPLE_RATE) * Math.min(1, index / 80, (length * SAMPLE_RATE - index) / 80) * 0.5));
    const buffer = this.context.createBuffer(1, samples.length, SAMPLE_RATE);
    buffer.copyToChannel(Float32Array.from(samples), 0);
    const source = new AudioBufferSourceNode(this.context, { buffer, loop: true });
    const destination = this.context.createMediaStreamDestination();
    source.connect(destination);
    source.start();
    const stops = [this.devices.play(destination.stream, 'speaker')];
    if (name !== 'ringback' && name !== 'busy' && this.devices.selection.ringer) stops.push(this.devices.play(destination.stream, 'ringer'));
    this.#stop = () => {
      source.onended = null;
      source.stop();
      stops.forEach((stop) => stop());
    };
    source.onended = () => {
      this.#stop();
      if (name !== 'lost') this.#name = '';
    };
    source.stop(this.context.currentTime + seconds);
  }
}

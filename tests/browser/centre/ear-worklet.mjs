// Collects what Chromium plays, at 8 kHz. It runs on the audio thread, because a busy page would lose samples.
const REPORT_SAMPLES = 800;
const REPORT_MS = 100;
const DRIFT_MS_MAX = 400;
const SILENCE = new Float32Array(128);

class Ear extends Reflect.get(globalThis, 'AudioWorkletProcessor') {
  /** @type {number[]} */
  #samples = [];
  #clockMs = 0;

  /** @param {Float32Array[][]} inputs */
  process(inputs) {
    for (const sample of inputs[0]?.[0] ?? SILENCE) this.#samples.push(Math.round(32_000 * Math.max(-1, Math.min(1, sample))));
    if (this.#samples.length < REPORT_SAMPLES) return true;

    // The samples are a steadier clock than this callback. It also runs during silence, so only a stalled browser is late.
    const lateMs = Date.now() - this.#clockMs - REPORT_MS;
    const stalledSinceMs = this.#clockMs && lateMs > DRIFT_MS_MAX ? this.#clockMs : undefined;
    this.#clockMs += REPORT_MS + (Math.abs(lateMs) > DRIFT_MS_MAX ? lateMs : 0);
    this['port'].postMessage({ until_ms: this.#clockMs, samples: this.#samples.splice(0, REPORT_SAMPLES), stalled_since_ms: stalledSinceMs });
    return true;
  }
}

Reflect.get(globalThis, 'registerProcessor')('ear', Ear);

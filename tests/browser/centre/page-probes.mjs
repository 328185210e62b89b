// The functions that run in the desk's page to measure what its phone receives and plays.

/**
 * Reports what the phone plays, at 8 kHz. It reads the track itself, because Web Audio runs on a second clock, and
 * inserts silence whenever a busy machine delays one of the two.
 */
export function listen() {
  const REPORT_SAMPLES = 800;
  const STALL_MS = 100;
  const property = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, 'srcObject');
  let playback = { endMs: 0 };
  let reading = Promise.resolve();
  /** The Unix time of the frames' time zero, from the frame that was read soonest. */
  let epochMs = Infinity;

  Object.defineProperty(HTMLMediaElement.prototype, 'srcObject', {
    ...property,
    set(/** @type {MediaStream | null} */ stream) {
      property?.set?.call(this, stream);
      playback.endMs = Date.now();
      playback = { endMs: Infinity };
      // The ringtone comes from Web Audio, with that clock's timestamps.
      const track = stream?.getAudioTracks().find(({ label }) => label !== 'MediaStreamAudioDestinationNode');
      if (track) reading = read(track, playback).catch(console.error);
    },
  });

  /** @param {MediaStreamTrack} track @param {{ endMs: number }} period */
  async function read(track, period) {
    // The buffer holds ten seconds for a busy page.
    const frames = new (Reflect.get(window, 'MediaStreamTrackProcessor'))({ track, maxBufferSize: 1000 }).readable;
    // The previous track's last frames are reported first. One that is no longer played may never deliver another.
    await Promise.race([reading, new Promise((done) => setTimeout(done, 2000))]);

    /** @type {number[]} */
    const samples = [];
    let lastMs = Infinity;
    const report = (/** @type {number} */ stalledSinceMs = NaN) => Reflect.get(window, 'reportAudio')({
      until_ms: Math.round(epochMs + lastMs), samples: samples.splice(0), stalled_since_ms: Math.round(epochMs + stalledSinceMs) || undefined,
    });

    for await (const frame of frames) {
      const timeMs = frame.timestamp / 1000;
      epochMs = Math.min(epochMs, Date.now() - timeMs);
      // A track also delivers silence, so only a stalled browser leaves a pause between two frames.
      if (timeMs - lastMs > STALL_MS) report(lastMs);
      lastMs = timeMs;

      // The tones are below 4 kHz, so they need no filter.
      const plane = new Float32Array(frame.numberOfFrames);
      frame.copyTo(plane, { planeIndex: 0, format: 'f32-planar' });
      for (let index = 0; index < plane.length; index += frame.sampleRate / 8000) samples.push(Math.round(32_000 * (plane[index] ?? 0)));
      frame.close();
      if (epochMs + timeMs >= period.endMs) break;
      if (samples.length >= REPORT_SAMPLES) report();
    }
    if (samples.length) report();
  }
}

/** Logs what WebRTC has received, so that a gap can be traced to the network or to the browser. */
export function watchReception() {
  const counters = ['packetsReceived', 'packetsLost', 'jitter', 'concealedSamples', 'removedSamplesForAcceleration', 'insertedSamplesForDeceleration'];
  window.RTCPeerConnection = class extends RTCPeerConnection {
    #timer = setInterval(() => void this.#log(), 2000);

    async #log() {
      if (this.connectionState === 'closed') return clearInterval(this.#timer);
      const reports = await this.getStats();
      reports.forEach((it) => {
        if (it.type !== 'inbound-rtp') return;
        Reflect.get(window, 'logReception')([reports.get(it.codecId)?.mimeType, ...counters.map((key) => `${key}=${it[key]}`)].join(' '));
      });
    }
  };
}

// Computes the bars of a recording's waveform. Memory use does not depend on the length of the recording.
import type { CallRecording } from '../api/types.ts';
import { oggPieces } from './ogg-pieces.ts';
import { wavPieces } from './wav-pieces.ts';

/** The height of each bar from 0 to 1, for the customer's channel and the agent's. */
export type Peaks = readonly [customer: Float32Array, agent: Float32Array];

export const BARS = 300;
/** A longer recording keeps the outline of its speech, because decoding it would take minutes. */
export const DECODED_MS_MAX = 2 * 3_600_000;
const PIECE_MS = 30_000;
const SAMPLE_RATE_HZ = 8000;
const SPEECH_HEIGHT = 0.3;

/** Returns bars of equal height where the worker found speech. This needs no audio, so it is not audited. */
export function speechOutline({ timeline, started_at_ms, duration_ms }: CallRecording): Peaks {
  const peaks: Peaks = [new Float32Array(BARS), new Float32Array(BARS)];
  const barAt = (atMs: number): number => Math.max(0, (atMs - started_at_ms) / duration_ms * BARS);
  for (const span of timeline.filter(({ kind }) => kind === 'RECORDING_SPAN_KIND_SPEECH')) {
    peaks[span.channel === 'RECORDING_CHANNEL_CUSTOMER' ? 0 : 1].fill(SPEECH_HEIGHT, Math.floor(barAt(span.from_ms)), Math.ceil(barAt(span.until_ms)));
  }
  return peaks;
}

/** Decodes a recording piece by piece. After each piece it yields the waveform so far, followed by the outline of the rest. */
export async function* decodePeaks(recording: CallRecording, file: ReadableStream<Uint8Array>): AsyncGenerator<Peaks> {
  const [decoder, peaks] = [new OfflineAudioContext(2, 1, SAMPLE_RATE_HZ), speechOutline(recording)];
  const pieces = recording.format === 'wav' ? wavPieces : oggPieces;
  for await (const { bytes, fromMs, untilMs } of pieces(file, PIECE_MS)) {
    const audio = await decoder.decodeAudioData(bytes.buffer);
    const [firstBar, lastBar] = [fromMs / recording.duration_ms * BARS, untilMs / recording.duration_ms * BARS];
    peaks.forEach((bars, channel) => addPeaks(bars, audio.getChannelData(channel), firstBar, lastBar));
    yield [...peaks];
  }
}

/** Spreads samples over a range of bars. A bar that the range begins inside keeps the previous piece's peak. */
export function addPeaks(bars: Float32Array, samples: Float32Array, fromBar: number, untilBar: number): void {
  const samplesPerBar = samples.length / (untilBar - fromBar);
  for (let bar = Math.floor(fromBar); bar < Math.min(untilBar, bars.length); bar += 1) {
    let peak = 0;
    const end = Math.min(samples.length, (bar + 1 - fromBar) * samplesPerBar);
    for (let index = Math.max(0, Math.ceil((bar - fromBar) * samplesPerBar)); index < end; index += 1) peak = Math.max(peak, Math.abs(samples[index] ?? 0));
    // The square root keeps quiet speech visible.
    bars[bar] = Math.max(Math.min(1, Math.sqrt(peak)), bar < fromBar ? bars[bar] ?? 0 : 0);
  }
}

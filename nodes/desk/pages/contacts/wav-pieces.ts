// Splits a recording's G.711 WAV stream into short files that can be decoded one at a time.
import { concatenate, type AudioPiece } from './ogg-pieces.ts';

/** A recording's header has the chunks `fmt`, `fact` and `data`, in that order. */
const HEADER_BYTES = 58;
const RIFF_SIZE_OFFSET = 4;
const SAMPLE_COUNT_OFFSET = 46;
const DATA_SIZE_OFFSET = 54;
/** Each of the two channels has one byte per sample, at 8 kHz. */
const CHANNELS = 2;
const BYTES_PER_MS = 8 * CHANNELS;

/** Yields pieces of `lengthMs`, and a shorter last one. */
export async function* wavPieces(stream: ReadableStream<Uint8Array>, lengthMs: number): AsyncGenerator<AudioPiece> {
  const reader = stream.getReader();
  const pieceBytes = HEADER_BYTES + lengthMs * BYTES_PER_MS;
  // The header stays at the start of the unread bytes.
  let unread = new Uint8Array();
  let fromMs = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    unread = concatenate([unread, chunk.value]);
    for (; unread.length >= pieceBytes; fromMs += lengthMs) {
      yield piece(unread.slice(0, pieceBytes), fromMs);
      unread = concatenate([unread.subarray(0, HEADER_BYTES), unread.subarray(pieceBytes)]);
    }
  }
  if (unread.length > HEADER_BYTES) yield piece(unread, fromMs);
}

/** Corrects the sizes in the header. */
function piece(bytes: Uint8Array<ArrayBuffer>, fromMs: number): AudioPiece {
  const header = new DataView(bytes.buffer);
  const dataBytes = bytes.length - HEADER_BYTES;
  header.setUint32(RIFF_SIZE_OFFSET, bytes.length - 8, true);
  header.setUint32(SAMPLE_COUNT_OFFSET, dataBytes / CHANNELS, true);
  header.setUint32(DATA_SIZE_OFFSET, dataBytes, true);
  return { bytes, fromMs, untilMs: fromMs + dataBytes / BYTES_PER_MS };
}

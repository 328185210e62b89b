// Splits an Ogg Opus stream (RFC 3533, RFC 7845) into short files that can be decoded one at a time.

export interface AudioPiece {
  /** A complete file: the stream's headers and some of its audio. */
  bytes: Uint8Array<ArrayBuffer>;
  fromMs: number;
  untilMs: number;
}

const PAGE_HEADER_BYTES = 27;
const GRANULE_OFFSET = 6;
/** Ogg Opus counts samples at 48 kHz. */
const GRANULES_PER_MS = 48;
/** The identification header and the comment header of a recording each have one page. */
const HEADER_PAGES = 2;

/** Yields pieces of about `lengthMs`. It relies on recordings having no packets that span pages. */
export async function* oggPieces(stream: ReadableStream<Uint8Array>, lengthMs: number): AsyncGenerator<AudioPiece> {
  const pages: Uint8Array[] = [];
  let [fromMs, untilMs] = [0, 0];
  for await (const page of oggPages(stream)) {
    pages.push(page);
    untilMs = Number(new DataView(page.buffer, page.byteOffset).getBigUint64(GRANULE_OFFSET, true)) / GRANULES_PER_MS;
    if (untilMs - fromMs < lengthMs) continue;
    yield { bytes: concatenate(pages), fromMs, untilMs };
    [pages.length, fromMs] = [HEADER_PAGES, untilMs];
  }
  if (pages.length > HEADER_PAGES) yield { bytes: concatenate(pages), fromMs, untilMs };
}

async function* oggPages(stream: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  let unread = new Uint8Array();
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    unread = concatenate([unread, chunk.value]);
    for (let size = pageSize(unread); size <= unread.length; size = pageSize(unread)) {
      yield unread.subarray(0, size);
      unread = unread.subarray(size);
    }
  }
}

/** Returns the size of the first page. If the page is incomplete, the result exceeds the length of `bytes`. */
function pageSize(bytes: Uint8Array): number {
  const headerSize = PAGE_HEADER_BYTES + (bytes[PAGE_HEADER_BYTES - 1] ?? 0);
  return bytes.subarray(PAGE_HEADER_BYTES, headerSize).reduce((size, segment) => size + segment, headerSize);
}

export function concatenate(parts: Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

// Unit tests of the contact filters, the waveform and the values of evaluations.
import assert from 'node:assert/strict';
import test from 'node:test';
import { filterErrors, readFilters, searchRequest } from '../../nodes/desk/pages/contacts/contact-filters.ts';
import { oggPieces } from '../../nodes/desk/pages/contacts/ogg-pieces.ts';
import { wavPieces } from '../../nodes/desk/pages/contacts/wav-pieces.ts';
import { addPeaks } from '../../nodes/desk/pages/contacts/waveform-peaks.ts';
import { intervalStarts, parseOffset } from '../../nodes/desk/pages/quality/evaluation-values.ts';

const filtersOf = (/** @type {string} */ query) => readFilters(new URLSearchParams(query));

test('a date in the URL selects that whole day, and durations include what rounds to their limits', () => {
  const { from, until, min_duration_ms, max_duration_ms } = searchRequest(filtersOf('date=2026-05-31&min=60&max=60'));
  assert.deepEqual([from, until, min_duration_ms, max_duration_ms], ['2026-05-31', '2026-06-01', 59_500, 60_499]);
});

test('a report’s interval ends with a change of the dates, and its figure with a second owner', () => {
  const [start, end] = ['2026-05-31T09:00:00.000Z', '2026-05-31T09:30:00.000Z'];
  const link = `figure=answered&queue=sales&start=${Date.parse(start)}&end=${Date.parse(end)}`;
  const summary = (/** @type {string} */ query) => {
    const { figure, from, until } = searchRequest(filtersOf(query));
    return [figure, from, until];
  };
  assert.deepEqual(summary(`${link}&date=2026-05-31`), ['answered', start, end]);
  assert.deepEqual(summary(`${link}&date=2026-05-30&agent=anna`), ['', '2026-05-30', '2026-05-31']);
  assert.equal(filtersOf('figure=abandoned&team=north').figure, '');
});

test('malformed filters are dropped, and contradictory ones are errors', () => {
  assert.deepEqual(filtersOf('direction=constructor&outcome=x&min=-1&max=1e9&from=2026-02-30&to=0020-01-01'), filtersOf(''));
  assert.deepEqual(Object.keys(filterErrors(filtersOf('min=10&max=9&from=2026-05-02&to=2026-05-01'))), ['max', 'to']);
});

/** Returns an Ogg page of 330 bytes that ends at a time. @param {number} seconds @param {number} filler */
function page(seconds, filler) {
  const bytes = Buffer.alloc(330, filler);
  bytes.writeBigUInt64LE(BigInt(seconds * 48_000), 6);
  bytes.set([2, 255, 46], 26);
  return bytes;
}

test('an Ogg stream is split into pieces that each start with the headers, however its bytes arrive', async () => {
  const pages = [0, 0, 2, 4, 6, 8, 9].map(page);
  const file = Buffer.concat(pages);
  for (const size of [1, 28, 331, file.length]) {
    const chunks = Array.from({ length: Math.ceil(file.length / size) }, (_, index) => file.subarray(index * size, (index + 1) * size));
    const pieces = [];
    for await (const { bytes, fromMs, untilMs } of oggPieces(ReadableStream.from(chunks), 4000)) pieces.push([fromMs, untilMs, Buffer.from(bytes)]);
    const piece = (/** @type {number} */ first) => Buffer.concat([...pages.slice(0, 2), ...pages.slice(first, first + 2)]);
    assert.deepEqual(pieces, [[0, 4000, piece(2)], [4000, 8000, piece(4)], [8000, 9000, piece(6)]]);
  }
});

test('a WAV stream is split into pieces whose headers have their own sizes, however its bytes arrive', async () => {
  const file = Buffer.from(Array.from({ length: 58 + 5 * 16 }, (_, index) => index));
  for (const size of [1, 59, file.length]) {
    const chunks = Array.from({ length: Math.ceil(file.length / size) }, (_, index) => file.subarray(index * size, (index + 1) * size));
    const pieces = [];
    for await (const { bytes, fromMs, untilMs } of wavPieces(ReadableStream.from(chunks), 2)) {
      const piece = Buffer.from(bytes);
      assert.deepEqual(piece.subarray(8, 46), file.subarray(8, 46));
      assert.deepEqual(piece.subarray(58), file.subarray(58 + fromMs * 16, 58 + untilMs * 16));
      pieces.push([fromMs, untilMs, ...[4, 46, 54].map((offset) => piece.readUInt32LE(offset))]);
    }
    assert.deepEqual(pieces, [[0, 2, 82, 16, 32], [2, 4, 82, 16, 32], [4, 5, 66, 8, 16]]);
  }
});

test('a bar that two pieces share shows the higher peak, and decoded silence replaces the outline', () => {
  const bars = new Float32Array(3).fill(0.75);
  addPeaks(bars, Float32Array.of(0, 0, -1), 0, 1.5);
  addPeaks(bars, Float32Array.of(0, 0.25, 0), 1.5, 3);
  assert.deepEqual([...bars], [0, 1, 0.5]);
});

test('a note’s time has minutes and seconds, and optionally hours', () => {
  assert.deepEqual(['1:35', ' 1:00:05 ', '90:00'].map(parseOffset), [95_000, 3_605_000, 5_400_000]);
  for (const text of ['', '95', '1:5', '1:60', '1:75:00', '-1:00']) assert.equal(parseOffset(text), undefined, text);
});

test('a trend has every interval that overlaps the period', () => {
  assert.deepEqual(intervalStarts('2026-05-31', '2026-06-08', 'week'), ['2026-05-25', '2026-06-01', '2026-06-08']);
  assert.deepEqual(intervalStarts('2026-05-31', '2026-06-08', 'month'), ['2026-05-01', '2026-06-01']);
});

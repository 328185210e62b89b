// Tests the highlighting, the search filters and the links of transcripts, and the speech on the agent's call card.
import assert from 'node:assert/strict';
import test from 'node:test';
import { incomingCallDetails } from '../../nodes/desk/pages/agent/call-details.ts';
import { hitRoute, readSearchHit, readTranscriptFilters, transcriptSearchRequest } from '../../nodes/desk/pages/transcripts/search-filters.ts';
import { segmentAt, splitAtMatches } from '../../nodes/desk/pages/transcripts/transcript-text.ts';

/** Puts the matches in brackets. @param {string} text @param {string[]} words */
const marked = (text, words) => splitAtMatches(text, words).map((part) => (part.isMatch ? `[${part.text}]` : part.text)).join('');

test('only whole words are highlighted, in any case and alphabet', () => {
  assert.equal(marked('Cancel it, cancel! No cancellation.', ['cancel']), '[Cancel] it, [cancel]! No cancellation.');
  assert.equal(marked('Счёт и пересчёт счёта', ['счёт']), '[Счёт] и пересчёт счёта');
  assert.equal(marked("I don't, Don", ['don', "don't"]), "I [don't], [Don]");
});

test('words are not patterns, and the text is never changed', () => {
  assert.equal(marked('<b>a.c</b> abc (x', ['a.c', '(x', '[', '\\', '']), '<b>[a.c]</b> abc [(x]');
  assert.deepEqual(splitAtMatches('plain', ['']), [{ text: 'plain', isMatch: false }]);
});

test('the current segment is the last one that has begun', () => {
  const segments = [{ offset_ms: 1000 }, { offset_ms: 4000 }];
  assert.deepEqual([0, 999.5, 3000, 4000, 9000].map((offsetMs) => segmentAt(segments, offsetMs)), [-1, 0, 0, 1, 1]);
});

test('a search includes its last day, accepts typographic quotes and ignores malformed filters', () => {
  const filters = readTranscriptFilters(new URLSearchParams({ query: ' „nicht gut“ ', speaker: 'constructor', source: 'voicemail', from: 'x', to: '2030-12-31' }));
  assert.deepEqual(transcriptSearchRequest(filters), { query: '"nicht gut"', speaker: '', source: 'voicemail', category: '', agent: '', queue: '', from: '', until: '2031-01-01' });
});

test('a hit leads to its time in the call, also for a call ID above 2^53', () => {
  const segments = [{ offset_ms: 500, highlights: ['cancel'] }, { offset_ms: 7000, highlights: ['cancel', 'cancelled'] }];
  const transcript = /** @type {any} */ ({ source: 'recording', call_id: '18446744073709551614', started_at_ms: 1_000_000, segments });
  const [path, query] = hitRoute(transcript, transcript.segments[1]);
  assert.deepEqual([path, readSearchHit(new URLSearchParams(query))], [['contacts', 'fffffffffffffffe'], { atMs: 1_007_000, highlights: 'cancel cancelled' }]);
  assert.deepEqual(hitRoute({ ...transcript, source: 'voicemail', call_id: 255 }, transcript.segments[0]), [['contacts', '00000000000000ff'], {}]);
});

test('the call card begins with what the caller said', () => {
  const call = /** @type {any} */ ({ kept: ['tier=gold', 'speech-intent=billing', 'speech-text=is 1=1?'], steps: [] });
  assert.deepEqual(incomingCallDetails(call, undefined, undefined), [['Caller said', 'is 1=1?'], ['Intent', 'billing'], ['tier', 'gold']]);
});

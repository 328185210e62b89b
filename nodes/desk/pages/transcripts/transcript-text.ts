// Finds words and positions in a transcript.
import type { TranscriptSegment } from '../api/types.ts';

export interface TextPart {
  text: string;
  isMatch: boolean;
}

/** Splits a text into the parts that equal one of `words`, regardless of case, and the parts between them. Only whole words match. */
export function splitAtMatches(text: string, words: readonly string[]): TextPart[] {
  const patterns = words.filter(Boolean).sort((left, right) => right.length - left.length).map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  // `\b` knows only ASCII letters. `split` returns the captured words at the odd indexes.
  const parts = patterns.length ? text.split(new RegExp(`(?<![\\p{L}\\p{N}])(${patterns.join('|')})(?![\\p{L}\\p{N}])`, 'iu')) : [text];
  return parts.map((part, index) => ({ text: part, isMatch: index % 2 === 1 })).filter((part) => part.text);
}

/** Returns the index of the last segment that has begun at `offsetMs`, or -1 before the first. */
export function segmentAt(segments: readonly Pick<TranscriptSegment, 'offset_ms'>[], offsetMs: number): number {
  // An audio element rounds the position to which it seeks.
  return segments.findLastIndex((segment) => segment.offset_ms <= offsetMs + 1);
}

// The filters of the transcript search, and the links from its results, as they appear in the URL.
import type { SearchTranscriptsRequest, Transcript, TranscriptSegment } from '../api/types.ts';
import { readDate } from '../contacts/contact-filters.ts';
import { addDays } from '../ui/days.ts';
import { sources, speakers } from './messages.ts';

/** `from` and `to` are dates, and `to` is included. */
export type TranscriptFilters = Record<'query' | 'speaker' | 'source' | 'category' | 'agent' | 'queue' | 'from' | 'to', string>;

/** The place in a call to which a search result leads. */
export interface SearchHit {
  /** Unix milliseconds, or 0 if the call was not opened from a search result. */
  atMs: number;
  /** The matching words, separated by spaces. */
  highlights: string;
}

/** Reads the filters and drops malformed values. */
export function readTranscriptFilters(parameters: URLSearchParams): TranscriptFilters {
  const text = (name: string): string => parameters.get(name)?.trim() ?? '';
  const choice = (name: string, choices: object): string => (Object.hasOwn(choices, text(name)) ? text(name) : '');
  return {
    query: text('query'), speaker: choice('speaker', speakers), source: choice('source', sources), category: text('category'), agent: text('agent'), queue: text('queue'),
    from: readDate(text('from')), to: readDate(text('to')),
  };
}

export function transcriptSearchRequest({ query, to, ...rest }: TranscriptFilters): Partial<SearchTranscriptsRequest> {
  // Phones and German or Russian keyboards type other quotation marks than the one that marks a phrase.
  return { ...rest, query: query.replace(/[“”„«»]/g, '"'), until: to && addDays(to, 1) };
}

/** Returns the path and the query of the link to a transcript's contact. With a segment of a recording, the link leads to that segment. */
export function hitRoute(transcript: Transcript, segment?: TranscriptSegment): [path: string[], query: Record<string, string>] {
  const path = ['contacts', BigInt(transcript.call_id).toString(16).padStart(16, '0')];
  if (!segment || transcript.source !== 'recording') return [path, {}];
  const words = new Set(transcript.segments.flatMap(({ highlights }) => highlights));
  return [path, { at: String(transcript.started_at_ms + segment.offset_ms), highlight: [...words].join(' ') }];
}

export function readSearchHit(parameters: URLSearchParams): SearchHit {
  return { atMs: Number(parameters.get('at')) || 0, highlights: parameters.get('highlight') ?? '' };
}

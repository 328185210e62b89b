// The speaker and the text of a transcript's segment.
import type { VNode } from 'preact';
import type { TranscriptSegment } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import type { Names } from '../ui/names.ts';
import { speakers } from './messages.ts';
import { splitAtMatches } from './transcript-text.ts';

export function SpeakerName({ segment: { speaker, party }, names }: { segment: TranscriptSegment, names: Names }): VNode {
  return <b class="transcripts-speaker" data-speaker={speaker}>{(speaker === 'agent' && names.agent(party)) || labelOf(speakers, speaker)}</b>;
}

export function HighlightedText({ text, words }: { text: string, words: readonly string[] }): VNode {
  return <>{splitAtMatches(text, words).map((part, index) => (part.isMatch ? <mark key={index}>{part.text}</mark> : part.text))}</>;
}

// The live transcript of a call. Its agent also gets suggested replies, and a summary after a transfer.
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { can, decimalCallId } from '../api/client.ts';
import type { DeskCall, TranscriptSegment } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { SpeakerName } from '../transcripts/segment-parts.tsx';
import { errorMessage } from '../ui/errors.tsx';
import { formatDuration } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { useLiveTranscript } from './live-transcript.ts';
import { t } from './messages.ts';
import { SuggestedReplies } from './suggested-replies.tsx';
import { HandoverSummary } from './summary-views.tsx';

/** The list follows new turns while it is scrolled to within this many pixels of its end. */
const FOLLOW_PIXELS = 24;

export default function CallAssist({ call, isOwn }: { call: DeskCall, isOwn: boolean }): VNode | null {
  const [{ session }, names] = [useApp(), useNames()];
  const { transcript, error } = useLiveTranscript(call.call, `${call.recording_state} ${call.queue} ${call.state} ${call.agent}`);
  if (!transcript && !error) return null;

  const { segments = [], categories = [] } = transcript ?? {};
  const problem = error ? errorMessage(error) : transcript?.problem;
  const source = { call_id: decimalCallId(call.call) };
  const isAssisted = isOwn && can(session, 'Assist/SuggestSummary');
  const firstAgent = segments.find(({ speaker, party }) => speaker === 'agent' && party)?.party;
  return (
    <section class="card assist-call" aria-label={t.liveTranscript}>
      <header>
        <h2>{t.liveTranscript}</h2>
        {categories.map((category) => <span key={category} class="badge info">{names.of('Category', category)}</span>)}
      </header>
      {(error ?? problem) && <p class="warning-box" role="status">{t.delayed} <small>({problem})</small></p>}
      {isAssisted && firstAgent && firstAgent !== session.name && <HandoverSummary key={call.agent} source={source} />}
      {segments.length > 0 ? <Segments segments={segments} /> : <p class="muted">{t.nothingSaid}</p>}
      {segments.length > 0 && <small class="muted">{transcript?.has_gaps && t.hasGaps} {segments.at(-1)?.text.includes('[redacted]') && t.numbersLater}</small>}
      {isAssisted && <SuggestedReplies source={source} request={segments.findLast(({ speaker }) => speaker === 'customer')?.offset_ms} />}
    </section>
  );
}

function Segments({ segments }: { segments: TranscriptSegment[] }): VNode {
  const names = useNames();
  const list = useRef<HTMLDivElement>(null);
  const isFollowing = useRef(true);
  useLayoutEffect(() => {
    if (isFollowing.current) list.current?.scrollTo({ top: list.current.scrollHeight });
  }, [segments]);
  // A screen reader must not talk over the caller, so the list announces nothing.
  return (
    <div ref={list} class="assist-segments" role="log" aria-live="off" aria-label={t.liveTranscript} tabIndex={0}
      onScroll={({ currentTarget: { scrollTop, clientHeight, scrollHeight } }) => { isFollowing.current = scrollTop + clientHeight >= scrollHeight - FOLLOW_PIXELS; }}>
      <ol class="transcripts-segments">
        {segments.map((segment, index) => (
          <li key={index}><span class="muted">{formatDuration(segment.offset_ms)}</span><SpeakerName segment={segment} names={names} /><p dir="auto">{segment.text}</p></li>
        ))}
      </ol>
    </div>
  );
}

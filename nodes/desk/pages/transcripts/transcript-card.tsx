// The transcripts of a call's recordings. They follow the player, and a click on a segment plays it.
import type { VNode } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import type { CallRecording, TranscriptSegment } from '../api/types.ts';
import { isReady, type CallPlayback } from '../contacts/playback.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatDuration } from '../ui/format.ts';
import { useChanges } from '../ui/hooks.ts';
import { useNames } from '../ui/names.ts';
import { t } from './messages.ts';
import { HighlightedText, SpeakerName } from './segment-parts.tsx';
import { useTranscript } from './transcript-query.ts';
import { segmentAt } from './transcript-text.ts';

/** After the user has scrolled, the list does not follow the player for this long. */
const FOLLOW_PAUSE_MS = 5000;

interface TranscriptProps {
  call: CallPlayback;
  /** The words to highlight, separated by spaces. */
  highlights?: string;
}

export function TranscriptCards(props: TranscriptProps): VNode | null {
  const { session } = useApp();
  if (!can(session, 'Transcripts/GetRecordingTranscript')) return null;
  return <>{props.call.recordings.data?.filter(isReady).map((recording) => <TranscriptCard key={recording.id} {...props} recording={recording} />)}</>;
}

function TranscriptCard(props: TranscriptProps & { recording: CallRecording }): VNode | null {
  const query = useTranscript(() => rpc('Transcripts/GetRecordingTranscript', { id: props.recording.id }));
  if (!query.data && !query.error) return null;
  return (
    <section class="card" aria-label={t.transcript}>
      <h2>{t.transcript}</h2>
      <QueryResult query={query}>
        {(transcript) => {
          if (!transcript) return null;
          if (transcript.state === 'pending') return <p class="info-box" role="status"><span>{t.pending} {t.needsEngine}</span><Button onClick={query.reload}>{t.checkAgain}</Button></p>;
          if (transcript.state === 'failed') return <p class="warning-box" role="status">{t.failed} {transcript.error}</p>;
          if (!transcript.segments.length) return <p class="muted">{t.noSpeech}</p>;
          return <><Segments {...props} segments={transcript.segments} /><p class="field-help">{t.mayContainErrors}</p></>;
        }}
      </QueryResult>
    </section>
  );
}

function Segments({ call: { playback, startMs }, recording, segments, highlights = '' }: TranscriptProps & { recording: CallRecording, segments: TranscriptSegment[] }): VNode {
  const names = useNames();
  useChanges(playback);
  const audioStartMs = recording.started_at_ms;
  const current = playback.current?.id === recording.id ? segmentAt(segments, playback.positionMs - audioStartMs) : -1;
  const list = useRef<HTMLOListElement>(null);
  const scrolledAt = useRef(-Infinity);
  const pauseFollowing = (): void => { scrolledAt.current = performance.now(); };
  useLayoutEffect(() => {
    const item = list.current?.children[current];
    if (!list.current || !(item instanceof HTMLElement) || performance.now() - scrolledAt.current < FOLLOW_PAUSE_MS) return;
    // `scrollIntoView` would also scroll the page, away from a form that the user is filling in.
    list.current.scrollTop = item.offsetTop - Math.max(0, list.current.clientHeight - item.offsetHeight) / 2;
  }, [current]);
  // The position changes several times a second, and a long call has thousands of segments.
  const items = useMemo(() => segments.map((segment, index) => {
    const atMs = audioStartMs + segment.offset_ms;
    const time = formatDuration(atMs - startMs);
    const onClick = (event: MouseEvent): void => {
      // Selecting text to copy it also ends with a click.
      if (event.target instanceof HTMLButtonElement || getSelection()?.isCollapsed !== false) playback.playAt(atMs);
    };
    return (
      <li key={index} aria-current={index === current || undefined} onClick={onClick}>
        <button type="button" class="plain" aria-label={t.playFrom(time)}>{time}</button>
        <SpeakerName segment={segment} names={names} />
        <p><HighlightedText text={segment.text} words={highlights.split(' ')} /></p>
      </li>
    );
  }), [segments, current, audioStartMs, startMs, playback, names, highlights]);
  return <ol ref={list} class="transcripts-segments transcripts-playable" onWheel={pauseFollowing} onTouchMove={pauseFollowing} onPointerDown={pauseFollowing}>{items}</ol>;
}

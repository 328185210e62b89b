// The text of a voicemail in a list. It is part of the agent's first page, so it does not import this folder's other messages.
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import type { VoicemailInfo } from '../api/types.ts';
import { defineMessages } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { Button } from '../ui/button.tsx';
import { useTranscript } from './transcript-query.ts';

const EXCERPT_CHARS_MAX = 160;
/** A voicemail of this age or younger may not have reached the history database yet. */
const RECENT_MS = 600_000;

const t = defineMessages({
  showAll: ['Show all', 'Alles anzeigen', 'Показать всё', 'Mostrar todo'],
  showLess: ['Show less', 'Weniger anzeigen', 'Свернуть', 'Mostrar menos'],
});

/** Shows nothing until the transcript is ready. A list can be long, so the transcript loads only when its row scrolls into view. */
export function VoicemailTranscript({ voicemail }: { voicemail: VoicemailInfo }): VNode | null {
  const { session } = useApp();
  const container = useRef<HTMLSpanElement>(null);
  const [hasAppeared, setAppeared] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && setAppeared(true));
    if (container.current) observer.observe(container.current);
    return () => observer.disconnect();
  }, []);
  if (!can(session, 'Transcripts/GetVoicemailTranscript')) return null;
  return <span ref={container} class="transcripts-voicemail">{hasAppeared && <VoicemailText key={voicemail.id} voicemail={voicemail} />}</span>;
}

function VoicemailText({ voicemail: { id, left_ms } }: { voicemail: VoicemailInfo }): VNode | null {
  const { data } = useTranscript(() => rpc('Transcripts/GetVoicemailTranscript', { id }), serverTime() - left_ms < RECENT_MS);
  const [isExpanded, setExpanded] = useState(false);
  const text = data?.segments.map((segment) => segment.text).join(' ');
  if (!text) return null;
  const isLong = text.length > EXCERPT_CHARS_MAX;
  return (
    <>
      <q>{isLong && !isExpanded ? `${text.slice(0, EXCERPT_CHARS_MAX).replace(/\s+\S*$/, '')}…` : text}</q>
      {isLong && <Button variant="plain" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>{isExpanded ? t.showLess : t.showAll}</Button>}
    </>
  );
}

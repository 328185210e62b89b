// Shows a call's timeline. An event that was recorded is a button that plays the recording from there.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { ContactRecord } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { formatDuration, formatTimeWithSeconds } from '../ui/format.ts';
import { useChanges, useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { useNames } from '../ui/names.ts';
import { contactTimeline, type TimelineEntry } from './call-timeline.ts';
import { isGenerated } from './demo-notice.tsx';
import { t } from './messages.ts';
import type { CallPlayback, Playback } from './playback.ts';

export function ContactTimeline({ contact, call }: { contact: ContactRecord, call: CallPlayback }): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const mayExplain = can(session, 'Admin/ExplainCall') && !isGenerated(contact) && contact.segments.some((segment) => segment.kind === 'ivr');
  // Only the nodes know the IVR steps, and only for a while. If they fail, the timeline shows the IVR as one entry.
  const events = useQuery(async () => (mayExplain ? (await rpc('Admin/ExplainCall', { call: contact.call_id })).records : []), [contact.call_id, mayExplain]);
  return <Timeline entries={contactTimeline(contact, events.data ?? [], call.recordings.data ?? [], names)} playback={call.playback} />;
}

export function Timeline({ entries, playback }: { entries: TimelineEntry[], playback?: Playback }): VNode {
  useChanges(playback);
  const startMs = entries[0]?.[0] ?? 0;
  const current = playback?.hasStarted ? entries.findLastIndex(([atMs]) => atMs <= playback.positionMs + 1) : -1;
  return (
    <section class="card" aria-label={t.timeline}>
      <h2>{t.timeline}</h2>
      <ol class="contacts-timeline">
        {entries.map(([atMs, text], index) => (
          <li key={index} aria-current={index === current || undefined}>
            <time class="muted">{formatTimeWithSeconds(atMs)}</time>
            <span class="muted">{formatDuration(atMs - startMs)}</span>
            {playback?.canPlayAt(atMs)
              ? <button type="button" class="plain" title={t.playFromHere} onClick={() => playback.playAt(atMs)}>{text}<Icon name="play" /></button>
              : <span>{text}</span>}
          </li>
        ))}
      </ol>
    </section>
  );
}

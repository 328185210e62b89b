// Shows why a call ended and how it sounded, with the figures of each leg and the SIP ladder of those that failed.
import type { VNode } from 'preact';
import type { ContactLeg, ContactRecord, LegAudio } from '../api/types.ts';
import { DataTable, type Column } from '../ui/data-table.tsx';
import { formatDuration, formatTimeWithSeconds } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import { t } from './leg-messages.ts';
import { audioFacts, endOf, ordinarySentences, partyOf, problemSentences } from './leg-sentences.ts';

export function LegsCard({ contact: { legs } }: { contact: ContactRecord }): VNode | null {
  const { agent } = useNames();
  if (!legs.length) return null;

  const columns: Column<ContactLeg>[] = [
    { title: t.party, render: (leg) => partyOf(leg, agent) },
    { title: t.end, render: endOf },
    { title: t.codec, render: (leg) => leg.codec },
    { title: t.fromParty, render: (leg) => describeAudio(leg.received) },
    { title: t.toParty, render: (leg) => describeAudio(leg.sent) },
    { title: t.roundTrip, render: (leg) => (leg.round_trip_ms ? `${leg.round_trip_ms} ms` : ''), numeric: true },
    { title: t.failovers, render: (leg) => leg.failovers || '', numeric: true },
  ];
  return (
    <section class="card contacts-legs" aria-label={t.connection}>
      <h2>{t.connection}</h2>
      {problemSentences(legs, agent).map((sentence) => <p key={sentence} class="warning-box">{sentence}</p>)}
      <p>{ordinarySentences(legs, agent).join(' ')}</p>
      <details>
        <summary>{t.allLegs}</summary>
        <DataTable label={t.allLegs} rows={legs} rowKey={(leg) => String(leg.leg)} columns={columns} />
      </details>
      {legs.filter((leg) => leg.sip_messages.length).map((leg) => <SipLadder key={leg.leg} leg={leg} party={partyOf(leg, agent)} />)}
    </section>
  );
}

function describeAudio(audio: LegAudio | undefined): string {
  if (!audio) return '';
  const jitter = audio.jitter_ms === undefined ? [] : [t.jitter(audio.jitter_ms)];
  const silence = audio.no_audio_ms ? [t.noAudioFor(formatDuration(audio.no_audio_ms))] : [];
  return [...audioFacts(audio), ...jitter, ...silence].join(', ') || t.notReported;
}

function SipLadder({ leg, party }: { leg: ContactLeg, party: string }): VNode {
  return (
    <details>
      <summary>{t.sipMessages(party)}</summary>
      <ol class="contacts-timeline">
        {leg.sip_messages.map(({ at_ms, sent, method, status, times }, index) => (
          <li key={index}>
            <time class="muted">{formatTimeWithSeconds(at_ms)}</time>
            <span class="muted">{sent ? 'Cordboard →' : 'Cordboard ←'}</span>
            <span>{status ? `${status} (${method})` : method}{times > 1 && ` ×${times}`}</span>
          </li>
        ))}
      </ol>
    </details>
  );
}

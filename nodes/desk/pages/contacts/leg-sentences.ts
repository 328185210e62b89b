// Says in sentences why a call ended, failed or sounded bad.
import type { ContactLeg, LegAudio } from '../api/types.ts';
import { labelOf, locale } from '../i18n.ts';
import { formatDuration, formatTimeWithSeconds } from '../ui/format.ts';
import { dropCauses, endCauses, refusals, roles, t } from './leg-messages.ts';

/** Returns an agent's display name. */
type AgentName = (name: string) => string;
type Ending = Pick<ContactLeg, 'drop_cause' | 'end_cause' | 'sip_status' | 'q850_cause'>;

/** A shorter time without audio does not make a leg poor. */
const NO_AUDIO_MS_MIN = 5_000;
/** A shorter round trip hardly affects the MOS. */
const ROUND_TRIP_MS_MIN = 200;

const STATUS_REFUSALS: Record<number, string> = {
  403: refusals.forbidden, 404: refusals.unknownNumber, 410: refusals.unknownNumber, 484: refusals.unknownNumber, 604: refusals.unknownNumber,
  480: refusals.unavailable, 415: refusals.media, 488: refusals.media, 606: refusals.media, 603: refusals.declined, 607: refusals.blocked, 608: refusals.blocked,
};
const UNKNOWN_NUMBER_CAUSES = [1, 22, 28];

export const formatMos = (mos: number): string => mos.toLocaleString(locale, { minimumFractionDigits: 1, maximumFractionDigits: 1 });
const formatShare = (part: number, whole: number): string => (part / (whole || 1)).toLocaleString(locale, { style: 'percent', maximumFractionDigits: 1 });

export function partyOf({ agent, role, trunk }: Pick<ContactLeg, 'agent' | 'role' | 'trunk'>, agentName: AgentName): string {
  const name = agent ? agentName(agent) : labelOf(roles, role);
  return trunk ? `${name} (${t.trunk} ${trunk})` : name;
}

/** Returns why a leg ended, with its SIP status and its Q.850 cause. */
export function endOf({ drop_cause, sip_status, q850_cause, end_cause }: Ending): string {
  const refusal = UNKNOWN_NUMBER_CAUSES.includes(q850_cause) ? refusals.unknownNumber : STATUS_REFUSALS[sip_status];
  const why = drop_cause ? labelOf(dropCauses, drop_cause) : refusal ?? labelOf(endCauses, end_cause);
  const codes = [sip_status >= 300 && `SIP ${sip_status}`, q850_cause > 0 && `Q.850 ${q850_cause}`].filter(Boolean);
  return codes.length ? `${why} (${codes.join(', ')})` : why;
}

/** Returns the figures of one direction. */
export function audioFacts({ packets, lost, late, mos, worst_mos, worst_at_ms }: LegAudio): string[] {
  const hadWorseInterval = mos !== undefined && worst_mos !== undefined && worst_mos < mos - 0.2;
  return [
    mos === undefined ? '' : `MOS ${formatMos(mos)}`,
    hadWorseInterval ? t.worst(formatMos(worst_mos), formatTimeWithSeconds(worst_at_ms)) : '',
    lost ? t.lost(formatShare(lost, packets)) : '',
    late ? t.late(formatShare(late, packets)) : '',
  ].filter(Boolean);
}

/** Returns a sentence for each thing that went wrong on the legs. */
export function problemSentences(legs: ContactLeg[], agentName: AgentName): string[] {
  const sentences = legs.flatMap((leg) => {
    const party = partyOf(leg, agentName);
    return [
      leg.problem === 'dropped' ? t.wasDropped(party, formatTimeWithSeconds(leg.ended_at_ms), endOf(leg)) : '',
      leg.problem === 'failed' ? t.notConnected(party, endOf(leg)) : '',
      audioSentence(leg, leg.received, (time) => t.sentNoAudio(party, time), (facts) => t.soundedBad(party, facts)),
      audioSentence(leg, leg.sent, (time) => t.gotNoAudio(party, time), (facts) => t.heardBadly(party, facts)),
    ];
  });
  return [...new Set(sentences)].filter(Boolean);
}

/** Returns who hung up last, and that the audio was good if it was. */
export function ordinarySentences(legs: ContactLeg[], agentName: AgentName): string[] {
  const hangUps = legs.filter((leg) => ['hangup', 'cancelled'].includes(leg.end_cause) && !leg.drop_cause && leg.role !== 'supervisor');
  const last = hangUps.sort((left, right) => left.ended_at_ms - right.ended_at_ms).at(-1);
  const rated = legs.flatMap((leg) => [leg.received, leg.sent]).filter((audio) => audio?.mos !== undefined || audio?.poor);
  const isGood = rated.length > 0 && !rated.some((audio) => audio?.poor) && !legs.some((leg) => leg.drop_cause);
  return [last ? t.hungUp(partyOf(last, agentName)) : '', isGood ? t.goodAudio : ''].filter(Boolean);
}

function audioSentence(leg: ContactLeg, audio: LegAudio | undefined, missing: (time: string) => string, bad: (facts: string) => string): string {
  if (!audio?.poor) return '';
  if (audio.no_audio_ms >= NO_AUDIO_MS_MIN) return missing(formatDuration(audio.no_audio_ms));
  return bad([...audioFacts(audio), ...leg.round_trip_ms >= ROUND_TRIP_MS_MIN ? [t.delay(leg.round_trip_ms)] : []].join(', '));
}

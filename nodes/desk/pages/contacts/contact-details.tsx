// The page of one ended contact: its recording, legs, transcript, timeline, details, dispositions, script answers, text messages and evaluations.
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { ApiError, can, decimalCallId, rpc } from '../api/client.ts';
import type { CallExplanation, ContactDisposition, ContactRecord, Session } from '../api/types.ts';
import { ConfirmedSummaries } from '../assist/summary-views.tsx';
import { channelLabels } from '../conversations/channels.tsx';
import { conversationRoute } from '../conversations/conversation-id.ts';
import { labelOf } from '../i18n.ts';
import { ContactEvaluations } from '../quality/contact-evaluations.tsx';
import { metricTitles } from '../reports/metric-labels.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { canMonitor } from '../shell/sections.ts';
import { ContactMessages } from '../sms/contact-messages.tsx';
import { ConversationCard } from '../transcripts/conversation-card.tsx';
import type { SearchHit } from '../transcripts/search-filters.ts';
import { TranscriptCards } from '../transcripts/transcript-card.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { formatDateTime, formatRoundedDuration } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { callTimeline, contactTimeline } from './call-timeline.ts';
import { channelOf } from './channel-choice.ts';
import { callerName } from './contact-list.tsx';
import { ContactTranscript } from './contact-transcript.tsx';
import { isGenerated } from './demo-notice.tsx';
import { LegsCard } from './legs-card.tsx';
import { directions, t } from './messages.ts';
import { useCallPlayback } from './playback.ts';
import { RecordingCard } from './recording-card.tsx';
import { ResultBadge } from './result-badge.tsx';
import { ContactTimeline, Timeline } from './timeline.tsx';

type FoundCall = { contact?: ContactRecord, explanation?: CallExplanation };

export function ContactDetails({ callId, contactId, hit, backRoute }: { callId: string, contactId: number, hit: SearchHit, backRoute: string }): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const query = useQuery(() => findCall(session, callId, contactId), [callId, contactId]);
  const { contact, explanation } = query.data ?? {};
  const party = contact && (contact.direction === 'outbound' ? contact.number : callerName(contact, names));
  const textTitle = contact?.conversation_id ? `${channelLabels[channelOf(contact.channel)]}: ${names.of('Inbox', contact.inbox)}` : undefined;
  const title = textTitle ?? party ?? (explanation?.info ? explanation.info.caller || t.unknownCaller : t.callDetails);
  return (
    <>
      <div class="page-header">
        <a class="button" href={backRoute}><Icon name="left" />{t.contacts}</a>
        <h1>{title}</h1>
        {contact?.direction === 'inbound' && contact.caller && <a href={routeTo(['contacts'], { caller: contact.caller })}>{t.otherCalls}</a>}
        {contact?.conversation_id && canMonitor(session) && <a href={conversationRoute(decimalCallId(contact.conversation_id))}>{t.wholeConversation}</a>}
      </div>
      <QueryResult query={query}>
        {() => {
          if (contact?.conversation_id) return <TextContact contact={contact} />;
          if (contact) return <StoredContact contact={contact} hit={hit} onChanged={query.reload} />;
          return explanation ? <Timeline entries={callTimeline(explanation.records, names)} /> : <p class="warning-box" role="alert">{t.notFound}</p>;
        }}
      </QueryResult>
    </>
  );
}

/** Looks in the history database first. The nodes also know calls that have not reached it. */
async function findCall(session: Session, callId: string, contactId: number): Promise<FoundCall> {
  const ignoreAbsence = (error: unknown): undefined => {
    if (error instanceof ApiError && ['NotFound', 'InvalidArgument', 'FailedPrecondition', 'PermissionDenied'].includes(error.code)) return undefined;
    throw error;
  };
  const contact = await rpc('History/GetContact', { call_id: callId, contact_id: contactId }).catch(ignoreAbsence);
  if (contact || !can(session, 'Admin/ExplainCall')) return { contact };
  return { explanation: await rpc('Admin/ExplainCall', { call: callId }).catch(ignoreAbsence) };
}

function StoredContact({ contact, hit, onChanged }: { contact: ContactRecord, hit: SearchHit, onChanged: () => void }): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const call = useCallPlayback(contact.call_id, contact.started_at_ms, contact.ended_at_ms);
  const [{ playback }, hasRecordings] = [call, call.recordings.data !== undefined];
  useLayoutEffect(() => { if (hasRecordings) playback.seekTo(hit.atMs); }, [playback, hasRecordings, hit.atMs]);
  const answers = contact.script_answers.filter(({ value }) => value).map(({ field, label, format, value }): [string, string] => (
    [label || field, format === 'ANSWER_FORMAT_YES_NO' ? labelOf({ yes: t.yes, no: t.no }, value) : value]));
  const variables = Object.entries(contact.variables).sort();
  return (
    <div class="contacts-columns">
      <div class="stack">
        {isGenerated(contact) ? <p class="info-box" role="note">{t.generatedCall}</p> : <RecordingCard call={call} />}
        <LegsCard contact={contact} />
        <TranscriptCards call={call} highlights={hit.highlights} />
        <ContactTimeline contact={contact} call={call} />
        {can(session, 'Quality/ListEvaluations') && <ContactEvaluations contact={contact} />}
      </div>
      <div class="stack">
        <section class="card" aria-label={t.callDetails}>
          <h2>{t.callDetails}</h2>
          <Details rows={[
            [t.started, formatDateTime(contact.started_at_ms)],
            [t.direction, labelOf(directions, contact.direction)],
            [t.result, <ResultBadge key="result" call={contact} />],
            [common.caller, callerName(contact, names)],
            [t.dialledNumber, contact.number],
            [common.queue, names.queue(contact.queue)],
            [common.agent, names.agent(contact.agent)],
            [common.team, names.of('Team', contact.team)],
            [t.duration, formatRoundedDuration(contact.duration_ms)],
            [t.waitTime, formatRoundedDuration(contact.wait_ms)],
            [t.talkTime, formatRoundedDuration(contact.talk_ms)],
            [t.holdTime, contact.hold_ms && formatRoundedDuration(contact.hold_ms)],
            [t.transfers, contact.transfers],
            [t.callback, contact.callback && t.requested],
            [t.csat, contact.surveys.map((survey) => survey.score).join(', ')],
            [t.language, contact.language],
            [t.callId, contact.call_id],
            ['SIP Call-ID', contact.sip_call_id],
            [t.traceId, contact.trace_id],
          ]} />
        </section>
        <ConversationCard contact={contact} />
        <Dispositions contact={contact} />
        <ConfirmedSummaries contact={contact} />
        {answers.length > 0 && <section class="card" aria-label={t.scriptAnswers}><h2>{t.scriptAnswers}</h2><Details rows={answers} /></section>}
        <ContactMessages contact={contact} onChanged={onChanged} />
        {variables.length > 0 && <section class="card" aria-label={t.variables}><h2>{t.variables}</h2><Details rows={variables} /></section>}
      </div>
    </div>
  );
}

function TextContact({ contact }: { contact: ContactRecord }): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  return (
    <div class="contacts-columns">
      <div class="stack">
        <ContactTranscript contact={contact} />
        <Timeline entries={contactTimeline(contact, [], [], names)} />
        {can(session, 'Quality/ListEvaluations') && <ContactEvaluations contact={contact} />}
      </div>
      <div class="stack">
        <section class="card" aria-label={t.contactDetails}>
          <h2>{t.contactDetails}</h2>
          <Details rows={[
            [t.started, formatDateTime(contact.started_at_ms)],
            [t.result, <ResultBadge key="result" call={contact} />],
            [common.queue, names.queue(contact.queue)],
            [common.agent, names.agent(contact.agent)],
            [common.team, names.of('Team', contact.team)],
            [t.duration, formatRoundedDuration(contact.duration_ms)],
            [t.waitTime, formatRoundedDuration(contact.wait_ms)],
            [metricTitles.first_reply, contact.first_reply_at_ms && formatRoundedDuration(contact.first_reply_at_ms - contact.started_at_ms)],
            [t.timeWithAgent, formatRoundedDuration(contact.talk_ms)],
            [metricTitles.messages_received, String(contact.messages_received)],
            [metricTitles.messages_sent, String(contact.messages_sent)],
            [t.transfers, contact.transfers],
            [t.csat, contact.surveys.map((survey) => survey.score).join(', ')],
            [t.contactId, contact.call_id !== contact.conversation_id && contact.call_id],
            [t.conversationId, contact.conversation_id],
          ]} />
        </section>
        <Dispositions contact={contact} />
        <ConfirmedSummaries contact={contact} />
      </div>
    </div>
  );
}

function Dispositions({ contact }: { contact: ContactRecord }): VNode {
  const names = useNames();
  return (
    <section class="card" aria-label={t.dispositionsAndNotes}>
      <h2>{t.dispositionsAndNotes}</h2>
      {!contact.dispositions.length && <p class="muted">{common.none}</p>}
      {latestOfEachAgent(contact.dispositions).map(({ agent, disposition, note, set_at_ms }) => (
        <div key={`${set_at_ms} ${agent}`} class="contacts-note">
          <b>{disposition}</b>
          <p>{note}</p>
          <p class="muted">{names.agent(agent)} · {formatDateTime(set_at_ms)}</p>
        </div>
      ))}
    </section>
  );
}

/** A list of labelled values, without the empty ones. */
function Details({ rows }: { rows: [label: string, value: ComponentChildren][] }): VNode {
  return <dl class="details contacts-details">{rows.flatMap(([label, value], index) => (value ? [<dt key={`${index} label`}>{label}</dt>, <dd key={index}>{value}</dd>] : []))}</dl>;
}

/** The desk saves a note while it is typed, so an agent's earlier entries are only drafts of the last one. */
function latestOfEachAgent(dispositions: ContactDisposition[]): ContactDisposition[] {
  return [...new Map(dispositions.map((entry) => [entry.agent, entry])).values()].sort((left, right) => right.set_at_ms - left.set_at_ms);
}

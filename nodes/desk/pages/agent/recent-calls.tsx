// The agent's own call history, with redial and SMS.
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError, can, rpc } from '../api/client.ts';
import type { Contact, ContactRecord } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { showConversationDialog } from '../sms/conversation.tsx';
import { canSendSmsTo } from '../sms/recipients.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult, withErrorToast } from '../ui/errors.tsx';
import { formatDuration, formatTimestamp } from '../ui/format.ts';
import { useQuery, type Query } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { dispositionDrafts } from './disposition-drafts.ts';
import { directionLabels, outcomeLabels, t } from './messages.ts';

const CALLS_SHOWN_AT_FIRST = 5;
const HISTORY_PAGE_SIZE = 50;

type ListedCall = Omit<Contact, 'agent' | 'agent_title'>;

/** Loads the agent's latest calls, and loads them again when a call ends, when `activity` changes between calls, or when a disposition is saved. */
export function useRecentCalls(callCount: number, activity: string): Query<Contact[]> {
  const { session, live } = useApp();
  const isAllowed = can(session, 'Desk/ListRecentCalls');
  const query = useQuery(async () => isAllowed ? (await rpc('Desk/ListRecentCalls')).contacts : [], [isAllowed]);
  const { reload } = query;
  const drafts = dispositionDrafts(session, live);
  const previous = useRef({ callCount, activity });
  useEffect(() => {
    if (callCount < previous.current.callCount || (!callCount && activity !== previous.current.activity)) reload();
    previous.current = { callCount, activity };
  }, [callCount, activity, reload]);
  useEffect(() => {
    drafts.addEventListener('saved', reload);
    return () => drafts.removeEventListener('saved', reload);
  }, [drafts, reload]);
  return query;
}

/** Converts a contact from the history database. It has no note, and its disposition may be a colleague's. */
function fromHistory(record: ContactRecord, agent: string): ListedCall {
  const { direction, outcome, queue, duration_ms } = record;
  const hasAnswered = record.agent === agent && record.answered_at_ms > 0;
  const isDialled = direction === 'outbound' || (direction === 'internal' && !hasAnswered);
  const party = isDialled ? record.number : record.caller;
  return { call: record.call_id, ended_ms: record.ended_at_ms, party, direction, outcome, queue, duration_ms, result: record.disposition, note: '' };
}

/** The calls that have been loaded from the history database. `endNotice` says why there are no more. */
interface OlderCalls {
  calls: ListedCall[];
  nextPageToken: string;
  endNotice: string;
}

const NO_OLDER_CALLS: OlderCalls = { calls: [], nextPageToken: '', endNotice: '' };

async function withNextPage(older: OlderCalls, agent: string): Promise<OlderCalls> {
  try {
    const page = await rpc('History/SearchContacts', { agent, page_size: HISTORY_PAGE_SIZE, page_token: older.nextPageToken });
    const calls = [...older.calls, ...page.contacts.map((record) => fromHistory(record, agent))];
    return { calls, nextPageToken: page.next_page_token, endNotice: page.next_page_token ? '' : t.noOlderCalls };
  } catch (error) {
    if (error instanceof ApiError && error.code === 'FailedPrecondition') return { ...older, endNotice: t.noHistoryDatabase };
    throw error;
  }
}

export function RecentCalls({ query }: { query: Query<Contact[]> }): VNode {
  const { session } = useApp();
  const [isExpanded, setExpanded] = useState(false);
  const [older, setOlder] = useState(NO_OLDER_CALLS);
  const recent = query.data ?? [];
  const calls = isExpanded ? [...recent, ...older.calls.filter(({ call }) => !recent.some((known) => known.call === call))] : recent.slice(0, CALLS_SHOWN_AT_FIRST);
  const hasHiddenCalls = calls.length < recent.length;

  async function showMore(): Promise<void> {
    if (!hasHiddenCalls) setOlder(await withNextPage(older, session.name));
    setExpanded(true);
  }

  function showLess(): void {
    setExpanded(false);
    setOlder(NO_OLDER_CALLS);
  }

  return (
    <section class="card" aria-label={t.recentCalls}>
      <h2>{t.recentCalls}</h2>
      <QueryResult query={query}>
        {() => (
          <>
            {calls.length
              ? <ul class="agent-list">{calls.map((contact) => <RecentCall key={`${contact.call} ${contact.ended_ms}`} contact={contact} />)}</ul>
              : <p class="muted">{t.noRecentCalls}</p>}
            <div class="buttons">
              {older.endNotice
                ? <p class="muted" role="status">{older.endNotice}</p>
                : <Button onClick={() => withErrorToast(showMore)}>{hasHiddenCalls ? t.showMore : t.showOlderCalls}</Button>}
              {calls.length > CALLS_SHOWN_AT_FIRST && <Button variant="plain" onClick={showLess}>{t.showLess}</Button>}
            </div>
          </>
        )}
      </QueryResult>
    </section>
  );
}

function RecentCall({ contact }: { contact: ListedCall }): VNode {
  const { session, live, phone } = useApp();
  const { party, direction, outcome, queue } = contact;
  const name = (direction === 'outbound' ? party : live.titles.of(party)) || t.unknownNumber;
  const result = outcome === 'completed' ? formatDuration(contact.duration_ms) : direction !== 'inbound' && outcome === 'abandoned' ? t.noAnswer : labelOf(outcomeLabels, outcome);
  const details = [formatTimestamp(contact.ended_ms), labelOf(directionLabels, direction), session.queues[queue] || queue, result];
  return (
    <li>
      <Icon name={direction === 'inbound' || direction === 'outbound' ? direction : 'people'} />
      <span class="agent-list-name">{name}<small>{details.filter(Boolean).join(' · ')}</small>{contact.note && <small>{contact.note}</small>}</span>
      {contact.result && <span class="badge">{contact.result}</span>}
      {canSendSmsTo(session, party) && <Button icon="talk" label={`SMS: ${name}`} onClick={() => showConversationDialog(session, { number: party, callId: contact.call })} />}
      {phone && party && <Button icon="phone" label={`${t.redial}: ${name}`} disabled={phone.state !== 'ready'} onClick={() => phone.dial(party)} />}
    </li>
  );
}

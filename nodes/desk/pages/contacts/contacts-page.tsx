// The Contacts section: `#contacts?caller=...` searches the ended calls, `#contacts/transcripts?query=...` searches what was said,
// `#contacts/missed-recordings` reports the calls that were not recorded, `#contacts/rejected-calls` lists those that were turned away,
// and `#contacts/CALL_ID` shows one call.
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { can } from '../api/client.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo, useRoute } from '../shell/router.ts';
import { readSearchHit, readTranscriptFilters } from '../transcripts/search-filters.ts';
import { TranscriptSearch } from '../transcripts/transcript-search.tsx';
import { ContactDetails } from './contact-details.tsx';
import { readFilters } from './contact-filters.ts';
import { ContactList } from './contact-list.tsx';
import { t } from './messages.ts';
import { MissedRecordings, readMissedFilters } from './missed-recordings.tsx';
import { usePaging } from './paging.tsx';
import { RecentCalls } from './recent-calls.tsx';
import { RejectedCalls, readRejectedFilters } from './rejected-calls.tsx';

export default function ContactsPage(): VNode {
  const [{ session }, { path: [, segment], query }] = [useApp(), useRoute()];
  const callId = ['transcripts', 'missed-recordings', 'rejected-calls'].includes(segment ?? '') ? undefined : segment;
  const showsTranscripts = segment === 'transcripts' && can(session, 'Transcripts/SearchTranscripts');
  const showsMissed = segment === 'missed-recordings' && can(session, 'History/ListMissedRecordings');
  const showsRejected = segment === 'rejected-calls' && can(session, 'Admin/ListRejectedCalls');
  const [hasDatabase, setHasDatabase] = useState(true);
  // The search and its page stay while a contact is open, so that going back returns to them.
  const filters = useRef(readFilters(new URLSearchParams()));
  if (!callId && !showsTranscripts && !showsMissed && !showsRejected) filters.current = readFilters(query);
  const listRoute = routeTo(['contacts'], filters.current);
  const searchRoute = useRef(listRoute);
  if (showsMissed) searchRoute.current = routeTo(['contacts', 'missed-recordings'], readMissedFilters(query));
  else if (!callId) searchRoute.current = showsTranscripts ? routeTo(['contacts', 'transcripts'], readTranscriptFilters(query)) : listRoute;
  const paging = usePaging(searchRoute.current);

  function content(): VNode {
    if (callId) {
      return <ContactDetails key={`${callId}?${query}`} callId={callId} contactId={Number(query.get('contact')) || 0} hit={readSearchHit(query)} backRoute={searchRoute.current} />;
    }
    if (showsTranscripts) return <TranscriptSearch filters={readTranscriptFilters(query)} paging={paging} backRoute={listRoute} />;
    if (showsMissed) return <MissedRecordings filters={readMissedFilters(query)} paging={paging} backRoute={listRoute} />;
    if (showsRejected) return <RejectedCalls filters={readRejectedFilters(query)} backRoute={listRoute} />;
    if (hasDatabase) return <ContactList filters={filters.current} paging={paging} onNoDatabase={() => setHasDatabase(false)} />;
    if (can(session, 'Admin/ListCalls')) return <RecentCalls filters={filters.current} />;
    return <><h1>{t.contacts}</h1><p class="info-box">{t.noDatabase}</p></>;
  }
  return <div class="page">{content()}</div>;
}

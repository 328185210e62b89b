// The full-text search in the transcripts of calls and voicemail.
import type { VNode } from 'preact';
import { VoicemailPlayer } from '../agent/voicemail-player.tsx';
import { can, rpc } from '../api/client.ts';
import type { Transcript } from '../api/types.ts';
import { filterErrors } from '../contacts/contact-filters.ts';
import { FilterForm, type FilterField } from '../contacts/filter-form.tsx';
import { t as contacts } from '../contacts/messages.ts';
import { PAGE_SIZE, Pager, type Paging } from '../contacts/paging.tsx';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { QueryResult } from '../ui/errors.tsx';
import { formatDateTime, formatDuration, formatTimeWithSeconds } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { Icon } from '../ui/icon.tsx';
import { common } from '../ui/messages.ts';
import { useNames, type Names } from '../ui/names.ts';
import { useCategoryChoices } from './category-choices.ts';
import { sources, speakers, t } from './messages.ts';
import { hitRoute, transcriptSearchRequest, type TranscriptFilters } from './search-filters.ts';
import { HighlightedText, SpeakerName } from './segment-parts.tsx';

export function TranscriptSearch({ filters, paging, backRoute }: { filters: TranscriptFilters, paging: Paging, backRoute: string }): VNode {
  const [{ session }, names, categories, errors] = [useApp(), useNames(), useCategoryChoices(), filterErrors(filters)];
  // Every search is written to the audit log, so an empty form sends none.
  const [isSearching, pageToken] = [Boolean(filters.query || filters.category) && !Object.keys(errors).length, paging.tokens.at(-1) ?? ''];
  const query = useQuery(
    async () => (isSearching ? rpc('Transcripts/SearchTranscripts', { ...transcriptSearchRequest(filters), page_size: PAGE_SIZE, page_token: pageToken }) : undefined),
    [JSON.stringify(filters), pageToken],
  );
  const fields: FilterField[] = [
    { name: 'query', label: t.words, type: 'search' },
    { name: 'speaker', label: t.speaker, choices: Object.entries(speakers) },
    { name: 'category', label: t.category, choices: categories },
    ...can(session, 'Messages/ListenTo') ? [{ name: 'source', label: t.source, choices: Object.entries(sources) }] : [],
    { name: 'agent', label: common.agent, type: 'agent' },
    { name: 'queue', label: common.queue, choices: names.queues },
    { name: 'from', label: contacts.from, type: 'date' },
    { name: 'to', label: contacts.to, type: 'date' },
  ];
  // Enter both changes the words and submits the form, which must not search twice.
  const searchAgain = (): void => { if (!query.isLoading) query.reload(); };
  const syntax = <p class="muted">{t.introduction} {t.operators}</p>;
  function results(): VNode {
    if (!isSearching) return <>{syntax}<p class="muted">{t.needsEngine}</p></>;
    if (['FailedPrecondition', 'Unimplemented'].includes(query.error?.code ?? '')) return <p class="info-box" role="status">{t.needsHistory}</p>;
    return (
      <>
        <QueryResult query={query}>
          {(page) => (page?.transcripts.length
            ? <ol class="transcripts-results">{page.transcripts.map((found) => <Result key={`${found.recording_id} ${found.voicemail_id}`} transcript={found} names={names} />)}</ol>
            : <p class="muted" role="status">{common.noMatches}</p>)}
        </QueryResult>
        {query.error?.code === 'InvalidArgument' && syntax}
        <Pager paging={paging} count={query.data?.transcripts.length} nextToken={query.data?.next_page_token} />
      </>
    );
  }
  return (
    <>
      <div class="page-header">
        <a class="button" href={backRoute}><Icon name="left" />{contacts.contacts}</a>
        <h1>{t.searchTranscripts}</h1>
      </div>
      <FilterForm fields={fields} values={filters} errors={errors} onSearch={searchAgain} />
      <section class="card" aria-label={t.results}>{results()}</section>
    </>
  );
}

function Result({ transcript, names }: { transcript: Transcript, names: Names }): VNode {
  const { session } = useApp();
  const { source, caller, segments } = transcript;
  const details = [labelOf(sources, source), caller || contacts.unknownCaller, names.queue(transcript.queue), names.agent(transcript.agent), formatDuration(transcript.duration_ms)];
  return (
    <li>
      <div class="buttons">
        <h2><a href={routeTo(...hitRoute(transcript, segments[0]))}>{formatDateTime(transcript.started_at_ms)}</a></h2>
        <span class="muted">{details.filter(Boolean).join(' · ')}</span>
        {transcript.categories.map((category) => <span key={category} class="badge info transcripts-category">{names.of('Category', category)}</span>)}
        {source === 'voicemail' && can(session, 'Messages/ListenTo') && <VoicemailPlayer voicemail={{ id: transcript.voicemail_id, caller }} />}
      </div>
      <ol class="transcripts-segments">
        {segments.map((segment, index) => {
          const text = <HighlightedText text={segment.text} words={segment.highlights} />;
          return (
            <li key={index}>
              <span class="muted">{formatTimeWithSeconds(transcript.started_at_ms + segment.offset_ms)}</span>
              <SpeakerName segment={segment} names={names} />
              <p>{source === 'recording' ? <a href={routeTo(...hitRoute(transcript, segment))}>{text}</a> : text}</p>
            </li>
          );
        })}
      </ol>
    </li>
  );
}

// The reports that are based on speech recognition: calls by category, and what callers said to the IVR without matching an intent.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { CategoryReportRow, UnmatchedSpeechRow } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { t as transcripts } from '../transcripts/messages.ts';
import { dateTimeOf } from '../ui/days.ts';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import type { ReportColumn } from './columns.ts';
import { contactsHref } from './contact-links.ts';
import { NameField, ReportFrame, useFilters, type Filters } from './filters.tsx';
import { HistoryResult } from './history.tsx';
import { t, tabTitles } from './messages.ts';
import { historyPeriod, periodFileName } from './period.ts';
import { ReportTable } from './report-table.tsx';
import { speech } from './speech-messages.ts';

/** The most rows that the server returns. */
const UNMATCHED_ROWS_MAX = 1000;

export function CategoryReport(): VNode {
  const filters = useFilters('categories');
  const fields = (['queue', 'agent'] as const).map((key) => (
    <NameField key={key} label={common[key]} subject={key} value={filters.text(key)} onChange={(name) => filters.set({ [key]: name })} />
  ));
  return <ReportFrame filters={filters} fields={fields}><CategoryResults filters={filters} /></ReportFrame>;
}

function CategoryResults({ filters: { period, text } }: { filters: Filters }): VNode {
  const [names, queue, agent] = [useNames(), text('queue'), text('agent')];
  const query = useQuery(() => rpc('Transcripts/GetCategoryReport', { queue, agent, ...historyPeriod(period) }), [queue, agent, period.first, period.last]);
  const ratio = (part: number | undefined, whole: number | undefined): number | undefined => (part !== undefined && whole ? part / whole : undefined);
  const columns: ReportColumn<CategoryReportRow>[] = [
    { title: transcripts.category, value: (row) => names.of('Category', row.category) || speech.allTranscribed },
    { title: t.calls, format: 'count', value: (row) => Number(row.calls), href: ({ category }) => (category ? contactsHref(period, { category, queue, agent }) : undefined) },
    { title: speech.share, format: 'ratio', value: (row) => row.share, definition: speech.shareDefinition },
    { title: transcripts.agentTalkShare, format: 'ratio', value: (row) => row.metrics?.agent_talk_share, definition: speech.talkShareDefinition },
    { title: transcripts.silence, format: 'ratio', value: ({ metrics }) => ratio(metrics?.silence_ms, metrics?.conversation_ms), definition: speech.silenceDefinition },
    { title: transcripts.agentInterruptions, format: 'score', value: (row) => ratio(row.metrics?.agent_interruptions, Number(row.calls)), definition: speech.interruptionsDefinition },
    { title: transcripts.customerInterruptions, format: 'score', value: (row) => ratio(row.metrics?.customer_interruptions, Number(row.calls)), definition: speech.interruptionsDefinition },
  ];
  return (
    <HistoryResult query={query}>
      {({ rows, total }) => (
        // The total also counts calls without a category, so it matters even when there are too few rows for a footer.
        <ReportTable title={tabTitles.categories} fileName={`categories-${periodFileName(period)}`} columns={columns} rowKey={(row) => row.category}
          {...rows.length > 1 ? { rows, total } : { rows: total?.calls ? [...rows, total] : rows }}>
          {!rows.length && <p class="muted">{total?.calls ? speech.noCategories : transcripts.needsEngine}</p>}
        </ReportTable>
      )}
    </HistoryResult>
  );
}

export function UnmatchedSpeechReport(): VNode {
  const filters = useFilters('unmatched-speech');
  return <ReportFrame filters={filters} fields={null}><UnmatchedResults filters={filters} /></ReportFrame>;
}

function UnmatchedResults({ filters: { period, zone } }: { filters: Filters }): VNode {
  const [mayEdit, names] = [can(useApp().session, 'FlowDrafts/SaveFlowDraft'), useNames()];
  const query = useQuery(() => rpc('Transcripts/GetUnmatchedSpeechReport', { ...historyPeriod(period), limit: UNMATCHED_ROWS_MAX }), [period.first, period.last]);
  const stepOf = (row: UnmatchedSpeechRow): string => `${names.of('Flow', row.flow)}, ${t.step} ${row.step}`;
  const columns: ReportColumn<UnmatchedSpeechRow>[] = [
    { title: speech.callerSaid, value: (row) => row.text },
    { title: t.count, format: 'count', value: (row) => row.count },
    { title: speech.declinedIntent, value: (row) => row.declined_intent },
    { title: speech.ivrStep, value: stepOf, render: (row) => (mayEdit ? <a href={routeTo(['ivr', row.flow], { step: String(row.step) })}>{stepOf(row)}</a> : stepOf(row)) },
    { title: `${speech.lastCall} (${zone})`, value: (row) => dateTimeOf(row.last_at_ms, zone) },
  ];
  return (
    <HistoryResult query={query}>
      {({ rows }) => (
        <ReportTable title={tabTitles['unmatched-speech']} fileName={`unmatched-speech-${periodFileName(period)}`} columns={columns} rows={rows}
          rowKey={(row) => `${row.flow} ${row.step} ${row.declined_intent} ${row.text}`}>
          <p class="muted">{speech.unmatchedHelp} {rows.length >= UNMATCHED_ROWS_MAX && speech.mostFrequentOnly(formatNumber(UNMATCHED_ROWS_MAX))}</p>
        </ReportTable>
      )}
    </HistoryResult>
  );
}

// The call quality report: agents and trunks ranked by their audio, and the calls that were dropped, failed or sounded bad.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { CallQualityReport, CallQualityRow, GetCallQualityReportRequest, ProblemCall } from '../api/types.ts';
import { t as legs } from '../contacts/leg-messages.ts';
import { endOf, formatMos, partyOf } from '../contacts/leg-sentences.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { dateTimeOf } from '../ui/days.ts';
import { SelectField } from '../ui/field.tsx';
import { formatDateTime, formatDuration, formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { problems, t } from './call-quality-messages.ts';
import type { NumberColumn, ReportColumn } from './columns.ts';
import { NameField, ReportFrame, useFilters, type Filters } from './filters.tsx';
import { HistoryResult } from './history.tsx';
import { totalTitle } from './metric-labels.ts';
import { historyPeriod, periodFileName } from './period.ts';
import { ReportTable } from './report-table.tsx';

type Grouping = 'agent' | 'trunk';

/** The most rows that the server returns at a time. */
const ROWS_MAX = 1000;
const PAGE_SIZE = 10;
const PROBLEMS = ['', 'dropped', 'poor-audio', 'failed'] as const;

export function CallQuality(): VNode {
  const filters = useFilters('call-quality');
  const seesTrunks = !useApp().session.supervised_teams.length;
  const isNarrowed = Boolean(filters.text('agent') || filters.text('trunk'));
  const fields = (
    <>
      <SelectField label={t.problem} value={filters.choice('problem', PROBLEMS)} options={[['', totalTitle], ...Object.entries(problems)]} onChange={(problem) => filters.set({ problem })} />
      <NameField label={common.agent} subject="agent" value={filters.text('agent')} onChange={(agent) => filters.set({ agent, trunk: undefined })} />
    </>
  );
  return (
    <ReportFrame filters={filters} fields={fields}>
      {isNarrowed && <p>{filters.text('trunk') && `${legs.trunk} ${filters.text('trunk')} · `}<a href={filters.hrefWith({ agent: undefined, trunk: undefined, problem: undefined })}>{t.showAll}</a></p>}
      {!filters.text('trunk') && <Ranking filters={filters} grouping="agent" />}
      {!isNarrowed && seesTrunks && <Ranking filters={filters} grouping="trunk" />}
      <ProblemCalls filters={filters} />
    </ReportFrame>
  );
}

/** Reads the first page of a ranking, or all of them. A row that has moved between two pages is kept once. */
async function readRanking(request: Partial<GetCallQualityReportRequest>, wantsAll: boolean): Promise<CallQualityReport> {
  const rows = new Map<string, CallQualityRow>();
  let token = '';
  do {
    const page = await rpc('History/GetCallQualityReport', { ...request, page_size: ROWS_MAX, page_token: token });
    for (const row of page.rows) rows.set(row.name, row);
    token = page.next_page_token;
  } while (wantsAll && token);
  return { rows: [...rows.values()], next_page_token: token };
}

function Ranking({ filters: { period, hrefWith, text }, grouping }: { filters: Filters, grouping: Grouping }): VNode {
  const names = useNames();
  const [wantsAll, setWantsAll] = useState(false);
  const request = { group_by: grouping, agent: text('agent'), ...historyPeriod(period) };
  const query = useQuery(() => readRanking(request, wantsAll), [JSON.stringify(request), wantsAll]);
  const count = (problem: keyof typeof problems, field: 'poor' | 'dropped' | 'failed'): NumberColumn<CallQualityRow> => (
    { title: problems[problem], format: 'count', value: (row) => Number(row[field]), href: (row) => hrefWith({ problem, [grouping]: row.name }) });
  const columns: ReportColumn<CallQualityRow>[] = [
    grouping === 'agent' ? { title: common.agent, value: (row) => names.agent(row.name) } : { title: legs.trunk, value: (row) => row.name },
    { title: 'MOS', format: 'score', value: (row) => row.mos, definition: t.mosDefinition },
    { title: t.legs, format: 'count', value: (row) => Number(row.legs), definition: t.legsDefinition },
    { ...count('poor-audio', 'poor'), definition: t.poorDefinition },
    count('dropped', 'dropped'),
    count('failed', 'failed'),
    { title: t.lostFrom, format: 'small-ratio', value: (row) => row.received_loss },
    { title: t.lateFrom, format: 'small-ratio', value: (row) => row.received_late, definition: t.lateDefinition },
    { title: t.lostTo, format: 'small-ratio', value: (row) => row.sent_loss },
    { title: t.noAudio, format: 'time', value: (row) => row.no_audio_ms },
    { title: t.roundTrip, format: 'count', value: (row) => row.round_trip_ms || undefined },
  ];
  return (
    <HistoryResult query={query} missing={t.needsHistory}>
      {({ rows, next_page_token }) => (
        <ReportTable title={grouping === 'agent' ? t.agents : t.trunks} fileName={`call-quality-${next_page_token && `worst-${ROWS_MAX}-`}${grouping}s-${periodFileName(period)}`} columns={columns} rows={rows}
          rowKey={(row) => row.name} pageSize={PAGE_SIZE}>
          {next_page_token && <p class="muted">{t.worstOnly(formatNumber(ROWS_MAX))} <button type="button" onClick={() => setWantsAll(true)}>{t.loadAll}</button></p>}
        </ReportTable>
      )}
    </HistoryResult>
  );
}

function ProblemCalls({ filters: { period, zone, text, choice } }: { filters: Filters }): VNode {
  const names = useNames();
  const request = { problem: choice('problem', PROBLEMS), agent: text('agent'), trunk: text('trunk'), page_size: ROWS_MAX, ...historyPeriod(period) };
  const query = useQuery(() => rpc('History/ListProblemCalls', request), [JSON.stringify(request)]);
  const link = (call: ProblemCall): VNode => <a href={routeTo(['contacts', call.call_id], { contact: String(call.contact_id) })}>{formatDateTime(call.ended_at_ms)}</a>;
  const columns: ReportColumn<ProblemCall>[] = [
    { title: `${t.ended} (${zone})`, value: (call) => dateTimeOf(call.ended_at_ms, zone), render: link },
    { title: t.problem, value: (call) => labelOf(problems, call.problem) },
    { title: legs.party, value: (call) => partyOf(call, names.agent) },
    { title: t.cause, value: causeOf },
    { title: common.caller, value: (call) => call.caller },
  ];
  return (
    <HistoryResult query={query} missing={t.needsHistory}>
      {({ calls, next_page_token }) => (
        <ReportTable title={t.problemCalls} fileName={`problem-calls-${periodFileName(period)}`} columns={columns} rows={calls} rowKey={(call) => `${call.contact_id} ${call.leg}`}>
          {next_page_token && <p class="muted">{t.latestOnly(formatNumber(ROWS_MAX))}</p>}
        </ReportTable>
      )}
    </HistoryResult>
  );
}

function causeOf(call: ProblemCall): string {
  if (call.problem !== 'poor-audio') return endOf(call);
  return [call.mos !== undefined && `MOS ${formatMos(call.mos)}`, call.no_audio_ms > 0 && legs.noAudioFor(formatDuration(call.no_audio_ms))].filter(Boolean).join(', ');
}

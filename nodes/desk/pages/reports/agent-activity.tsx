// Agent activity from the history database: totals per agent, and the list of logins, logouts and breaks.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { AgentActivity, AgentReportRow } from '../api/types.ts';
import { channelFilter } from '../contacts/channel-choice.ts';
import { breakLabel } from '../dispositions.ts';
import { useApp } from '../shell/app-context.ts';
import { dateTimeOf, formatShortDate } from '../ui/days.ts';
import { QueryResult, showError } from '../ui/errors.tsx';
import type { Sheet } from '../ui/export.ts';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { toSheet, type NumberColumn, type ReportColumn, type TextColumn } from './columns.ts';
import { contactsHref } from './contact-links.ts';
import { ChannelField, NameField, ReportFrame, useFilters, type Filters } from './filters.tsx';
import { HistoryResult, loadPages } from './history.tsx';
import { t } from './messages.ts';
import { totalTitle } from './metric-labels.ts';
import { historyPeriod, periodFileName } from './period.ts';
import { ReportTable } from './report-table.tsx';

const PAGE_SIZE = 1000;
const EXPORT_ROWS_MAX = 100_000;
const VISIBLE_ROWS = 25;

function requestOf({ period, text }: Filters): { agent: string, team: string, from: string, until: string, page_size: number } {
  return { agent: text('agent'), team: text('team'), ...historyPeriod(period), page_size: PAGE_SIZE };
}

function loadTotals(filters: Filters, token: string): Promise<[rows: AgentReportRow[], nextToken: string]> {
  const request = { ...requestOf(filters), channel: channelFilter(filters.channel), page_token: token };
  return rpc('History/GetAgentReport', request).then((page) => [page.rows, page.next_page_token]);
}

function loadLog(filters: Filters, rowsMax: number): Promise<{ rows: AgentActivity[], hasMore: boolean }> {
  return loadPages((token) => rpc('History/ListAgentActivity', { ...requestOf(filters), page_token: token }).then((page) => [page.activities, page.next_page_token]), rowsMax);
}

export function AgentActivityReport(): VNode {
  const filters = useFilters('agents');
  const fields = (['team', 'agent'] as const).map((key) => (
    <NameField key={key} label={common[key]} subject={key} value={filters.text(key)} onChange={(name) => filters.set({ [key]: name })} />));
  return <ReportFrame filters={filters} fields={<><ChannelField filters={filters} />{fields}</>}><Results filters={filters} /></ReportFrame>;
}

function Results({ filters }: { filters: Filters }): VNode {
  const request = [JSON.stringify(requestOf(filters)), filters.channel];
  const firstPage = useQuery(() => loadTotals(filters, ''), request);
  // The first page is shown at once. The total, sorting and the export need the other agents too.
  const restToken = firstPage.data?.[1];
  const rest = useQuery(async () => restToken ? (await loadPages((token) => loadTotals(filters, token || restToken))).rows : [], [...request, restToken]);
  const log = useQuery(() => loadLog(filters, PAGE_SIZE), request);
  return (
    <HistoryResult query={firstPage}>
      {([rows]) => (
        <>
          {restToken && <QueryResult query={rest}>{() => null}</QueryResult>}
          <Totals filters={filters} agents={[...rows, ...rest.data ?? []]} isPartial={Boolean(restToken) && !rest.data} />
          <QueryResult query={log}>{(page) => <Log filters={filters} {...page} />}</QueryResult>
        </>
      )}
    </HistoryResult>
  );
}

/** The reason `break` means that the agent chose none. */
const reasonOf = ({ reason }: { reason: string }): string => (reason === 'break' ? '' : reason);
const sumOf = <Item,>(items: readonly Item[], value: (item: Item) => number): number => items.reduce((sum, item) => sum + value(item), 0);

function Totals({ filters, agents, isPartial }: { filters: Filters, agents: AgentReportRow[], isPartial: boolean }): VNode {
  const [{ session }, { agent: titleOf }, { period }] = [useApp(), useNames(), filters];
  const rows = agents.toSorted((left, right) => titleOf(left.agent).localeCompare(titleOf(right.agent)));
  const total: AgentReportRow = {
    agent: '',
    sessions: sumOf(rows, (row) => row.sessions),
    logged_in_ms: sumOf(rows, (row) => row.logged_in_ms),
    break_ms: sumOf(rows, (row) => row.break_ms),
    breaks: rows.flatMap((row) => row.breaks),
    dispositions: rows.flatMap((row) => row.dispositions),
  };
  const agentColumn: TextColumn<AgentReportRow> = {
    title: common.agent,
    value: ({ agent }) => (agent ? titleOf(agent) : totalTitle),
    render: ({ agent }) => (agent ? <a href={filters.hrefWith({ agent })}>{titleOf(agent)}</a> : totalTitle),
  };
  const reasonColumn = (reason: string): NumberColumn<AgentReportRow> => ({
    title: reason ? `${t.break}: ${breakLabel(session, reason)}` : t.noReason,
    format: 'hours',
    value: (row) => sumOf(row.breaks, (item) => (reasonOf(item) === reason ? item.duration_ms : 0)),
  });
  const dispositionColumn = (disposition: string): NumberColumn<AgentReportRow> => ({
    title: disposition,
    format: 'count',
    value: (row) => sumOf(row.dispositions, (item) => (item.disposition === disposition ? item.count : 0)),
    // A search by team would also find the calls that ended with an agent of another team.
    href: ({ agent }) => (agent || !filters.text('team') ? contactsHref(period, { channel: filters.channel, agent, disposition }) : undefined),
  });
  const timeColumns: ReportColumn<AgentReportRow>[] = [
    agentColumn,
    { title: t.logins, format: 'count', value: (row) => row.sessions },
    { title: t.loginsLength, format: 'hours', value: (row) => row.logged_in_ms },
    // An agent is not ready after each login, but has not taken a break.
    { title: t.breaks, format: 'count', value: (row) => sumOf(row.breaks, (item) => (item.reason === 'logged-in' ? 0 : item.count)) },
    { title: t.breakTime, format: 'hours', value: (row) => row.break_ms },
    ...[...new Set(total.breaks.map(reasonOf))].sort().map(reasonColumn),
  ];
  const dispositionColumns: ReportColumn<AgentReportRow>[] = [
    agentColumn,
    ...[...new Set(total.dispositions.map((item) => item.disposition))].sort().map(dispositionColumn),
    { title: totalTitle, format: 'count', value: (row) => sumOf(row.dispositions, (item) => item.count) },
  ];
  const table = { total, isPartial, rowKey: (row: AgentReportRow) => row.agent, pageSize: VISIBLE_ROWS };
  return (
    <>
      <ReportTable {...table} title={t.timePerAgent} fileName={`agent-time-${periodFileName(period)}`} columns={timeColumns} rows={rows}>
        <p class="field-help">{t.activityNote}</p>
      </ReportTable>
      <ReportTable {...table} title={t.dispositionsPerAgent} fileName={`agent-dispositions-${periodFileName(period)}`} columns={dispositionColumns}
        rows={rows.filter((row) => row.dispositions.length)} />
    </>
  );
}

function Log({ filters, rows, hasMore }: { filters: Filters, rows: AgentActivity[], hasMore: boolean }): VNode {
  const [{ session }, { agent: titleOf, of, complete }, { period, zone }] = [useApp(), useNames(), filters];
  const timeColumn = (title: string, atMs: (row: AgentActivity) => number): TextColumn<AgentActivity> => {
    const value = (row: AgentActivity): string => (atMs(row) ? dateTimeOf(atMs(row), zone) : '');
    return { title, value, render: (row) => (atMs(row) ? `${formatShortDate(value(row).slice(0, 10))},${value(row).slice(10)}` : <span class="badge success">{t.ongoing}</span>) };
  };
  const columns: ReportColumn<AgentActivity>[] = [
    { title: common.agent, value: (row) => titleOf(row.agent) },
    { title: common.team, value: (row) => of('Team', row.team) },
    { title: t.activity, value: (row) => (row.kind === 'break' ? t.break : t.loggedIn) },
    { title: t.reason, value: (row) => breakLabel(session, reasonOf(row)) },
    timeColumn(t.start, (row) => row.started_at_ms),
    timeColumn(t.end, (row) => row.ended_at_ms),
    { title: t.duration, format: 'hours', value: (row) => row.duration_ms },
  ];
  async function sheet(): Promise<Sheet> {
    const all = hasMore ? await loadLog(filters, EXPORT_ROWS_MAX) : { rows, hasMore };
    if (all.hasMore) showError(t.exportTruncated(formatNumber(all.rows.length)));
    return complete(() => toSheet(columns, all.rows));
  }
  return (
    <ReportTable title={t.activityLog} fileName={`agent-activity-${periodFileName(period)}`} columns={columns} rows={rows} sheet={sheet} pageSize={VISIBLE_ROWS}
      rowKey={(row) => `${row.agent} ${row.kind} ${row.started_at_ms}`}>
      <p class="field-help">{common.timeZoneNote(zone)} {hasMore && t.latestRows(formatNumber(rows.length))}</p>
    </ReportTable>
  );
}

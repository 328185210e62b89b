// The overview: calls, first-contact resolution, first response time, repeat callers and CSAT from the history database.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { ContactReport, ContactReportRow } from '../api/types.ts';
import { useResultSearch } from '../contacts/result-search.ts';
import { useApp } from '../shell/app-context.ts';
import { Chart } from '../ui/chart.tsx';
import { formatDate, formatShortDate, listDays } from '../ui/days.ts';
import { QueryResult } from '../ui/errors.tsx';
import { SelectField } from '../ui/field.tsx';
import { formatPercent } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import type { NumberColumn, ReportColumn } from './columns.ts';
import { contactsHref, linkFigures } from './contact-links.ts';
import { ReportFrame, SCOPE_SUBJECTS, ScopeFields, scopeOf, useFilters, type Filters, type Scope } from './filters.tsx';
import { Headlines } from './headlines.tsx';
import { HistoryResult, loadPages } from './history.tsx';
import { t } from './messages.ts';
import { metricDefinitions, metricTitles, totalTitle } from './metric-labels.ts';
import { useTitleOf } from './names.ts';
import { contactMetrics as m } from './overview-messages.ts';
import { historyPeriod, lengthInDays, periodFileName, shiftRange, type DateRange } from './period.ts';
import { ReportTable } from './report-table.tsx';

const GROUPS = [...SCOPE_SUBJECTS, 'day'] as const;
const GROUP_TITLES = { queue: common.queue, agent: common.agent, team: common.team, day: t.day };

type Group = typeof GROUPS[number];

const COLUMNS = {
  calls: { title: m.calls, definition: m.callsDefinition, format: 'count', value: (row) => row.contacts },
  answered: { title: metricTitles.answered, definition: metricDefinitions.answered, format: 'count', value: (row) => row.answered },
  abandoned: { title: metricTitles.abandoned, definition: metricDefinitions.abandoned, format: 'count', figure: 'abandoned', value: (row) => row.abandoned },
  fcr: { title: m.fcr, definition: m.fcrDefinition, format: 'ratio', figure: 'unresolved', value: (row) => row.first_contact_resolution },
  firstResponse: { title: m.firstResponse, definition: m.firstResponseDefinition, format: 'time', value: (row) => row.first_response_ms },
  repeatCallers: { title: m.repeatCallers, definition: m.repeatCallersDefinition, format: 'count', value: (row) => row.repeat_callers },
  repeatRate: { title: m.repeatRate, definition: m.repeatRateDefinition, format: 'ratio', figure: 'repeat-calls', value: (row) => row.repeat_call_rate },
  csat: { title: m.csat, definition: m.csatDefinition, format: 'score', figure: 'csat', value: (row) => row.csat },
  responses: { title: m.responses, format: 'count', figure: 'csat', value: (row) => row.csat_responses },
} satisfies Record<string, NumberColumn<ContactReportRow>>;

const HEADLINES = [m.calls, metricTitles.answered, m.fcr, m.firstResponse, m.repeatCallers, m.csat];

type Report = Pick<ContactReport, 'rows' | 'total'>;

async function loadReport(range: DateRange, group: Group, scope: Scope): Promise<Report> {
  let total: ContactReportRow | undefined;
  const { rows } = await loadPages(async (token) => {
    const page = await rpc('History/GetContactReport', { ...scope, ...historyPeriod(range), group_by: group, page_token: token });
    total = page.total;
    return [page.rows, page.next_page_token];
  });
  return { rows, total };
}

export function Overview(): VNode {
  const filters = useFilters('overview');
  const scope = scopeOf(filters);
  const hasScope = Object.keys(scope).length > 0;
  const group = hasScope ? 'day' : filters.choice('group', GROUPS);
  const fields = (
    <>
      <ScopeFields filters={filters} />
      <SelectField label={t.groupBy} value={group} disabled={hasScope} options={GROUPS.map((key) => [key, GROUP_TITLES[key]])} onChange={(key) => filters.set({ group: key })} />
    </>
  );
  return <ReportFrame filters={filters} fields={fields}><Results filters={filters} scope={scope} group={group} /></ReportFrame>;
}

/** Returns a function that builds the columns of a report by day or by name, with links to the calls. */
function useColumns(period: DateRange, scope: Scope): (group: Group) => NumberColumn<ContactReportRow>[] {
  const [hasFigures, seesOnlyTeams] = [useResultSearch(), useApp().session.supervised_teams.length > 0];
  return (group) => {
    const isOfAgents = group === 'agent' || group === 'team' || Boolean(scope.agent || scope.team);
    const periodOf = ({ name }: ContactReportRow): DateRange => (group === 'day' && name ? { first: name, last: name } : period);
    // The whole tenant counts each call once. A queue counts its visits, and an agent the conversations.
    const isOfTenant = group === 'day' && !Object.keys(scope).length && !seesOnlyTeams;
    const { calls, answered, abandoned, ...others } = COLUMNS;
    // Until the upgrade is finished, a call counts for its last queue and agent, and only the older filters exist.
    const search = (outcome?: string) => (row: ContactReportRow): string | undefined => {
      const owner = group === 'day' ? scope : { [group]: row.name };
      return owner.team || (!row.name && group !== 'day') ? undefined : contactsHref(periodOf(row), { ...owner, direction: 'inbound', outcome });
    };
    const columns: NumberColumn<ContactReportRow>[] = [
      isOfTenant || !hasFigures ? { ...calls, href: search() } : { ...calls, figure: isOfAgents ? 'answered' : 'offered' },
      isOfTenant ? answered : { ...answered, figure: 'answered' },
      // An abandoned call has no agent or team.
      ...isOfAgents ? [] : [hasFigures ? abandoned : { ...abandoned, figure: undefined, href: search('abandoned') }],
      ...Object.values(others),
    ];
    // No filter selects the calls of all agents or all teams.
    return linkFigures(columns, (row) => (hasFigures && (row.name || group === 'day' || group === 'queue') ? [periodOf(row), group === 'day' ? scope : { [group]: row.name }] : undefined));
  };
}

function Results({ filters, scope, group }: { filters: Filters, scope: Scope, group: Group }): VNode {
  const { period } = filters;
  const columnsBy = useColumns(period, scope);
  const request = [period.first, period.last, JSON.stringify(scope)];
  const daily = useQuery(() => Promise.all([loadReport(period, 'day', scope), loadReport(shiftRange(period, -lengthInDays(period)), 'day', scope)]), request);
  const byName = useQuery(async () => (group === 'day' ? null : loadReport(period, group, {})), [...request, group]);
  return (
    <HistoryResult query={daily}>
      {([current, previous]) => (
        <>
          <Headlines columns={columnsBy('day').filter(({ title }) => HEADLINES.includes(title))} total={current.total} previous={previous.total?.contacts ? previous.total : undefined} />
          {current.rows.length > 0 && period.first !== period.last && <Charts period={period} rows={current.rows} />}
          <QueryResult query={byName}>{(report) => <Breakdown filters={filters} figures={columnsBy(group)} group={group} report={report ?? current} />}</QueryResult>
        </>
      )}
    </HistoryResult>
  );
}

function Charts({ period, rows }: { period: DateRange, rows: ContactReportRow[] }): VNode {
  const [days, byDay] = [listDays(period.first, period.last), new Map(rows.map((row) => [row.name, row]))];
  const series = ({ title, format, value }: NumberColumn<ContactReportRow>): { label: string, values: (number | undefined)[] } => ({
    label: title,
    values: days.map((day) => byDay.get(day)).map((row) => (row ? value(row) : format === 'count' ? 0 : undefined)),
  });
  const labels = days.map(formatShortDate);
  return (
    <div class="reports-charts">
      <div class="card">
        <Chart title={m.callsPerDay} type="bar" labels={labels} series={[{ ...series(COLUMNS.calls), color: 'muted', faded: true }, { ...series(COLUMNS.answered), color: 'accent' }]} />
      </div>
      <div class="card">
        <Chart title={m.resolutionPerDay} labels={labels} max={1} formatValue={formatPercent}
          series={[{ ...series(COLUMNS.fcr), color: 'accent' }, { ...series(COLUMNS.repeatRate), color: 'warning', dash: 'dashed' }]} />
      </div>
    </div>
  );
}

function Breakdown({ filters, figures, group, report }: { filters: Filters, figures: NumberColumn<ContactReportRow>[], group: Group, report: Report }): VNode {
  const [subjectTitle, { period }] = [useTitleOf(), filters];
  const titleOf = ({ name }: ContactReportRow): string => (!name ? totalTitle : group === 'day' ? name : subjectTitle(group, name));
  const renderName = (row: ContactReportRow): VNode | string => {
    if (!row.name) return totalTitle;
    return group === 'day' ? formatDate(row.name) : <a href={filters.hrefWith({ [group]: row.name })}>{titleOf(row)}</a>;
  };
  const columns: ReportColumn<ContactReportRow>[] = [{ title: GROUP_TITLES[group], value: titleOf, render: renderName }, ...figures];
  const rows = report.rows.toSorted((left, right) => titleOf(left).localeCompare(titleOf(right)));
  return (
    <ReportTable key={group} title={m[group]} fileName={`overview-${group}-${periodFileName(period)}`} columns={columns} rows={rows} total={report.total} rowKey={(row) => row.name}>
      {group !== 'day' && rows.length > 0 && <p class="field-help">{m.attribution}</p>}
    </ReportTable>
  );
}

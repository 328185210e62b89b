// The overview: calls, first-contact resolution, first response time, repeat callers and CSAT from the history database.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { ContactReport, ContactReportRow } from '../api/types.ts';
import { Chart } from '../ui/chart.tsx';
import { formatDate, formatShortDate, listDays } from '../ui/days.ts';
import { QueryResult } from '../ui/errors.tsx';
import { SelectField } from '../ui/field.tsx';
import { formatPercent } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { formatValue, type NumberColumn, type ReportColumn } from './columns.ts';
import { NameField, ReportFrame, useFilters, type Filters } from './filters.tsx';
import { HistoryResult, contactsHref, loadPages } from './history.tsx';
import { t } from './messages.ts';
import { metricDefinitions, metricTitles, totalTitle } from './metric-labels.ts';
import { useTitleOf } from './names.ts';
import { contactMetrics as m } from './overview-messages.ts';
import { historyPeriod, lengthInDays, periodFileName, shiftRange, type DateRange } from './period.ts';
import { ReportTable } from './report-table.tsx';

const SUBJECTS = ['queue', 'agent', 'team'] as const;
const GROUPS = [...SUBJECTS, 'day'] as const;
const GROUP_TITLES = { queue: common.queue, agent: common.agent, team: common.team, day: t.day };

type Group = typeof GROUPS[number];
/** The one queue, agent or team to which the report is limited. */
type Scope = Partial<Record<typeof SUBJECTS[number], string>>;

const COLUMNS = {
  calls: { title: m.calls, definition: m.callsDefinition, format: 'count', value: (row) => row.contacts },
  answered: { title: metricTitles.answered, definition: metricDefinitions.answered, format: 'count', value: (row) => row.answered },
  abandoned: { title: metricTitles.abandoned, definition: m.abandonedDefinition, format: 'count', value: (row) => row.abandoned },
  fcr: { title: m.fcr, definition: m.fcrDefinition, format: 'ratio', value: (row) => row.first_contact_resolution },
  firstResponse: { title: m.firstResponse, definition: m.firstResponseDefinition, format: 'time', value: (row) => row.first_response_ms },
  repeatCallers: { title: m.repeatCallers, definition: m.repeatCallersDefinition, format: 'count', value: (row) => row.repeat_callers },
  repeatRate: { title: m.repeatRate, definition: m.repeatRateDefinition, format: 'ratio', value: (row) => row.repeat_call_rate },
  csat: { title: m.csat, definition: m.csatDefinition, format: 'score', value: (row) => row.csat },
  responses: { title: m.responses, format: 'count', value: (row) => row.csat_responses },
} satisfies Record<string, NumberColumn<ContactReportRow>>;

const HEADLINES = [COLUMNS.calls, COLUMNS.answered, COLUMNS.fcr, COLUMNS.firstResponse, COLUMNS.repeatCallers, COLUMNS.csat];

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
  const subject = SUBJECTS.find((key) => filters.text(key));
  const scope: Scope = subject ? { [subject]: filters.text(subject) } : {};
  // The database has no totals for combinations, such as the agents of one queue.
  const group = subject ? 'day' : filters.choice('group', GROUPS);
  const fields = (
    <>
      {SUBJECTS.map((key) => (
        <NameField key={key} label={GROUP_TITLES[key]} subject={key} value={scope[key] ?? ''}
          onChange={(name) => filters.set({ queue: undefined, agent: undefined, team: undefined, [key]: name })} />
      ))}
      <SelectField label={t.groupBy} value={group} disabled={Boolean(subject)} options={GROUPS.map((key) => [key, GROUP_TITLES[key]])} onChange={(key) => filters.set({ group: key })} />
    </>
  );
  return <ReportFrame filters={filters} fields={fields}><Results filters={filters} scope={scope} group={group} /></ReportFrame>;
}

function Results({ filters, scope, group }: { filters: Filters, scope: Scope, group: Group }): VNode {
  const { period } = filters;
  const request = [period.first, period.last, JSON.stringify(scope)];
  const daily = useQuery(() => Promise.all([loadReport(period, 'day', scope), loadReport(shiftRange(period, -lengthInDays(period)), 'day', scope)]), request);
  const byName = useQuery(async () => (group === 'day' ? null : loadReport(period, group, {})), [...request, group]);
  return (
    <HistoryResult query={daily}>
      {([current, previous]) => (
        <>
          <Headlines current={current.total} previous={previous.total} />
          {current.rows.length > 0 && period.first !== period.last && <Charts period={period} rows={current.rows} />}
          <QueryResult query={byName}>{(report) => <Breakdown filters={filters} scope={scope} group={group} report={report ?? current} />}</QueryResult>
        </>
      )}
    </HistoryResult>
  );
}

function Headlines({ current, previous }: Record<'current' | 'previous', ContactReportRow | undefined>): VNode {
  return (
    <dl class="reports-headlines">
      {HEADLINES.map(({ title, definition, format, value }) => (
        <div key={title} class="card" title={definition}>
          <dt>{title}</dt>
          <dd class="reports-headline">{formatValue(format, current && value(current))}</dd>
          {Boolean(previous?.contacts) && <dd class="muted">{t.previousPeriod}: {formatValue(format, previous && value(previous))}</dd>}
        </div>
      ))}
    </dl>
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

function Breakdown({ filters, scope, group, report }: { filters: Filters, scope: Scope, group: Group, report: Report }): VNode {
  const [subjectTitle, { period }] = [useTitleOf(), filters];
  const titleOf = ({ name }: ContactReportRow): string => (!name ? totalTitle : group === 'day' ? name : subjectTitle(group, name));
  const search = (outcome?: string) => ({ name }: ContactReportRow): string | undefined => {
    const filter = group === 'day' ? scope : { [group]: name };
    // Contacts cannot be searched by team. The total of a report by name leaves out calls that the search would find.
    if (filter.team || (!name && group !== 'day')) return undefined;
    return contactsHref(group === 'day' && name ? { first: name, last: name } : period, { ...filter, direction: 'inbound', outcome });
  };
  const renderName = (row: ContactReportRow): VNode | string => {
    if (!row.name) return totalTitle;
    return group === 'day' ? formatDate(row.name) : <a href={filters.hrefWith({ [group]: row.name })}>{titleOf(row)}</a>;
  };
  const columns: ReportColumn<ContactReportRow>[] = [
    { title: GROUP_TITLES[group], value: titleOf, render: renderName },
    ...Object.values({ ...COLUMNS, calls: { ...COLUMNS.calls, href: search() }, abandoned: { ...COLUMNS.abandoned, href: search('abandoned') } })
      // An abandoned call has no agent or team.
      .filter(({ title }) => title !== COLUMNS.abandoned.title || !(group === 'agent' || group === 'team' || scope.agent || scope.team)),
  ];
  const rows = report.rows.toSorted((left, right) => titleOf(left).localeCompare(titleOf(right)));
  return (
    <ReportTable key={group} title={m[group]} fileName={`overview-${group}-${periodFileName(period)}`} columns={columns} rows={rows} total={report.total} rowKey={(row) => row.name}>
      {group !== 'day' && rows.length > 0 && <p class="field-help">{m.attribution}</p>}
    </ReportTable>
  );
}

// The shifts and the adherence report, by agent and day. The server gives agents only their own rows.
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import type { AdherenceRow, ShiftActivity } from '../api/types.ts';
import { PagedTable } from '../campaigns/paged-table.tsx';
import { toSheet, type NumberColumn, type ReportColumn } from '../reports/columns.ts';
import { NameField } from '../reports/filters.tsx';
import { t as reports } from '../reports/messages.ts';
import { tableColumn } from '../reports/report-table.tsx';
import { useApp } from '../shell/app-context.ts';
import { canMonitor } from '../shell/sections.ts';
import { Button } from '../ui/button.tsx';
import type { Column } from '../ui/data-table.tsx';
import { addDays, formatDate } from '../ui/days.ts';
import { confirmAction } from '../ui/dialog.tsx';
import { showToast, withErrorToast } from '../ui/errors.tsx';
import type { Sheet } from '../ui/export.ts';
import { formatNumber, formatTime } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { PeriodFields, slowRequest, useFilters, type Filters } from './filters.tsx';
import { dayLabel } from './intervals.ts';
import { t as planning, tabTitles } from './messages.ts';
import type { Period } from './period.ts';
import { activityLabel, deviationLabels, t } from './shift-messages.ts';

const SHIFT_COLUMNS: ReportColumn<ShiftActivity>[] = [
  { title: reports.activity, value: (row) => row.activity, render: ({ activity }) => <span class={activity === 'work' ? 'badge success' : 'badge'}>{activityLabel(activity)}</span> },
  { title: reports.start, value: (row) => shiftTime(row.start, row.date) },
  { title: reports.end, value: (row) => shiftTime(row.end, row.date) },
  { title: reports.duration, format: 'hours', value: (row) => Date.parse(row.end) - Date.parse(row.start) },
];

const ADHERENCE_COLUMNS: NumberColumn<AdherenceRow>[] = [
  { title: tabTitles.adherence, format: 'ratio', value: (row) => row.adherence },
  { title: t.conformance, format: 'ratio', value: (row) => row.conformance },
  { title: t.scheduled, format: 'hours', value: (row) => row.scheduled_ms },
  { title: deviationLabels['logged-out'], format: 'hours', value: (row) => row.logged_out_ms },
  { title: deviationLabels['not-ready'], format: 'hours', value: (row) => row.not_ready_ms },
  { title: deviationLabels['working-in-break'], format: 'hours', value: (row) => row.worked_in_break_ms },
  { title: deviationLabels.unscheduled, format: 'hours', value: (row) => row.unscheduled_ms },
];

export function ShiftsTab(): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  // An agent's current shift may have begun before midnight.
  const filters = useFilters(canMonitor(session) ? 'from-today' : 'from-yesterday');
  const { request, columns, fields } = useAgentDays(filters, SHIFT_COLUMNS);
  const [deletions, setDeletions] = useState(0);

  async function deleteShifts(): Promise<void> {
    const { date, days, agent } = request;
    const text = t.deleteQuestion(formatDate(date), formatDate(addDays(date, days - 1)), agent ? names.agent(agent) : t.allAgents);
    if (!await confirmAction({ title: t.deleteShifts, text, action: common.delete, danger: true })) return;
    const { deleted } = await rpc('Shifts/DeleteShifts', { date, days, agent }, slowRequest());
    showToast(t.deleted(formatNumber(deleted)));
    setDeletions(deletions + 1);
  }

  return (
    <>
      <PagedTable<ShiftActivity> label={tabTitles.shifts} search={JSON.stringify([request, deletions])} columns={columns.map(unsorted)} rowKey={(row) => `${row.agent} ${row.start}`}
        loadPage={(page) => rpc('Shifts/ListShifts', { ...request, ...page }, slowRequest()).then((list) => [list.shifts, list.next_page_token])}
        emptyText={planning.noShifts} fileName={`shifts-${request.date}`} toSheet={shiftSheet}>
        {fields}
      </PagedTable>
      {/* The request cannot select a team, so it would delete more than a team's table shows. */}
      {can(session, 'Shifts/DeleteShifts') && !request.team && (
        <div class="buttons"><Button icon="trash" variant="danger" onClick={() => withErrorToast(deleteShifts)}>{t.deleteShifts}</Button></div>
      )}
    </>
  );
}

export function AdherenceTab(): VNode {
  const [filters, names] = [useFilters('until-today'), useNames()];
  const { request, columns, fields } = useAgentDays(filters, ADHERENCE_COLUMNS);
  return (
    <>
      <PagedTable<AdherenceRow> label={tabTitles.adherence} search={JSON.stringify(request)} columns={columns.map(unsorted)} rowKey={(row) => `${row.agent} ${row.date}`}
        loadPage={(page) => rpc('Shifts/GetAdherenceReport', { ...request, ...page }, slowRequest()).then((report) => [report.rows, report.next_page_token])}
        emptyText={t.noAdherence} fileName={`adherence-${request.date}`} toSheet={(rows) => names.complete(() => toSheet(columns, rows))}>
        {fields}
      </PagedTable>
      <p class="muted">{t.adherenceHelp}</p>
    </>
  );
}

interface AgentDays<Row> {
  request: Period & { agent: string, team: string };
  columns: ReportColumn<Row>[];
  fields: VNode;
}

/** Returns what both tabs share: the filters, their request, and the agent and the day before the other columns. */
function useAgentDays<Row extends { agent: string, date: string }>(filters: Filters, otherColumns: ReportColumn<Row>[]): AgentDays<Row> {
  const [seesOthers, names] = [canMonitor(useApp().session), useNames()];
  const chosen = (key: string): string => (seesOthers && filters.query.get(key)) || '';
  return {
    request: { ...filters.period, agent: chosen('agent'), team: chosen('team') },
    columns: [
      ...seesOthers ? [{ title: common.agent, value: (row: Row) => names.agent(row.agent) }] : [],
      { title: reports.day, value: (row: Row) => row.date, render: (row: Row) => dayLabel(row.date) },
      ...otherColumns,
    ],
    fields: (
      <>
        <PeriodFields filters={filters} />
        {seesOthers && (['agent', 'team'] as const).map((key) => (
          <NameField key={key} label={common[key]} subject={key} value={chosen(key)} onChange={(name) => filters.set({ agent: undefined, team: undefined, [key]: name })} />
        ))}
      </>
    ),
  };
}

/** Sorting one page of a longer list would mislead. */
function unsorted<Row>(column: ReportColumn<Row>): Column<Row> {
  const { value, ...rest } = tableColumn(column);
  return { render: value, ...rest };
}

/** Formats a time of a shift, with its day if the shift started on an earlier one. */
function shiftTime(time: string, shiftDate: string): string {
  return formatTime(Date.parse(time)) + (time.startsWith(shiftDate) ? '' : ` (${dayLabel(time.slice(0, 10))})`);
}

/** The file has the columns of an import, so that it can be edited and imported again. */
function shiftSheet(rows: ShiftActivity[]): Sheet {
  const fields = ['agent', 'start', 'end', 'activity'] as const;
  return [fields, ...rows.map((row) => fields.map((field) => row[field]))];
}

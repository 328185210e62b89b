// Shifts and adherence as a timeline for each agent and day. The server gives agents only their own rows.
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { asExport, can, rpc } from '../api/client.ts';
import type { AdherenceRow, ShiftActivity } from '../api/types.ts';
import { formatValue, toSheet, type NumberColumn } from '../reports/columns.ts';
import { NameField } from '../reports/filters.tsx';
import { t as reports } from '../reports/messages.ts';
import { useApp } from '../shell/app-context.ts';
import { canMonitor } from '../shell/sections.ts';
import { Button } from '../ui/button.tsx';
import { TablePage, sortRows, useTablePosition, type Column } from '../ui/data-table.tsx';
import { addDays, formatDate } from '../ui/days.ts';
import { confirmAction, showDialog } from '../ui/dialog.tsx';
import { QueryResult, showToast, withErrorToast } from '../ui/errors.tsx';
import { ExportButtons } from '../ui/export-buttons.tsx';
import type { Sheet } from '../ui/export.ts';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import { showActivities } from './activity-mappings.tsx';
import { PeriodFields, slowRequest, useFilters } from './filters.tsx';
import { canSaveMappings } from './import-mappings.ts';
import { dayLabel } from './intervals.ts';
import { t as planning, tabTitles } from './messages.ts';
import { parsePeriod } from './period.ts';
import { ShiftDialog } from './shift-dialog.tsx';
import { deviationLabels, t } from './shift-messages.ts';
import { Timeline, TimelineAxis, TimelineLegend } from './timeline.tsx';
import { loadReport, loadShifts, loadStates, useTimeline, type Selection, type TimelineData } from './timeline-queries.ts';
import { DAY_MINUTES, axisOf, rowKey, spanOf, spansOf, totalRow, type TimelineRow } from './timeline-rows.ts';

const PAGE_SIZE = 50;

const ADHERENCE_COLUMNS: NumberColumn<AdherenceRow>[] = [
  { title: tabTitles.adherence, format: 'ratio', value: (row) => row.adherence },
  { title: t.conformance, format: 'ratio', value: (row) => row.conformance },
  { title: deviationLabels['logged-out'], format: 'hours', value: (row) => row.logged_out_ms },
  { title: deviationLabels['not-ready'], format: 'hours', value: (row) => row.not_ready_ms },
  { title: deviationLabels['working-in-break'], format: 'hours', value: (row) => row.worked_in_break_ms },
  { title: deviationLabels.unscheduled, format: 'hours', value: (row) => row.unscheduled_ms },
];

/** Both tabs show the timeline. That of adherence looks back, has the causes, and starts with the lowest adherence. */
export const ShiftsTab = (): VNode => <TimelineTab isAdherence={false} />;
export const AdherenceTab = (): VNode => <TimelineTab isAdherence />;

function TimelineTab({ isAdherence }: { isAdherence: boolean }): VNode {
  const [{ session }, names, filters] = [useApp(), useNames(), useFilters()];
  const seesOthers = canMonitor(session);
  const chosen = (key: string): string => (seesOthers && filters.query.get(key)) || '';
  // Many agents are compared on one day, and one agent over a week. An agent's current shift may have begun before midnight.
  const query = new URLSearchParams(filters.query);
  if (seesOthers && !chosen('agent') && !query.has('days')) query.set('days', '1');
  const period = parsePeriod(query, filters.today, isAdherence ? 'until-today' : seesOthers ? 'from-today' : 'from-yesterday');
  const selection = { ...period, agent: chosen('agent'), team: chosen('team') };
  const loaded = useTimeline(selection, isAdherence);

  async function deleteShifts(): Promise<void> {
    const { date, days, agent } = selection;
    const text = t.deleteQuestion(formatDate(date), formatDate(addDays(date, days - 1)), agent ? names.agent(agent) : t.allAgents);
    if (!await confirmAction({ title: t.deleteShifts, text, action: common.delete, danger: true })) return;
    const { deleted } = await rpc('Shifts/DeleteShifts', { date, days, agent }, slowRequest());
    showToast(t.deleted(formatNumber(deleted)));
    loaded.reload();
  }

  async function sheet(): Promise<Sheet> {
    if (!isAdherence) return shiftSheet((await loadShifts(selection, asExport)).filter((it) => it.date >= period.date));
    const rows = await loadReport(selection, asExport);
    const subject = [{ title: common.agent, value: (row: AdherenceRow) => names.agent(row.agent) }, { title: reports.day, value: (row: AdherenceRow) => row.date }];
    const scheduled: NumberColumn<AdherenceRow> = { title: t.scheduled, format: 'hours', value: (row) => row.scheduled_ms };
    const columns = [...subject.slice(seesOthers ? 0 : 1), ...ADHERENCE_COLUMNS.slice(0, 2), scheduled, ...ADHERENCE_COLUMNS.slice(2)];
    return names.complete(() => toSheet(columns, rows));
  }

  const mapActivities = async (): Promise<unknown> => await showActivities(session, loaded.data?.shifts.map((it) => it.activity) ?? []) && loaded.reload();
  return (
    <section class="card" aria-label={isAdherence ? tabTitles.adherence : tabTitles.shifts}>
      <div class="filters">
        <PeriodFields filters={{ ...filters, period }} />
        {seesOthers && (['agent', 'team'] as const).map((key) => (
          <NameField key={key} label={common[key]} subject={key} value={chosen(key)} onChange={(name) => filters.set({ agent: undefined, team: undefined, [key]: name })} />
        ))}
        <div class="buttons planning-end">
          <Button onClick={loaded.reload}>{t.refresh}</Button>
          {canSaveMappings(session) && <Button onClick={mapActivities}>{t.activities}</Button>}
          <ExportButtons name={`${isAdherence ? 'adherence' : 'shifts'}-${period.date}`} sheet={sheet} />
        </div>
      </div>
      <QueryResult query={loaded}>{(data) => <TimelineTable loaded={data} selection={selection} isAdherence={isAdherence} onChange={loaded.reloadAgent} />}</QueryResult>
      {loaded.data && loaded.isLoading && <p class="muted" role="status">{common.loading}</p>}
      {isAdherence && <p class="muted">{t.adherenceHelp}</p>}
      {/* The request cannot select a team, so it would delete more than a team's table shows. */}
      {!isAdherence && can(session, 'Shifts/DeleteShifts') && Boolean(loaded.data?.shifts.length) && (
        <div class="buttons">
          <Button icon="trash" variant="danger" disabled={Boolean(selection.team)} onClick={() => withErrorToast(deleteShifts)}>{t.deleteShifts}</Button>
          {selection.team && <span class="muted">{t.deleteNeedsNoTeam}</span>}
        </div>
      )}
    </section>
  );
}

interface TimelineTableProps {
  loaded: TimelineData;
  selection: Selection;
  isAdherence: boolean;
  onChange: (agent: string) => Promise<void>;
}

function TimelineTable({ loaded, selection, isAdherence, onChange }: TimelineTableProps): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const rows = useMemo(() => (isAdherence ? loaded.rows.filter((row) => row.adherence) : loaded.rows), [loaded, isAdherence]);
  const total = useMemo(() => totalRow(rows), [rows]);
  const hasAgents = canMonitor(session) && !selection.agent;
  const hasDays = selection.days > 1 || !hasAgents;
  const label = (row: TimelineRow): string => [hasAgents && names.agent(row.agent), hasDays && dayLabel(row.date)].filter(Boolean).join(', ');
  const figures = ADHERENCE_COLUMNS.slice(0, isAdherence ? undefined : 1);
  const [position, onMove] = useTablePosition(JSON.stringify(selection), { column: isAdherence && hasAgents ? 2 : 0 });

  // Display names are loaded only for the rows that are shown, so agents are sorted by their user names.
  const keys: ((row: TimelineRow) => string | number)[] = [
    rowKey,
    (row) => (row.activities[0] ? spanOf(row.activities[0], row.date).from : DAY_MINUTES),
    ...figures.map(({ value }) => (row: TimelineRow) => (row.adherence && value(row.adherence)) ?? (position.sort?.descending ? -1 : Number.MAX_VALUE)),
    (row) => row.workMs,
  ];
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the keys depend only on the sort order
  const sorted = useMemo(() => sortRows(rows, keys[position.sort?.column ?? 0] ?? rowKey, rowKey, Boolean(position.sort?.descending)), [rows, position.sort]);
  const page = useMemo(() => sorted.slice(position.page * PAGE_SIZE, (position.page + 1) * PAGE_SIZE), [sorted, position.page]);
  const states = useQuery(() => loadStates(page), [page]);
  const axis = axisOf(page.flatMap((row) => spansOf(row, states.data?.get(rowKey(row)))));

  async function open(row: TimelineRow): Promise<void> {
    const dates = [...new Set([...row.activities.map((it) => it.date), row.date])];
    const shifts = dates.map((date) => ({ date, activities: loaded.shifts.filter((it) => it.agent === row.agent && it.date === date) }));
    const props = { title: `${names.agent(row.agent)}, ${formatDate(row.date)}`, row, states: states.data?.get(rowKey(row)), shifts: can(session, 'Shifts/ImportShifts') ? shifts : [] };
    if (await showDialog<boolean>((close) => <ShiftDialog {...props} onClose={close} />)) {
      await withErrorToast(() => onChange(row.agent));
    }
  }

  const sortByStart = (): void => onMove({ sort: { column: 1, descending: position.sort?.column === 1 && !position.sort.descending }, page: 0 });
  const columns: Column<TimelineRow>[] = [
    {
      title: hasAgents ? common.agent : reports.day, value: rowKey,
      render: (row) => (row === total ? `${t.total}: ${formatNumber(rows.length)}` : <Button variant="plain" aria-haspopup="dialog" onClick={() => open(row)}>{label(row)}</Button>),
    },
    {
      title: t.timeline,
      heading: <button type="button" class="plain timeline-heading" title={t.sortByStart} onClick={sortByStart}><TimelineAxis axis={axis} /></button>,
      render: (row) => row !== total && <Timeline row={row} states={states.data?.get(rowKey(row))} axis={axis} />,
    },
    ...figures.map(({ title, format, value }) => ({ title, numeric: true, value: rowKey, render: ({ adherence }: TimelineRow) => formatCell(format, adherence && value(adherence)) })),
    ...isAdherence ? [] : [{ title: t.plannedWork, numeric: true, value: rowKey, render: (row: TimelineRow) => formatCell('hours', row.workMs) }],
  ];
  if (!rows.length) return <p class="muted">{isAdherence ? t.noAdherence : planning.noShifts}</p>;
  return (
    <div class="stack timeline-table">
      <TablePage label={t.timeline} rows={page} rowKey={rowKey} columns={columns} footer={total} position={position} onMove={onMove}
        pageSize={PAGE_SIZE} offset={position.page * PAGE_SIZE} total={rows.length} />
      {states.error && <QueryResult query={states}>{() => null}</QueryResult>}
      <TimelineLegend />
    </div>
  );
}

/** Leaves out the seconds of a duration, which the export has. */
function formatCell(format: NumberColumn<unknown>['format'], value: number | undefined): string {
  if (format !== 'hours' || value === undefined) return formatValue(format, value);
  const minutes = Math.round(value / 60_000);
  return `${formatNumber(Math.floor(minutes / 60))}:${String(minutes % 60).padStart(2, '0')}`;
}

/** The file has the columns of an import, so that it can be edited and imported again. */
function shiftSheet(rows: ShiftActivity[]): Sheet {
  const fields = ['agent', 'start', 'end', 'activity'] as const;
  return [fields, ...rows.map((row) => fields.map((field) => row[field]))];
}

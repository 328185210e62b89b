// Reports that count dispositions, break reasons and IVR steps. They need no history database.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { CountRow, Session } from '../api/types.ts';
import { breakLabel } from '../dispositions.ts';
import { useApp } from '../shell/app-context.ts';
import { QueryResult } from '../ui/errors.tsx';
import { SelectField } from '../ui/field.tsx';
import { formatNumber } from '../ui/format.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames, type Names } from '../ui/names.ts';
import type { ReportColumn } from './columns.ts';
import { ReportFrame, useFilters, type Filters } from './filters.tsx';
import { t } from './messages.ts';
import { metricTitles } from './metric-labels.ts';
import { periodFileName, statisticsPeriod } from './period.ts';
import { ReportTable } from './report-table.tsx';

const KINDS = ['dispositions', 'breaks', 'ivr'] as const;
type Kind = typeof KINDS[number];

const TITLES = { dispositions: t.dispositions, breaks: t.breaks, ivr: t.ivrSteps };
const REQUEST_KINDS = { dispositions: 'result', breaks: 'break', ivr: 'step' };

function columnsOf(kind: Kind, session: Session, names: Names): ReportColumn<CountRow>[] {
  const count = (title: string): ReportColumn<CountRow> => ({ title, format: 'count', value: (row) => row.count });
  switch (kind) {
    case 'dispositions':
      return [{ title: common.disposition, value: (row) => row.name }, count(t.calls)];
    case 'breaks':
      return [
        // The reason of a break that started before the period is unknown.
        { title: t.reason, value: (row) => (row.name ? breakLabel(session, row.name) : t.startedEarlier) },
        count(t.count),
        { title: t.totalTime, format: 'time', value: (row) => row.ms },
      ];
    case 'ivr':
      return [
        { title: t.ivrSteps, value: (row) => `${names.of('Flow', row.name)}, ${t.step} ${row.step}` },
        count(t.entered),
        { title: metricTitles.abandoned, format: 'count', value: (row) => row.gave_up },
        { title: t.digitsPressed, value: (row) => row.keys.map(({ key, count: times }) => `${key === 'several' ? t.multipleDigits : key}: ${formatNumber(times)}`).join(', ') },
      ];
  }
}

export function Counts(): VNode {
  const filters = useFilters('counts');
  const kind = filters.choice('of', KINDS);
  const field = <SelectField label={t.report} value={kind} options={KINDS.map((key) => [key, TITLES[key]])} onChange={(of) => filters.set({ of })} />;
  return <ReportFrame filters={filters} fields={field}><Results filters={filters} kind={kind} /></ReportFrame>;
}

function Results({ filters: { period, zone }, kind }: { filters: Filters, kind: Kind }): VNode {
  const [{ session }, names] = [useApp(), useNames()];
  const query = useQuery(() => rpc('Admin/GetTallies', { of: REQUEST_KINDS[kind], ...statisticsPeriod(period, zone) }), [kind, period.first, period.last, zone]);
  return (
    <QueryResult query={query}>
      {({ tallies }) => (
        <ReportTable title={TITLES[kind]} fileName={`${kind}-${periodFileName(period)}`} columns={columnsOf(kind, session, names)} rows={tallies} rowKey={(row) => `${row.name} ${row.step}`} />
      )}
    </QueryResult>
  );
}

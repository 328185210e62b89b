// How often agents accept the summaries and the dispositions that are suggested to them.
import type { VNode } from 'preact';
import { rpc } from '../api/client.ts';
import type { SuggestionReportRow } from '../api/types.ts';
import { t } from '../assist/messages.ts';
import { useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames } from '../ui/names.ts';
import type { ReportColumn } from './columns.ts';
import { ReportFrame, useFilters, type Filters } from './filters.tsx';
import { HistoryResult } from './history.tsx';
import { tabTitles } from './messages.ts';
import { historyPeriod, periodFileName } from './period.ts';
import { ReportTable } from './report-table.tsx';

export function SuggestionReport(): VNode {
  const filters = useFilters('suggestions');
  return <ReportFrame filters={filters} fields={null}><Results filters={filters} /></ReportFrame>;
}

function Results({ filters: { period } }: { filters: Filters }): VNode {
  const names = useNames();
  const query = useQuery(() => rpc('AssistReports/GetSuggestionReport', historyPeriod(period)), [period.first, period.last]);
  const share = (part: number, whole: number): number | undefined => whole ? part / whole : undefined;
  const columns: ReportColumn<SuggestionReportRow>[] = [
    { title: common.queue, value: (row) => names.queue(row.queue) },
    { title: t.suggested, format: 'count', value: (row) => row.summaries },
    ...(['accepted', 'edited', 'dismissed'] as const).map((state): ReportColumn<SuggestionReportRow> => (
      { title: t[state], format: 'ratio', value: (row) => share(row[state], row.summaries) })),
    { title: t.dispositions, format: 'count', value: (row) => row.dispositions },
    { title: t.chosen, format: 'ratio', value: (row) => share(row.dispositions_chosen, row.dispositions) },
  ];
  return (
    <HistoryResult query={query}>
      {({ rows }) => (
        <ReportTable title={tabTitles.suggestions} fileName={`suggestions-${periodFileName(period)}`} columns={columns} rows={rows} rowKey={(row) => row.queue}>
          <p class="muted">{t.reportHelp}</p>
        </ReportTable>
      )}
    </HistoryResult>
  );
}

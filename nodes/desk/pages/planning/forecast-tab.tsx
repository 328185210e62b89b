// One queue's forecast and staffing.
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { can, rpc } from '../api/client.ts';
import { allQueueTitles } from '../api/session-queues.ts';
import type { Forecast } from '../api/types.ts';
import { locale } from '../i18n.ts';
import { Headlines } from '../reports/headlines.tsx';
import { t as reports } from '../reports/messages.ts';
import { useApp } from '../shell/app-context.ts';
import { useStaffingRights } from '../supervisor/assignments.ts';
import { isTeamSupervisor } from '../supervisor/permissions.ts';
import { Button } from '../ui/button.tsx';
import { QueryResult } from '../ui/errors.tsx';
import { SelectField } from '../ui/field.tsx';
import { useChanges, useQuery } from '../ui/hooks.ts';
import { common } from '../ui/messages.ts';
import { useNames, type Choices } from '../ui/names.ts';
import { Assumptions } from './assumptions.tsx';
import { ERROR_COLUMNS, TOTAL_COLUMNS, serviceLevelColumn, totalsOf } from './columns.ts';
import { DayTable } from './day-table.tsx';
import { IntervalField, PeriodFields, slowRequest, useFilters, type Filters } from './filters.tsx';
import { ForecastCharts } from './forecast-charts.tsx';
import { Accuracy, Warnings } from './forecast-quality.tsx';
import { showImport } from './import-dialog.tsx';
import { LinkedQueues } from './linked-queues.tsx';
import { t } from './messages.ts';
import { Overrides } from './overrides.tsx';
import { parseWhatIf, withinHorizon } from './period.ts';
import { PublishButton } from './publication.tsx';
import { Simulation } from './simulation.tsx';

export function ForecastTab(): VNode {
  const [app, filters] = [useApp(), useFilters()];
  const { session } = app;
  const queues = useQueueChoices(filters.query.get('queue'));
  const queue = filters.query.get('queue') || queues[0]?.[0];
  const [revision, setRevision] = useState(0);
  const { isBorrowed } = useStaffingRights();
  if (!queue) return <p class="info-box" role="status">{t.noQueues}</p>;

  // Queues are shared between teams, so a supervisor of teams changes no forecast.
  const mayChange = can(session, 'Forecasts/SetForecastOverride') && !isTeamSupervisor(session) && isBorrowed(queue) === false;
  const onChange = mayChange ? () => setRevision((count) => count + 1) : undefined;
  const period = withinHorizon(filters.period, filters.today);
  return (
    <>
      <section class="card" aria-label={reports.filters}>
        <div class="filters">
          <div class="planning-queue"><SelectField label={common.queue} value={queue} options={queues} onChange={(name) => filters.set({ queue: name })} /></div>
          <PeriodFields filters={filters} />
          <IntervalField filters={filters} />
          {onChange && (
            <div class="buttons planning-end">
              <PublishButton queue={queue} filters={filters} onPublished={onChange} />
              <Button icon="upload" onClick={async () => await showImport(app, 'history', queue) && onChange()}>{t.importHistory}</Button>
            </div>
          )}
        </div>
      </section>
      {period.days < filters.period.days && <p class="info-box" role="status">{t.horizon}</p>}
      {period.days > 0 && (
        <QueueForecast key={JSON.stringify([queue, period, filters.interval])} queue={queue} filters={{ ...filters, period }} revision={revision} onChange={onChange} />
      )}
      <Overrides queue={queue} filters={filters} revision={revision} onChange={onChange} />
    </>
  );
}

interface QueueForecastProps {
  queue: string;
  filters: Filters;
  /** Counts the user's changes to the history and the overrides. */
  revision: number;
  /** It is undefined if the user may change nothing. */
  onChange: (() => void) | undefined;
}

function QueueForecast({ queue, filters, revision, onChange }: QueueForecastProps): VNode {
  const whatIf = parseWhatIf(filters.query);
  const request = { queue, ...filters.period, interval: filters.interval, ...whatIf };
  const query = useQuery(() => rpc('Forecasts/GetForecast', request, slowRequest()), [JSON.stringify(request), revision]);
  // The previous forecast stays during a recalculation, so that the page keeps its focus and its scroll position.
  const latest = useRef<Forecast | undefined>(undefined);
  if (!query.isLoading) latest.current = query.data;
  const forecast = latest.current;

  if (query.error?.code === 'FailedPrecondition') {
    return <section class="card" role="status"><h2>{t.noForecast}</h2><p>{t.needsHistory}</p><p class="muted" lang="en">{query.error.message}</p></section>;
  }
  return (
    <div class="stack" aria-busy={query.isLoading}>
      {Object.keys(whatIf).length > 0 && <p class="info-box" role="status">{t.whatIfActive}</p>}
      <QueryResult<Forecast> query={{ ...query, data: forecast }}>
        {(shown) => (
          <>
            <Headlines columns={[...TOTAL_COLUMNS, serviceLevelColumn(shown), ...ERROR_COLUMNS]} total={totalsOf(shown)} previous={undefined} />
            <ForecastCharts forecast={shown} />
            <LinkedQueues forecast={shown} filters={filters} />
            <Warnings warnings={shown.warnings} />
            <DayTable forecast={shown} filters={filters} onChange={onChange} />
          </>
        )}
      </QueryResult>
      {(forecast ?? query.error) && <Assumptions forecast={forecast} whatIf={whatIf} onChange={filters.set} />}
      {forecast && <><Simulation key={revision} forecast={forecast} interval={filters.interval} /><Accuracy forecast={forecast} /></>}
    </div>
  );
}

/** Returns the user's queues of all channels. The current one is offered even if it no longer exists. */
function useQueueChoices(current: string | null): Choices {
  const [{ session, live }, names] = [useApp(), useNames()];
  const isRestricted = session.supervised_teams.length > 0;
  useChanges(isRestricted ? live : undefined);
  const queues = new Set([...isRestricted ? live.queues.keys() : Object.keys(allQueueTitles(session)), ...current ? [current] : []]);
  return [...queues].map((name) => [name, names.queue(name)] as const).sort(([, left], [, right]) => left.localeCompare(right, locale, { numeric: true }));
}

// The filters that the tabs of the Planning page share. They are all in the URL.
import type { VNode } from 'preact';
import { serverTime } from '../api/server-clock.ts';
import { locale } from '../i18n.ts';
import { groupTitles, t as reports } from '../reports/messages.ts';
import { replaceRoute, routeTo, useRoute } from '../shell/router.ts';
import { Button } from '../ui/button.tsx';
import { addDays, dateOf } from '../ui/days.ts';
import { Field, SelectField } from '../ui/field.tsx';
import { timeZone } from '../ui/format.ts';
import { t } from './messages.ts';
import { EARLIEST_DATE, FORECAST_DAYS_MAX, LATEST_DATE, parsePeriod, type DefaultPeriod, type Period } from './period.ts';

type Changes = Record<string, string | undefined>;

const PERIOD_DAYS = [1, 7, 14, 28, 56, FORECAST_DAYS_MAX];
/** The server ends a simulation, which is the slowest request, before this time. */
const SLOW_REQUEST_TIMEOUT_MS = 320_000;

export interface Filters {
  period: Period;
  today: string;
  interval: '15m' | '30m';
  query: URLSearchParams;
  /** Returns the link to the Forecast tab with some filters changed. */
  forecastHref: (changes: Changes) => string;
  set: (changes: Changes) => void;
}

/** Replaces the usual timeout for forecasts, simulations and imports. */
export function slowRequest(): AbortSignal {
  return AbortSignal.timeout(SLOW_REQUEST_TIMEOUT_MS);
}

export function useFilters(fallback?: DefaultPeriod): Filters {
  const { path, query } = useRoute();
  const today = dateOf(serverTime(), timeZone());
  return {
    period: parsePeriod(query, today, fallback),
    today,
    interval: query.get('interval') === '15m' ? '15m' : '30m',
    query,
    forecastHref: (changes) => routeTo(['planning', 'forecast'], { ...Object.fromEntries(query), ...changes }),
    set: (changes) => replaceRoute(routeTo(path, { ...Object.fromEntries(query), ...changes })),
  };
}

export function PeriodFields({ filters: { period: { date, days }, set } }: { filters: Filters }): VNode {
  const options = [...new Set([...PERIOD_DAYS, days])].map((length) => [String(length), lengthLabel(length)] as const);
  return (
    <>
      <SelectField label={reports.period} value={String(days)} options={options} onChange={(length) => set({ days: length })} />
      <Field label={reports.from}>
        {(attributes) => (
          // A date that is still being typed is invalid, and sends no query.
          <input {...attributes} type="date" value={date} min={EARLIEST_DATE} max={LATEST_DATE} required
            onChange={({ currentTarget }) => currentTarget.validity.valid && set({ date: currentTarget.value })} />
        )}
      </Field>
      <div class="planning-steps">
        <Button icon="left" label={reports.previousPeriod} onClick={() => set({ date: addDays(date, -days) })} />
        <Button icon="right" label={t.nextPeriod} onClick={() => set({ date: addDays(date, days) })} />
      </div>
    </>
  );
}

export function IntervalField({ filters: { interval, set } }: { filters: Filters }): VNode {
  return <SelectField label={t.interval} value={interval} options={[['30m', groupTitles.half], ['15m', groupTitles.quarter]]} onChange={(length) => set({ interval: length })} />;
}

function lengthLabel(days: number): string {
  const [unit, count] = days % 7 ? ['day', days] : ['week', days / 7];
  return count.toLocaleString(locale, { style: 'unit', unit, unitDisplay: 'long' });
}

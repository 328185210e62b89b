// The chart of today's calls against the forecast, for all queues or for one.
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { can } from '../api/client.ts';
import { hasPublishedForecasts } from '../api/cluster-version.ts';
import { ALL_QUEUES } from '../api/live-view.ts';
import type { DeskQueue } from '../api/types.ts';
import { isText } from '../conversations/channels.tsx';
import { locale } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { useOpenView } from '../shell/live-views.ts';
import { replaceQuery, useRoute } from '../shell/router.ts';
import { Chart, type ChartSeries } from '../ui/chart.tsx';
import { HOUR_MS, dateOf, wallClockMs } from '../ui/days.ts';
import { errorMessage } from '../ui/errors.tsx';
import { Options } from '../ui/field.tsx';
import { formatNumber, formatTime, timeZone } from '../ui/format.ts';
import { common } from '../ui/messages.ts';
import type { Choices } from '../ui/names.ts';
import { useServerTime } from '../ui/timer.tsx';
import { titleOf } from './live-table.tsx';
import { t as supervisorTexts } from './messages.ts';
import { t } from './overview-messages.ts';
import { sum, summedQueues, visitsOfToday } from './queue-totals.ts';
import { halfHoursOf, useForecastCalls, useOfferedCalls } from './trend-data.ts';

/** With more queues than this, the server sends only published forecasts. */
const UNPUBLISHED_QUEUES_MAX = 25;
const CHART_HEIGHT = 122;
const TICK_MS = 3 * HOUR_MS;
/** A label beyond this share of the axis would be cut off. */
const TICKS_END = 0.88;
const BUSY_CALLS_MIN = 0.1;

const collator = new Intl.Collator(locale, { numeric: true });

export function Trend(): VNode {
  const [{ live }, nowMs] = [useApp(), useServerTime()];
  const { page } = useOpenView(live, 'queues', ALL_QUEUES);
  return (
    <section class="card supervisor-trend" aria-label={t.trend}>
      {page?.queues.length ? <TrendChart date={dateOf(nowMs, timeZone())} queues={page.queues} /> : <p class="muted">{page ? supervisorTexts.noQueues : common.loading}</p>}
    </section>
  );
}

function TrendChart({ date, queues }: { date: string, queues: readonly DeskQueue[] }): VNode {
  const { session } = useApp();
  const { choices, name } = useQueueChoice(queues);
  const shown = name ? queues.filter((queue) => queue.name === name) : summedQueues(queues);
  const hasForecasts = hasPublishedForecasts(session) && can(session, 'Forecasts/ListForecasts');
  const offered = useOfferedCalls(date, name, shown.some(({ channel }) => isText(channel)) ? 'CHANNEL_FILTER_ALL' : undefined);
  const forecast = useForecastCalls(date, hasForecasts ? shown.map((queue) => queue.name).sort() : []);
  const expected = forecast.data?.calls ?? [];
  const [first, end] = busyHalfHours(expected, offered.data ?? []);
  const { labels, ticks } = useMemo(() => axisOf(halfHoursOf(date).slice(first, end)), [date, first, end]);

  const series: ChartSeries[] = [
    ...expected.length ? [{ label: t.forecast, color: 'info', area: {}, faded: true, values: labels.map((_, index) => expected[first + index]) } satisfies ChartSeries] : [],
    { label: supervisorTexts.offered, color: 'accent', values: labels.map((_, index) => offered.data?.[first + index]) },
  ];
  function note(): string {
    if (offered.error) return errorMessage(offered.error);
    if (!hasForecasts) return '';
    if (!forecast.data || !offered.data) return forecast.error ? t.forecastUnavailable : common.loading;
    if (!expected.length) return shown.length > UNPUBLISHED_QUEUES_MAX ? t.notPublished : t.noForecast;

    // The totals can be compared only if the forecast covers every queue that has had calls.
    const { queuesWithout } = forecast.data;
    const missing = shown.filter((queue) => visitsOfToday(queue).offered > 0 && queuesWithout.includes(queue.name));
    if (missing.length) return t.withoutForecast(missing.map(titleOf).join(', '));
    const ended = offered.data.slice(0, -1);
    return ended.length > first ? t.soFar(labels[ended.length - first] ?? '', formatNumber(sum(ended)), formatCalls(sum(expected.slice(0, ended.length)), 0)) : '';
  }

  const heading = (
    <select aria-label={t.trendQueue} value={name} onChange={(event) => replaceQuery('trend', event.currentTarget.value)}><Options options={choices} /></select>
  );
  return (
    <>
      <Chart title={t.trend} heading={heading} type="step" height={CHART_HEIGHT} labels={labels} ticks={ticks} series={series} tableLabel={t.table}
        formatValue={(calls) => formatCalls(calls, calls < 10 ? 1 : 0)} />
      <p class={offered.error ? 'field-error' : 'muted'} title={note()}>{note()}</p>
    </>
  );
}

/** Returns the queue in the address, or an empty name for all. */
function useQueueChoice(queues: readonly DeskQueue[]): { choices: Choices, name: string } {
  const wanted = useRoute().query.get('trend');
  const byTitle = queues.map((queue) => [queue.name, titleOf(queue)] as const).sort((one, other) => collator.compare(one[1], other[1]));
  const choices: Choices = [['', summedQueues(queues).length < queues.length ? t.allVoiceQueues : t.allQueues], ...byTitle];
  return { choices, name: queues.find(({ name }) => name === wanted)?.name ?? '' };
}

/** Returns the range of half hours without the empty night, from an hour before the first call. It always has the current one, which is the last of `offered`. */
function busyHalfHours(expected: readonly number[], offered: readonly number[]): [first: number, end: number | undefined] {
  const isBusy = (calls: number): boolean => calls >= BUSY_CALLS_MIN;
  if (!expected.some(isBusy)) return [0, undefined];
  const starts = [expected.findIndex(isBusy), offered.findIndex(isBusy), offered.length - 1].filter((index) => index >= 0);
  return [Math.max(0, Math.min(...starts) - 2), Math.max(expected.findLastIndex(isBusy), offered.length) + 3];
}

function axisOf(starts: number[]): { labels: string[], ticks: [number, string][] } {
  const ticks = starts.flatMap((startMs, index): [number, string][] => wallClockMs(startMs, timeZone()) % TICK_MS || index > starts.length * TICKS_END ? [] : [[index, formatTime(startMs)]]);
  return { labels: starts.map(formatTime), ticks };
}

function formatCalls(calls: number, decimals: number): string {
  return formatNumber(Number(calls.toFixed(decimals)));
}

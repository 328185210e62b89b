// The queues that were planned together with one, because they share its agents.
import { Fragment, type VNode } from 'preact';
import type { Forecast } from '../api/types.ts';
import { formatNumber } from '../ui/format.ts';
import { useNames } from '../ui/names.ts';
import type { Filters } from './filters.tsx';
import { t } from './messages.ts';

const NAMES_MAX = 4;

/** Names the first queues, and counts the rest, which includes those that the user may not see. */
export function LinkedQueues({ forecast, filters }: { forecast: Forecast; filters: Filters }): VNode | null {
  const names = useNames();
  if (forecast.planned_with_count === 0) return null;
  const links = forecast.planned_with.slice(0, NAMES_MAX).map((queue) => <a key={queue} href={filters.forecastHref({ queue })}>{names.queue(queue)}</a>);
  const rest = forecast.planned_with_count - links.length;
  const items = rest > 0 ? [...links, t.otherQueues(formatNumber(rest))] : links;
  return (
    <p class="info-box" role="note">
      <span>
        {t.plannedTogether} {items.map((item, index) => <Fragment key={index}>{index > 0 && ', '}{item}</Fragment>)}.
        {forecast.channel !== 'voice' && ` ${t.includesInterruptions}`}
      </span>
    </p>
  );
}

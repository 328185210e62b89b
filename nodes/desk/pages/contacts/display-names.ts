// Shows agents, queues and times as users know them.
import { useMemo } from 'preact/hooks';
import type { AgentTitles } from '../api/agent-titles.ts';
import { locale } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { wallClockMs } from '../ui/days.ts';
import { useChanges } from '../ui/hooks.ts';
import type { DisplayNames } from './call-timeline.ts';

export type Choices = readonly (readonly [value: string, label: string])[];

export interface Names extends DisplayNames {
  queues: Choices;
  /** Returns the result of `build` once the display names that it uses have been loaded, for an export. */
  complete: AgentTitles['complete'];
}

const TIME = { timeZone: 'UTC', hour: '2-digit', minute: '2-digit' } as const;
const dateTime = new Intl.DateTimeFormat(locale, { ...TIME, day: 'numeric', month: 'short', year: 'numeric' });
const timeWithSeconds = new Intl.DateTimeFormat(locale, { ...TIME, second: '2-digit' });
const collator = new Intl.Collator(locale, { numeric: true });

/** Returns the display names, and renders the component again when those of agents have been loaded. */
export function useNames(): Names {
  const { live: { titles }, session: { queues } } = useApp();
  const changes = useChanges(titles);

  return useMemo(() => ({
    agent: (name) => titles.of(name),
    queue: (name) => (Object.hasOwn(queues, name) && queues[name]) || name,
    queues: Object.entries(queues).map(([name, title]) => [name, title || name] as const).sort((one, other) => collator.compare(one[1], other[1])),
    complete: (build) => titles.complete(build),
  // eslint-disable-next-line react-hooks/exhaustive-deps -- a new object tells callers' memos that the display names have changed
  }), [queues, titles, changes]);
}

/** Formats a timestamp in the tenant's time zone, which the date filters also use. */
export function formatDateTime(ms: number, zone: string): string {
  return dateTime.format(wallClockMs(Math.round(ms), zone));
}

export function formatTimeOfDay(ms: number, zone: string): string {
  return timeWithSeconds.format(wallClockMs(Math.round(ms), zone));
}

// Shows agents, queues and times as users know them.
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { locale } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { canMonitor } from '../shell/sections.ts';
import { wallClockMs } from '../ui/days.ts';
import type { DisplayNames } from './call-timeline.ts';

export type Choices = readonly (readonly [value: string, label: string])[];

export interface Names extends DisplayNames {
  agents: Choices;
  queues: Choices;
}

const TIME = { timeZone: 'UTC', hour: '2-digit', minute: '2-digit' } as const;
const dateTime = new Intl.DateTimeFormat(locale, { ...TIME, day: 'numeric', month: 'short', year: 'numeric' });
const timeWithSeconds = new Intl.DateTimeFormat(locale, { ...TIME, second: '2-digit' });
const collator = new Intl.Collator(locale);

/** Returns the display names. Of all live updates, only those that change the number of agents render the component again. */
export function useNames(): Names {
  const { live, session } = useApp();
  // Other roles do not receive all agents, so their filters take a typed name.
  const [{ queues }, knowsAgents] = [session, canMonitor(session)];
  const [agentCount, setAgentCount] = useState(live.agents.size);
  useLayoutEffect(() => {
    const update = (): void => setAgentCount(live.agents.size);
    live.addEventListener('change', update);
    return () => live.removeEventListener('change', update);
  }, [live]);
  return useMemo(() => {
    const agent = (name: string): string => live.agents.get(name)?.title || name;
    const queue = (name: string): string => (Object.hasOwn(queues, name) && queues[name]) || name;
    const choices = (names: string[], label: (name: string) => string): Choices => (
      names.map((name) => [name, label(name)] as const).sort((one, other) => collator.compare(one[1], other[1])));
    return { agent, queue, agents: choices(knowsAgents && agentCount ? [...live.agents.keys()] : [], agent), queues: choices(Object.keys(queues), queue) };
  }, [live, queues, knowsAgents, agentCount]);
}

/** Formats a timestamp in the tenant's time zone, which the date filters also use. */
export function formatDateTime(ms: number, zone: string): string {
  return dateTime.format(wallClockMs(Math.round(ms), zone));
}

export function formatTimeOfDay(ms: number, zone: string): string {
  return timeWithSeconds.format(wallClockMs(Math.round(ms), zone));
}

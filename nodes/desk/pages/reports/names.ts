// The names and display names of the queues, agents and teams that the user may see.
import { useApp } from '../shell/app-context.ts';
import { useChanges } from '../ui/hooks.ts';
import type { Subject } from './metrics.ts';

export interface Names {
  all: string[];
  titleOf: (name: string) => string;
}

export function useNames(): Record<Subject, Names> {
  const { live } = useApp();
  // Reports wait for the first live update, but are not rendered again for each later one.
  useChanges(live.updatedAtMs ? undefined : live);
  const titled = (rows: Map<string, { title: string }>): Names => ({ all: [...rows.keys()], titleOf: (name) => rows.get(name)?.title || name });
  const untitled = (all: string[]): Names => ({ all, titleOf: (name) => name });
  return {
    queue: titled(live.queues),
    agent: titled(live.agents),
    team: untitled([...new Set([...live.agents.values()].map((agent) => agent.team))].filter(Boolean)),
    number: untitled([]),
    region: untitled([]),
  };
}

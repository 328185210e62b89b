// Counts how many callers entered each step, which keys they pressed and how many hung up.
import { useEffect } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import { serverTime } from '../api/server-clock.ts';
import type { CountRow } from '../api/types.ts';
import { useQuery, type Query } from '../ui/hooks.ts';
import type { StepComparison } from './flow-changes.ts';

const REFRESH_MS = 5000;
/** Counting reads every call of the period, so a slow request is repeated less often: after this multiple of its duration. */
const REFRESH_BACKOFF = 20;

export interface StepCounts {
  query: Query<unknown>;
  /** The counts by the index of the draft's steps. */
  byStep: (CountRow | undefined)[];
}

/** Loads the counts of the last `hours`, and keeps them current. `flow` is undefined until it is published. A period of 0 turns counting off. */
export function useStepCounts(flow: string | undefined, origins: StepComparison['origins'], hours: number): StepCounts {
  const query = useQuery(async () => {
    if (!flow || !hours) return undefined;
    const startedAt = performance.now();
    const { tallies } = await rpc('Admin/GetTallies', { of: 'step', from_ms: Math.round(serverTime()) - hours * 3_600_000 });
    return { tallies: new Map(tallies.filter(({ name }) => name === flow).map((tally) => [tally.step - 1, tally])), tookMs: performance.now() - startedAt };
  }, [flow, hours]);
  const { data, error, isLoading, reload } = query;
  useEffect(() => {
    if (isLoading || !(data ?? error)) return undefined;
    const timer = setInterval(() => document.hidden || reload(), error ? 60_000 : Math.max(REFRESH_MS, (data?.tookMs ?? 0) * REFRESH_BACKOFF));
    return () => clearInterval(timer);
  }, [data, error, isLoading, reload]);
  return { query, byStep: origins.map((origin) => origin === undefined ? undefined : data?.tallies.get(origin)) };
}

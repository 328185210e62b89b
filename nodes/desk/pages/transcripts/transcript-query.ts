// Loads a transcript, and checks again for a while if it is not ready.
import { useEffect, useRef } from 'preact/hooks';
import { ApiError } from '../api/client.ts';
import type { Transcript } from '../api/types.ts';
import { useQuery, type Query } from '../ui/hooks.ts';

/** The delays between checks. There are few, because each request for a recording's transcript is written to the audit log. */
const POLL_DELAYS_MS = [5000, 10_000, 20_000, 40_000, 80_000];
/** The audio was not transcribed, the user may not read the transcript, or the cluster has no history database or runs an earlier release. */
const ABSENCE_CODES = ['NotFound', 'PermissionDenied', 'FailedPrecondition', 'Unimplemented'];

/** The data is null if there is no transcript. With `isExpected`, a missing transcript is checked again like a pending one. */
export function useTranscript(load: () => Promise<Transcript>, isExpected = false): Query<Transcript | null> {
  const query = useQuery(() => load().catch((error: unknown) => {
    if (error instanceof ApiError && ABSENCE_CODES.includes(error.code)) return null;
    throw error;
  }), []);
  const { data, isLoading, reload } = query;
  const polls = useRef(0);
  const isWaiting = !isLoading && (data ? data.state === 'pending' : isExpected);
  useEffect(() => {
    const delayMs = POLL_DELAYS_MS[polls.current];
    if (!isWaiting || delayMs === undefined) return undefined;
    const timer = setTimeout(() => {
      polls.current += 1;
      reload();
    }, delayMs);
    return () => clearTimeout(timer);
  }, [isWaiting, reload]);
  return query;
}

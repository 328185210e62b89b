// Follows the live transcript of a call with long polls.
import { useEffect, useState } from 'preact/hooks';
import { ApiError, decimalCallId, rpc } from '../api/client.ts';
import type { LiveTranscript } from '../api/types.ts';

const WAIT_SECONDS = 20;
const TIMEOUT_MS = 35_000;
/** The pause after a failure, and after a response that came early without news. */
const RETRY_MS = 1000;

export interface FollowedTranscript {
  /** It is undefined if the call has none. */
  transcript?: LiveTranscript;
  error?: ApiError;
}

/** A call without a transcript is asked for again only when `stage` changes, so a centre without live transcripts causes no polling. */
export function useLiveTranscript(call: string, stage: string): FollowedTranscript {
  const [followed, setFollowed] = useState<FollowedTranscript>({});
  useEffect(() => {
    const stop = new AbortController();
    void follow(call, stop.signal, setFollowed);
    return () => stop.abort();
  }, [call, stage]);
  return followed;
}

async function follow(call: string, stop: AbortSignal, show: (update: (last: FollowedTranscript) => FollowedTranscript) => void): Promise<void> {
  let revision = '';
  while (!stop.aborted) {
    const pause = new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    try {
      const request = { call_id: decimalCallId(call), revision, wait_seconds: WAIT_SECONDS };
      const next = await rpc('Assist/GetLiveTranscript', request, AbortSignal.any([stop, AbortSignal.timeout(TIMEOUT_MS)]));
      if (next.state === 'LIVE_TRANSCRIPT_STATE_OFF') return show(() => ({}));
      const isSame = next.revision === revision;
      revision = next.revision;
      show(({ transcript }) => ({ transcript: isSame && transcript ? { ...next, segments: transcript.segments } : next }));
      if (isSame) await pause;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (stop.aborted || ['PermissionDenied', 'Unauthenticated', 'FailedPrecondition'].includes(error.code)) return;
      show((last) => ({ ...last, error }));
      revision = '';
      await pause;
    }
  }
}

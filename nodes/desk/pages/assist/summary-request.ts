// Asks for a summary, which can take a language model more than a minute.
import { useEffect, useState } from 'preact/hooks';
import { rpc } from '../api/client.ts';
import type { SuggestedSummary, SuggestSummaryRequest } from '../api/types.ts';
import { errorMessage } from '../ui/errors.tsx';
import { useQuery } from '../ui/hooks.ts';

export const STATEMENTS = ['reason', 'outcome', 'follow_up'] as const;

const TIMEOUT_MS = 115_000;
/** A centre without summaries answers sooner than this, so its agents are promised none. */
const NOTICE_DELAY_MS = 1500;

interface SummaryRequest extends SuggestedSummary {
  isSlow: boolean;
  retry: () => void;
}

export function useSummary({ call_id, conversation_id, queue, is_handover }: Partial<SuggestSummaryRequest>): SummaryRequest {
  const { data, error, isLoading, reload } = useQuery(
    () => rpc('Assist/SuggestSummary', { call_id, conversation_id, queue, is_handover }, AbortSignal.timeout(TIMEOUT_MS)), [call_id, conversation_id, queue, is_handover]);
  const [isSlow, setSlow] = useState(false);
  useEffect(() => {
    setSlow(false);
    const timer = setTimeout(() => setSlow(isLoading), NOTICE_DELAY_MS);
    return () => clearTimeout(timer);
  }, [isLoading]);
  // An agent who only took a consultation may have no right to a summary, and needs none.
  const failure = error && error.code !== 'PermissionDenied' ? errorMessage(error) : '';
  return { summary: data?.summary, problem: isLoading ? '' : failure || (data?.problem ?? ''), isSlow: isSlow && isLoading, retry: reload };
}

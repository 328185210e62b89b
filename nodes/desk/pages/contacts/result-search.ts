import { ApiError, can, rpc } from '../api/client.ts';
import { useApp } from '../shell/app-context.ts';
import { useQuery } from '../ui/hooks.ts';

/**
 * Returns whether contacts can be searched by result, figure and team, which needs a history database and cluster version 15.
 * It is true until the nodes have answered otherwise.
 */
export function useResultSearch(): boolean {
  const maySearch = can(useApp().session, 'History/SearchContacts');
  // Nodes of earlier releases would ignore the filter, but they reject the relative time.
  const { error } = useQuery(async () => maySearch && rpc('History/SearchContacts', { result: 'answered', from: '-1m', page_size: 1 }), [maySearch]);
  return maySearch && !(error instanceof ApiError && ['FailedPrecondition', 'InvalidArgument', 'Unimplemented'].includes(error.code));
}

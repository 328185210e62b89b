// What the reports from the history database share.
import type { ComponentChildren, VNode } from 'preact';
import { ApiError, can } from '../api/client.ts';
import { useApp } from '../shell/app-context.ts';
import { routeTo } from '../shell/router.ts';
import { QueryResult } from '../ui/errors.tsx';
import type { Query } from '../ui/hooks.ts';
import { t } from './messages.ts';

/** Returns whether a request failed because the cluster has no history database, or has nodes of a release without one. */
export function isHistoryMissing(error: unknown): boolean {
  return error instanceof ApiError && ['FailedPrecondition', 'Unimplemented'].includes(error.code);
}

/** Like `QueryResult`, but explains a missing history database with the text `missing`. */
export function HistoryResult<T>({ query, missing = t.needsHistory, children }: { query: Query<T>, missing?: string, children: (data: T) => ComponentChildren }): VNode {
  const { session } = useApp();
  if (!isHistoryMissing(query.error)) return <QueryResult query={query}>{children}</QueryResult>;
  return <p class="info-box" role="status"><span>{missing}</span>{can(session, 'Admin/GetStats') && <a href={routeTo(['reports', 'statistics'])}>{t.showStatistics}</a>}</p>;
}

/** Loads pages until there are no more, or until there are at least `rowsMax` rows. */
export async function loadPages<Row>(loadPage: (token: string) => Promise<[rows: Row[], nextToken: string]>, rowsMax = Infinity): Promise<{ rows: Row[], hasMore: boolean }> {
  const rows: Row[] = [];
  let token = '';
  do {
    const [page, nextToken] = await loadPage(token);
    rows.push(...page);
    token = nextToken;
  } while (token && rows.length < rowsMax);
  return { rows, hasMore: token !== '' };
}

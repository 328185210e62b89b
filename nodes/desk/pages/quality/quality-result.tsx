import type { ComponentChildren, VNode } from 'preact';
import { t as contacts } from '../contacts/messages.ts';
import { QueryResult } from '../ui/errors.tsx';
import type { Query } from '../ui/hooks.ts';

/** Like `QueryResult`, but explains that the cluster has no history database. */
export function QualityResult<T>({ query, children }: { query: Query<T>, children: (data: T) => ComponentChildren }): VNode {
  return query.error?.code === 'FailedPrecondition' ? <p class="info-box">{contacts.noDatabase}</p> : <QueryResult query={query}>{children}</QueryResult>;
}

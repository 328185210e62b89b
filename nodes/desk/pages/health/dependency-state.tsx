// Loads the health of the dependencies, and shows the state of one.
import type { VNode } from 'preact';
import { can, rpc } from '../api/client.ts';
import type { DependencyState, DependencyStatus } from '../api/types.ts';
import { labelOf } from '../i18n.ts';
import { useApp } from '../shell/app-context.ts';
import { formatTimestamp } from '../ui/format.ts';
import { useQuery, useRefresh, type Query } from '../ui/hooks.ts';
import { kindImpacts, stateTitles, t } from './messages.ts';

const REFRESH_INTERVAL_MS = 5000;

const BADGE_CLASSES: Partial<Record<DependencyState, string>> = {
  DEPENDENCY_STATE_UP: 'badge success',
  DEPENDENCY_STATE_DEGRADED: 'badge warning',
  DEPENDENCY_STATE_DOWN: 'badge danger',
};

export const isFailing = ({ state }: DependencyStatus): boolean => state === 'DEPENDENCY_STATE_DEGRADED' || state === 'DEPENDENCY_STATE_DOWN';

/** Keeps loading the dependencies that the user may see, worst first. Without `isWanted`, the list is empty. */
export function useDependencies(isWanted = true): Query<DependencyStatus[]> {
  const isEnabled = can(useApp().session, 'Admin/GetStatus') && isWanted;
  const query = useQuery(async () => isEnabled ? (await rpc('Admin/GetStatus')).dependencies : [], [isEnabled]);
  useRefresh({ ...query, isLoading: query.isLoading || !isEnabled }, REFRESH_INTERVAL_MS);
  return query;
}

export function StateBadge({ state }: { state: DependencyState }): VNode {
  return <span class={BADGE_CLASSES[state] ?? 'badge'}>{stateTitles[state]}</span>;
}

/** Says what a failure means and why it happens, or why the state is unknown. */
export function StateDetails({ status }: { status: DependencyStatus }): VNode {
  const { kind, error, processes, failing_since_ms: sinceMs, used_at_ms: usedAtMs } = status;
  return (
    <div class="health-details">
      {!usedAtMs && <div class="muted">{kind === 'trunk' ? t.notChecked : t.notUsed}</div>}
      {isFailing(status) && Object.hasOwn(kindImpacts, kind) && <div>{labelOf(kindImpacts, kind)}</div>}
      {error && <div>{t.lastError}: <span lang="en">{error}</span></div>}
      {sinceMs > 0 && <div class="muted">{t.since}: {formatTimestamp(sinceMs)}</div>}
      {processes.length > 0 && <div class="muted">{t.affects}: {processes.join(', ')}</div>}
    </div>
  );
}

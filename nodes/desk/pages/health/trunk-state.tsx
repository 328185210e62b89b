// The state of trunks in their list and on their pages.
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { DependencyStatus } from '../api/types.ts';
import type { ConfigDocument } from '../config/values.ts';
import type { Column } from '../ui/data-table.tsx';
import { common } from '../ui/messages.ts';
import { StateBadge, StateDetails, useDependencies } from './dependency-state.tsx';
import { stateTitles, t } from './messages.ts';

const statusOf = (trunk: ConfigDocument, all: DependencyStatus[] = []): DependencyStatus | undefined => (
  all.find(({ kind, name }) => kind === 'trunk' && name === trunk.name));

/** A trunk that should register is up only while every gateway is registered. */
function TrunkBadges({ trunk, status }: { trunk: ConfigDocument, status: DependencyStatus }): VNode {
  const isRegistered = trunk.registration !== undefined && status.state === 'DEPENDENCY_STATE_UP';
  return <><StateBadge state={status.state} /> {isRegistered && <span class="badge success">{t.registered}</span>}</>;
}

/** Returns the column with each trunk's state, or nothing for another kind of document. */
export function useTrunkStateColumn(kind: string): Column<ConfigDocument> | undefined {
  const all = useDependencies(kind === 'Trunk').data;
  return useMemo(() => kind !== 'Trunk' ? undefined : {
    title: common.status,
    value(trunk: ConfigDocument): string {
      const status = statusOf(trunk, all);
      return status ? stateTitles[status.state] : '';
    },
    render(trunk: ConfigDocument): VNode | undefined {
      const status = statusOf(trunk, all);
      return status && <TrunkBadges trunk={trunk} status={status} />;
    },
  }, [kind, all]);
}

export function TrunkState({ trunk, title = common.status }: { trunk: ConfigDocument, title?: string }): VNode | null {
  const status = statusOf(trunk, useDependencies().data);
  if (!status) return null;
  return (
    <section class="card stack" aria-label={title}>
      <h2>{title} <TrunkBadges trunk={trunk} status={status} /></h2>
      <StateDetails status={status} />
    </section>
  );
}

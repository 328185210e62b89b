// Subscribes a component to the page of a live table that it shows.
import { useLayoutEffect } from 'preact/hooks';
import type { LiveState } from '../api/live-state.ts';
import { queryKey, type LiveQuery, type LiveView } from '../api/live-view.ts';
import { useChanges } from '../ui/hooks.ts';
import { useApp } from './app-context.ts';

/** Keeps a view open while the component is shown and has a query. The component decides itself when to render again. */
export function useOpenView(live: LiveState, id: string, query: LiveQuery | undefined): LiveView {
  const view = live.view(id);
  // eslint-disable-next-line react-hooks/exhaustive-deps -- the key stands for the query, which is a new object in each rendering
  useLayoutEffect(() => query && view.open(query), [view, query && queryKey(query)]);
  return view;
}

/** Like `useOpenView`, and renders the component again when the view changes. */
export function useView(live: LiveState, id: string, query: LiveQuery | undefined): LiveView {
  useChanges(query && live);
  return useOpenView(live, id, query);
}

/** Returns the teams of the agents whom the user may see. */
export function useTeams(isWanted = true): readonly string[] {
  return useView(useApp().live, 'teams', isWanted ? { table: 'VIEW_TABLE_AGENTS', with_teams: true } : undefined).page?.teams ?? [];
}

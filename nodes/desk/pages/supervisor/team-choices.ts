// The teams that filters offer.
import { useApp } from '../shell/app-context.ts';
import { useView } from '../shell/live-views.ts';
import { canMonitor } from '../shell/sections.ts';
import { useNames, type Choices } from '../ui/names.ts';

/** Returns the teams of the agents whom the user sees. Agents and auditors see none. */
export function useTeamChoices(): Choices {
  const [{ session, live }, names] = [useApp(), useNames()];
  const { page } = useView(live, 'teams', canMonitor(session) ? { table: 'VIEW_TABLE_AGENTS', with_teams: true } : undefined);
  return page?.teams.map((team) => [team, names.of('Team', team)] as const) ?? [];
}

import { can } from '../api/client.ts';
import type { Session } from '../api/types.ts';

/** Returns whether the user may control other agents, their calls and queues. */
export function canControl(session: Session): boolean {
  return can(session, 'Admin/SwitchQueue');
}

/** Returns whether the user may control or monitor other agents. A custom role can allow one without the other. */
export function canSupervise(session: Session): boolean {
  return canControl(session) || can(session, 'Admin/MonitorCall');
}

/** Returns whether the role covers only some teams. A role for a whole business unit lists teams too, among them "UNIT (no team)". */
export function isTeamSupervisor({ supervised_teams: teams }: Session): boolean {
  return teams.length > 0 && !teams.some((team) => team.endsWith(' (no team)'));
}

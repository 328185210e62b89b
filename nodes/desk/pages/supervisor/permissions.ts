import { can } from '../api/client.ts';
import type { Session } from '../api/types.ts';

/** Returns whether the user may act on other agents and their calls. */
export function canSupervise(session: Session): boolean {
  return can(session, 'Admin/MonitorCall');
}

/** Returns whether the user may change what concerns the whole tenant: schedules and wallboard links. A supervisor of teams may not. */
export function canSuperviseTenant(session: Session): boolean {
  return canSupervise(session) && !session.supervised_teams.length;
}

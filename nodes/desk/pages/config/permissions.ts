// Which documents a user may see and change. The nodes make the actual decision, in `user_rights.rs` and `config_scopes.rs`.
import { can, hasScope, hasWholeRole, roleUnits } from '../api/client.ts';
import type { Session } from '../api/types.ts';
import { canReadDocuments } from '../shell/sections.ts';
import { canJoinUnit } from './schema.ts';
import { asList, asText, type ConfigDocument } from './values.ts';

/** The kinds that have a scope of their own. Of these, the scope `config` changes only tables and switches. */
const KIND_SCOPES: Record<string, string> = {
  Agent: 'users', Team: 'users', Group: 'users', Role: 'users', RoutingProfile: 'users', Webhook: 'webhooks', Table: 'tables', Switch: 'tables',
};

/** Returns whether a kind's pages are for the user. A role for business units gets only the kinds that a unit can own. */
export function canOpenKind(session: Session, kind: string): boolean {
  const isForUnits = canJoinUnit(kind) || kind === 'Forwarding';
  return canReadDocuments(session, KIND_SCOPES[kind]) && (isForUnits || !roleUnits(session).length);
}

/** Returns whether the user may add and change documents of a kind, or change the `stored` one. */
export function canChange(session: Session, kind: string, stored?: ConfigDocument): boolean {
  if (kind === 'Role') return session.role === 'admin' && hasWholeRole(session);
  const scope = KIND_SCOPES[kind] ?? 'config';
  const isGranted = hasScope(session, scope) || (scope === 'tables' && hasScope(session, 'config'));
  if (!can(session, 'Admin/Apply') || !isGranted || !canOpenKind(session, kind)) return false;

  const units = roleUnits(session);
  if (!stored || !units.length || kind === 'Forwarding') return true;
  return kind === 'Agent' ? isRoleWithin(stored, units) : units.includes(asText(stored.unit));
}

/** Returns whether a user's role reaches no further than some units. The units of supervised teams are not known here, so those count as within. */
function isRoleWithin({ role = 'agent', role_units: granted, unit, leads }: ConfigDocument, units: string[]): boolean {
  if (role === 'agent') return true;
  const theirs = asList(granted ?? unit).map(asText);
  return theirs.length ? theirs.every((name) => units.includes(name)) : Boolean(leads);
}

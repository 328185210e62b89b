// Decides which configuration pages a user's role, tenant and cluster have.
import { can, hasScope, hasWholeRole } from '../api/client.ts';
import { hasBusinessUnits, hasExpressions, hasSwitches, hasTelephonySettings } from '../api/cluster-version.ts';
import type { Session } from '../api/types.ts';
import { canOpenKind } from '../config/permissions.ts';
import { kindOfPath } from '../config/schema.ts';

/** `id` is the page's segment in the URL. Pages that concern the whole cluster are only for users of the default tenant. */
export function isPageOffered(id: string, session: Session): boolean {
  // The other pages without a kind edit parts of the Centre document.
  const isReadable = canOpenKind(session, kindOfPath(id) ?? 'Centre');
  switch (id) {
    case 'retention': return can(session, 'Admin/GetDocuments') && can(session, 'Retention/GetRecordingRetention');
    case 'tokens': return can(session, 'Tokens/ListTokens');
    case 'yaml': return can(session, 'Admin/Apply') && ['config', 'users', 'webhooks'].some((scope) => hasScope(session, scope));
    case 'versions': return can(session, 'Admin/ListVersions');
    case 'webhooks': return can(session, 'Webhooks/ListWebhooks');
    case 'login': case 'scim': return isReadable && hasWholeRole(session);
    case 'trunks': case 'tenants': return isReadable && !session.tenant;
    case 'sites': case 'destinations': return isReadable && hasTelephonySettings(session);
    case 'tables': return isReadable && hasExpressions(session);
    case 'switches': return isReadable && hasSwitches(session);
    case 'units': case 'roles': case 'routing-profiles': return isReadable && hasBusinessUnits(session);
    default: return isReadable;
  }
}

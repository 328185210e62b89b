// Decides which configuration pages a user's tenant and cluster have.
import { hasTelephonySettings } from '../api/cluster-version.ts';
import type { Session } from '../api/types.ts';

/** `id` is the page's segment in the URL. Pages that concern the whole cluster are only for users of the default tenant. */
export function isPageOffered(id: string, session: Session): boolean {
  if (id === 'trunks' || id === 'tenants') return !session.tenant;
  if (id === 'sites' || id === 'destinations') return hasTelephonySettings(session);
  return true;
}

import type { Session } from './types.ts';

/** Returns whether the server evaluates alerts and stores preferences. It does once `cordctl upgrade finish` has enabled cluster version 15. */
export function storesUserSettings(session: Session): boolean {
  return session.cluster_version >= 15;
}

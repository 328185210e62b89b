import type { Session } from './types.ts';

/** Returns whether the server evaluates alerts and stores preferences. It does once `cordctl upgrade finish` has enabled cluster version 15. */
export function storesUserSettings(session: Session): boolean {
  return session.cluster_version >= 15;
}

/** Returns whether IVR flows can have slot questions, example sentences, thresholds and a destination for "agent". All need cluster version 15. */
export function hasSpeechDialogue(session: Session): boolean {
  return session.cluster_version >= 15;
}

/** Returns whether API tokens can have scopes, and whether webhooks' secrets can be set here. Both need cluster version 15. */
export function hasIntegrationSettings(session: Session): boolean {
  return session.cluster_version >= 15;
}

/** Returns whether the cluster has forecasts and shifts, which need cluster version 15. */
export function hasPlanning(session: Session): boolean {
  return session.cluster_version >= 15;
}

/** Returns whether mappings of planning files and activities can be saved, which needs cluster version 16. */
export function hasImportMappings(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether forecasts can be published, which needs cluster version 16. */
export function hasPublishedForecasts(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster has sites, destinations, toll fraud limits and carrier settings. All need cluster version 16. */
export function hasTelephonySettings(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster has business units, custom roles and routing profiles, and can delete tenants. All need cluster version 16. */
export function hasBusinessUnits(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster has login policies, authenticator apps and the access review. All need cluster version 16. */
export function hasLoginPolicies(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster counts visits and work, and can schedule a report with chosen columns. Both need cluster version 16. */
export function hasVisitsAndWork(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster has expressions, tables, sub-flows and splits. All need cluster version 16. */
export function hasExpressions(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster has emergency switches, which need cluster version 16. */
export function hasSwitches(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether flows, entry rules and overflow rules serve chat, SMS and e-mail, which needs cluster version 16. */
export function hasTextRouting(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether a language can have a region or three letters, which needs cluster version 16. */
export function hasLanguageTags(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether a date can be a weekday of a month, such as the fourth Thursday of November. That needs cluster version 16. */
export function hasWeekdayDates(session: Session): boolean {
  return session.cluster_version >= 16;
}

/** Returns whether the cluster has live transcripts, suggested replies and summaries. All need cluster version 16. */
export function hasAgentAssist(session: Session): boolean {
  return session.cluster_version >= 16;
}

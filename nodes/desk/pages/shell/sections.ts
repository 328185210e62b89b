// The sections of the application. Each is a separate file of the bundle, which loads when the section is first opened.
import type { ComponentType } from 'preact';
import { can, hasScope, hasWholeRole, roleUnits } from '../api/client.ts';
import { hasLoginPolicies } from '../api/cluster-version.ts';
import type { DeskAgent, Session } from '../api/types.ts';
import { WALLBOARD_ROLE } from './app-context.ts';
import type { groupTitles, sectionTitles } from './messages.ts';

export interface Section {
  id: keyof typeof sectionTitles;
  /** The heading under which the navigation lists the section. */
  group: keyof typeof groupTitles;
  /** The section's address in earlier releases, which bookmarks may still use. */
  formerId?: string;
  isAvailable: (session: Session, agent: DeskAgent | undefined) => boolean;
  load: () => Promise<{ default: ComponentType }>;
}

/** Returns whether the user sees all calls and agents, rather than only their own work. */
export function canMonitor(session: Session): boolean {
  return can(session, 'Admin/ListCalls');
}

function takesCalls(session: Session, agent: DeskAgent | undefined): boolean {
  if (session.role === WALLBOARD_ROLE || !hasScope(session, 'calls')) return false;
  return session.role === 'agent' || (agent !== undefined && (can(session, 'Admin/ActOnCall') || agent.queues.length > 0));
}

/** Returns whether the user may read the documents that a scope covers. The scope `config:read` covers all. */
export function canReadDocuments(session: Session, scope = 'config'): boolean {
  return can(session, 'Admin/GetDocuments') && (hasScope(session, 'config:read') || hasScope(session, `${scope}:read`));
}

const canSearchContacts = (session: Session): boolean => !['agent', WALLBOARD_ROLE].includes(session.role) && hasScope(session, 'history:read');
/** A role for business units gets no dependencies, because they belong to the whole tenant. */
const canSeeHealth = (session: Session): boolean => ['operator', 'admin'].includes(session.role) && can(session, 'Admin/GetStatus') && !roleUnits(session).length;

/** The first available section is the user's home page, except in a centre that needs to be set up. */
export const SECTIONS: Section[] = [
  { id: 'supervisor', group: 'live', formerId: 'lead', isAvailable: canMonitor, load: () => import('../supervisor/supervisor-page.tsx') },
  { id: 'desk', group: 'live', isAvailable: takesCalls, load: () => import('../agent/desk-page.tsx') },
  { id: 'wallboard', group: 'live', formerId: 'wall', isAvailable: (session) => session.role !== 'auditor' && hasScope(session, 'calls:read'), load: () => import('../wallboard/wallboard-page.tsx') },
  { id: 'contacts', group: 'analytics', isAvailable: canSearchContacts, load: () => import('../contacts/contacts-page.tsx') },
  { id: 'campaigns', group: 'live', isAvailable: (session) => can(session, 'Campaigns/ListCampaigns'), load: () => import('../campaigns/campaigns-page.tsx') },
  { id: 'reports', group: 'analytics', isAvailable: canSearchContacts, load: () => import('../reports/reports-page.tsx') },
  { id: 'planning', group: 'analytics', isAvailable: (session) => can(session, 'Forecasts/GetForecast'), load: () => import('../planning/planning-page.tsx') },
  { id: 'shifts', group: 'live', isAvailable: (session) => session.role === 'agent' && can(session, 'Shifts/ListShifts'), load: () => import('../planning/planning-page.tsx') },
  { id: 'quality', group: 'analytics', isAvailable: (session) => can(session, 'Quality/ListEvaluations'), load: () => import('../quality/quality-page.tsx') },
  { id: 'setup', group: 'administration', isAvailable: (session) => session.role === 'admin' && hasWholeRole(session), load: () => import('../setup/setup-page.tsx') },
  { id: 'users', group: 'administration', isAvailable: (session) => canReadDocuments(session, 'users'), load: () => import('../admin/users-page.tsx') },
  { id: 'ivr', group: 'administration', isAvailable: (session) => can(session, 'FlowDrafts/SaveFlowDraft'), load: () => import('../ivr/ivr-page.tsx') },
  { id: 'configuration', group: 'administration', isAvailable: (session) => can(session, 'Admin/GetDocuments'), load: () => import('../admin/configuration-page.tsx') },
  { id: 'audit', group: 'system', isAvailable: (session) => can(session, 'AuditLog/ListAuditEntries'), load: () => import('../audit/audit-page.tsx') },
  { id: 'access', group: 'system', isAvailable: (session) => can(session, 'Users/ListAccess') && hasLoginPolicies(session), load: () => import('../access/access-page.tsx') },
  { id: 'health', group: 'system', isAvailable: canSeeHealth, load: () => import('../health/health-page.tsx') },
];

/** The page of the manual that explains each section. */
export const MANUAL_PAGES: Record<Section['id'], string> = {
  supervisor: '/docs/guides/supervisors/supervisor.md',
  desk: '/docs/guides/agents/desk.md',
  wallboard: '/docs/guides/supervisors/supervisor.md#wallboards',
  contacts: '/docs/guides/supervisors/contacts.md',
  campaigns: '/docs/guides/campaigns/campaigns.md',
  reports: '/docs/guides/analysts/reports.md',
  planning: '/docs/guides/analysts/planning.md',
  shifts: '/docs/guides/agents/desk.md#see-your-shifts',
  quality: '/docs/guides/supervisors/quality.md',
  setup: '/docs/tutorials/setup.md',
  users: '/docs/guides/managers/users.md',
  ivr: '/docs/guides/ivr/ivr-editor.md',
  configuration: '/docs/guides/managers/administration.md',
  audit: '/docs/guides/compliance/audit-log.md',
  access: '/docs/guides/managers/users.md#review-who-has-access',
  health: '/docs/guides/sres/monitoring.md#system-health',
};

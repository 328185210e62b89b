// The sections of the application. Each is a separate file of the bundle, which loads when the section is first opened.
import type { ComponentType } from 'preact';
import { can } from '../api/client.ts';
import type { DeskAgent, Session } from '../api/types.ts';
import { WALLBOARD_ROLE } from './app-context.ts';
import type { sectionTitles } from './messages.ts';

export interface Section {
  id: keyof typeof sectionTitles;
  /** The section's address in earlier releases, which bookmarks may still use. */
  formerId?: string;
  isAvailable: (session: Session, agent: DeskAgent | undefined) => boolean;
  load: () => Promise<{ default: ComponentType }>;
}

/** Returns whether the user sees all calls and agents, rather than only their own work. */
export function canMonitor(session: Session): boolean {
  return ['supervisor', 'admin', 'viewer', 'operator'].includes(session.role);
}

function takesCalls(session: Session, agent: DeskAgent | undefined): boolean {
  if (session.role === WALLBOARD_ROLE) return false;
  return session.role === 'agent' || (agent !== undefined && (can(session, 'Admin/ActOnCall') || agent.queues.length > 0));
}

const canConfigure = (session: Session): boolean => can(session, 'Admin/Apply');
const canSearchContacts = (session: Session): boolean => canMonitor(session) || session.role === 'auditor';

/** The first available section is the user's home page. */
export const SECTIONS: Section[] = [
  { id: 'supervisor', formerId: 'lead', isAvailable: canMonitor, load: () => import('../supervisor/supervisor-page.tsx') },
  { id: 'desk', isAvailable: takesCalls, load: () => import('../agent/desk-page.tsx') },
  { id: 'wallboard', formerId: 'wall', isAvailable: (session) => session.role !== 'auditor', load: () => import('../wallboard/wallboard-page.tsx') },
  { id: 'contacts', isAvailable: canSearchContacts, load: () => import('../contacts/contacts-page.tsx') },
  { id: 'campaigns', isAvailable: (session) => can(session, 'Campaigns/ListCampaigns'), load: () => import('../campaigns/campaigns-page.tsx') },
  { id: 'reports', isAvailable: canMonitor, load: () => import('../reports/reports-page.tsx') },
  { id: 'quality', isAvailable: (session) => can(session, 'Quality/ListEvaluations'), load: () => import('../quality/quality-page.tsx') },
  { id: 'users', isAvailable: canConfigure, load: () => import('../admin/users-page.tsx') },
  { id: 'ivr', isAvailable: canConfigure, load: () => import('../ivr/ivr-page.tsx') },
  { id: 'configuration', isAvailable: canConfigure, load: () => import('../admin/configuration-page.tsx') },
  { id: 'health', isAvailable: canConfigure, load: () => import('../health/health-page.tsx') },
];

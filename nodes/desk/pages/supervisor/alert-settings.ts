// Stores each user's alert thresholds in the browser.
import { useMemo } from 'preact/hooks';
import type { Session } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { useChanges } from '../ui/hooks.ts';
import { NO_ALERTS, type AlertSettings } from './alerts.ts';
import { parseSettings } from './thresholds.ts';

const changes = new EventTarget();
// Another tab has saved its settings.
addEventListener('storage', ({ key }) => key?.startsWith('alerts ') && changes.dispatchEvent(new Event('change')));

const storageKey = (session: Session): string => `alerts ${session.name}@${session.tenant}`;

export function saveAlertSettings(session: Session, settings: AlertSettings): void {
  localStorage.setItem(storageKey(session), JSON.stringify(settings));
  changes.dispatchEvent(new Event('change'));
}

/** Returns the user's settings, and renders the component again when they change. */
export function useAlertSettings(): AlertSettings {
  useChanges(changes);
  const json = localStorage.getItem(storageKey(useApp().session));
  return useMemo(() => parseSettings(json, NO_ALERTS), [json]);
}

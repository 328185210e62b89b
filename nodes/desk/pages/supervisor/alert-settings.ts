// The alert settings that each browser keeps: whether it shows notifications, and the thresholds from before cluster version 15.
import { useMemo } from 'preact/hooks';
import type { Session } from '../api/types.ts';
import { useApp } from '../shell/app-context.ts';
import { useChanges } from '../ui/hooks.ts';
import { parseStored, storedThresholds } from './browser-thresholds.ts';
import { ALL_METRICS, type Thresholds } from './thresholds.ts';

export interface BrowserAlertSettings {
  thresholds: Thresholds;
  /** Whether a new alert also raises a browser notification. */
  notify: boolean;
}

const changes = new EventTarget();
// Another tab has saved its settings.
addEventListener('storage', ({ key }) => key?.startsWith('alerts ') && changes.dispatchEvent(new Event('change')));

const storageKey = (session: Session): string => `alerts ${session.name}@${session.tenant}`;

/** Stores the settings in the format of the previous release, whose `noAgents` means fewer than one ready agent. */
export function saveBrowserAlertSettings(session: Session, { thresholds, notify }: BrowserAlertSettings): void {
  localStorage.setItem(storageKey(session), JSON.stringify({ ...thresholds, noAgents: Boolean(thresholds.ready?.some(Boolean)), notify }));
  changes.dispatchEvent(new Event('change'));
}

/** Returns the user's settings, and renders the component again when they change. */
export function useBrowserAlertSettings(): BrowserAlertSettings {
  useChanges(changes);
  const json = localStorage.getItem(storageKey(useApp().session));
  return useMemo(() => {
    const stored = parseStored(json);
    const thresholds = storedThresholds({ ...stored.noAgents === true && { ready: [1, null] }, ...stored }, ALL_METRICS);
    return { thresholds, notify: stored.notify === true };
  }, [json]);
}

export function hasThresholds(thresholds: Thresholds): boolean {
  return Object.values(thresholds).flat().some((level) => level !== null);
}

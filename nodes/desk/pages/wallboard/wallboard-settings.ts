// The wallboard's thresholds and queues. Existing links and browsers contain this format, so it must not change.
import type { DeskQueue } from '../api/types.ts';
import { DEFAULT_QUEUE_THRESHOLDS, parseSettings, type QueueThresholds } from '../supervisor/thresholds.ts';

export interface WallboardSettings extends QueueThresholds {
  /** The names or display names of the queues to show, separated by commas. Empty means all. */
  queues: string;
}

export const STORAGE_KEY = 'wall';
const DEFAULTS: WallboardSettings = { ...DEFAULT_QUEUE_THRESHOLDS, queues: '' };

/** Returns the settings in a wallboard link's fragment, or else the stored ones. */
export function readSettings(hash: string, stored: string | null): WallboardSettings {
  return parseSettings(new URLSearchParams(hash).get('look') || stored, DEFAULTS);
}

export function linkFragment(token: string, settings: WallboardSettings): string {
  return `#tv=${token}&look=${encodeURIComponent(JSON.stringify(settings))}`;
}

/** Returns the queues that the user has chosen, or undefined if the wallboard shows all queues and agents. */
export function chosenQueues(queues: DeskQueue[], settings: WallboardSettings): DeskQueue[] | undefined {
  const names = settings.queues.split(',').map((name) => name.trim()).filter(Boolean);
  return names.length ? queues.filter((queue) => names.includes(queue.name) || names.includes(queue.title)) : undefined;
}

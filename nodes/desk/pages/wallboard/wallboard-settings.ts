// The wallboard's thresholds and queues. Existing links and browsers contain this format, so it must not change.
import { DEFAULT_QUEUE_THRESHOLDS, parseSettings, type QueueThresholds } from '../supervisor/thresholds.ts';

export interface WallboardSettings extends QueueThresholds {
  /** The names or display names of the queues to show, separated by commas. Empty means all. */
  queues: string;
}

export const STORAGE_KEY = 'wall';
/** These limits keep the wallboard's two views within one message of 32 KiB. */
const CHOSEN_QUEUES_MAX = 1000;
const CHOSEN_CHARS_MAX = 14_000;
const NAME_CHARS_MAX = 64;
const DEFAULTS: WallboardSettings = { ...DEFAULT_QUEUE_THRESHOLDS, queues: '' };

/** Returns the settings in a wallboard link's fragment, or else the stored ones. */
export function readSettings(hash: string, stored: string | null): WallboardSettings {
  return parseSettings(new URLSearchParams(hash).get('look') || stored, DEFAULTS);
}

export function linkFragment(token: string, settings: WallboardSettings): string {
  return `#tv=${token}&look=${encodeURIComponent(JSON.stringify(settings))}`;
}

/** Returns the names of the queues that the user has chosen, or none if the wallboard shows all. `titles` has the display name of each queue. */
export function chosenQueues(titles: Readonly<Record<string, string>>, settings: WallboardSettings): string[] {
  const entries = settings.queues.split(',').map((entry) => entry.trim()).filter(Boolean);
  const known = Object.entries(titles);
  const names = entries.flatMap((entry) => {
    const matching = known.filter(([name, title]) => entry === name || entry === title).map(([name]) => name);
    // An unknown entry may be the name of a new queue. It is kept, because an empty list would show all queues.
    return matching.length ? matching : [entry.replace(/[^\w.+-]/g, '?').slice(0, NAME_CHARS_MAX)];
  });

  let chars = 0;
  return [...new Set(names)].slice(0, CHOSEN_QUEUES_MAX).filter((name) => {
    chars += JSON.stringify(name).length + 1;
    return chars <= CHOSEN_CHARS_MAX;
  });
}

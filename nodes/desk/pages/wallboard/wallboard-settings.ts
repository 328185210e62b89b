// The wallboard's queues and thresholds, and their format in links and in browsers. Existing links contain that format, so it must not change.
import { parseStored, storedThresholds } from '../supervisor/browser-thresholds.ts';
import type { Metric, Thresholds } from '../supervisor/thresholds.ts';

export interface WallboardSettings {
  /** The names of the queues to show. Links and browsers may also have display names. Empty means all. */
  queues: string[];
  /** The wallboard's own thresholds. Without them, it marks the queues' alerts. */
  thresholds?: Thresholds;
}

export const WALLBOARD_METRICS: readonly Metric[] = ['waiting', 'longest', 'level'];
/** The thresholds of the previous release's wallboard, which fill the gaps in a link and apply until the cluster's upgrade is finished. */
export const FORMER_THRESHOLDS: Thresholds = { waiting: [5, 10], longest: [60, 180], level: [80, 60] };

/** These limits keep the wallboard's two views within one message of 32 KiB. */
const CHOSEN_QUEUES_MAX = 1000;
const CHOSEN_CHARS_MAX = 14_000;
const NAME_CHARS_MAX = 64;

export function parseSettings(json: string | null): WallboardSettings {
  const stored = parseStored(json);
  const queues = typeof stored.queues === 'string' ? stored.queues.split(',').map((entry) => entry.trim()).filter(Boolean) : [];
  const own = storedThresholds(stored, WALLBOARD_METRICS);
  return Object.keys(own).length ? { queues, thresholds: { ...FORMER_THRESHOLDS, ...own } } : { queues };
}

export function formatSettings({ queues, thresholds }: WallboardSettings): string {
  return JSON.stringify({ ...thresholds, queues: queues.join(', ') });
}

/** Returns the settings in a wallboard link's fragment, if it has any. */
export function settingsInLink(hash: string): WallboardSettings | undefined {
  const json = new URLSearchParams(hash).get('look');
  return json ? parseSettings(json) : undefined;
}

export function linkFragment(token: string, settings: WallboardSettings): string {
  return `#tv=${token}&look=${encodeURIComponent(formatSettings(settings))}`;
}

/** Returns the names of the queues that the user has chosen, or none if the wallboard shows all. `titles` has the display name of each queue. */
export function chosenQueues(titles: Readonly<Record<string, string>>, settings: WallboardSettings): string[] {
  const known = Object.entries(titles);
  const names = settings.queues.flatMap((entry) => {
    if (Object.hasOwn(titles, entry)) return [entry];
    const matching = known.filter(([, title]) => entry === title).map(([name]) => name);
    // An unknown entry may be the name of a new queue. It is kept, because an empty list would show all queues.
    return matching.length ? matching : [entry.replace(/[^\w.+-]/g, '_').slice(0, NAME_CHARS_MAX)];
  });

  let chars = 0;
  return [...new Set(names)].slice(0, CHOSEN_QUEUES_MAX).filter((name) => {
    chars += JSON.stringify(name).length + 1;
    return chars <= CHOSEN_CHARS_MAX;
  });
}

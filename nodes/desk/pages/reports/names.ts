// The display names of the subjects of reports.
import { useNames } from '../ui/names.ts';
import type { Subject } from './metrics.ts';

/** Returns a function that finds a subject's display name. */
export function useTitleOf(): (subject: Subject, name: string) => string {
  const names = useNames();
  return (subject, name) => names.of(subject.replace(/^./, (first) => first.toUpperCase()), name);
}

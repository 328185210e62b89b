// The display names of the subjects of reports.
import { useNames } from '../contacts/display-names.ts';
import type { Subject } from './metrics.ts';

/** Returns a function that finds a subject's display name. Teams, numbers and regions keep their names. */
export function useTitleOf(): (subject: Subject, name: string) => string {
  const names = useNames();
  return (subject, name) => (subject === 'agent' || subject === 'queue' ? names[subject](name) : name);
}

// Dispositions and break reasons. The configuration holds them as free text, which records and reports repeat unchanged.
import { reasonLabels } from './agent/state-messages.ts';
import type { Session } from './api/types.ts';
import { labelOf } from './i18n.ts';

type DispositionLists = Pick<Session, 'results' | 'queue_dispositions'>;

/** Returns the dispositions for a queue's calls. A call without a queue has the centre's. */
export function queueDispositions(session: DispositionLists, queue: string | undefined): string[] {
  return session.queue_dispositions.find((list) => list.queue === queue)?.dispositions ?? session.results;
}

/** Returns the dispositions of the centre and of all queues, each once. */
export function allDispositions(session: DispositionLists): string[] {
  return [...new Set([...session.results, ...session.queue_dispositions.flatMap((list) => list.dispositions)])];
}

/** Returns a configured break reason as it was written, and a reason that Cordboard set in the user's language. */
export function breakLabel(session: Pick<Session, 'breaks'>, reason: string): string {
  return reason !== 'break' && session.breaks.includes(reason) ? reason : labelOf(reasonLabels, reason);
}

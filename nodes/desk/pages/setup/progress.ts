// Derives the progress of the guided setup from the configuration. Nothing is stored, so changes made elsewhere count too.
import type { QueueInfo } from '../api/types.ts';
import { asList, asMapping, type ConfigDocument } from '../config/values.ts';

export const STEPS = ['location', 'trunk', 'number', 'hours', 'queue', 'users', 'test'] as const;

export type Step = typeof STEPS[number];

/** The documents that the steps edit. Each is undefined until it has been created. */
export interface Setup {
  centre?: ConfigDocument;
  trunk?: ConfigDocument;
  number?: ConfigDocument;
  schedule?: ConfigDocument;
  queue?: ConfigDocument;
  /** The live state of `queue`. */
  queueState?: QueueInfo;
}

/** Chooses the documents of one route from a number to a queue. `lists` has some documents of each kind. */
export function chooseDocuments(lists: readonly ConfigDocument[]): Setup {
  const first = (kind: string, isPreferred: (document: ConfigDocument) => unknown = () => true): ConfigDocument | undefined => {
    const documents = lists.filter((document) => document.kind === kind && !document.going);
    return documents.find(isPreferred) ?? documents[0];
  };
  const number = first('Number', ({ route }) => asMapping(route).queue);
  const queue = first('Queue', ({ name }) => name === asMapping(number?.route).queue);
  const schedule = first('Schedule', ({ name }) => name === queue?.schedule);
  return { centre: first('Centre'), trunk: first('Trunk', ({ addresses, hosts }) => addresses && hosts), number, queue, schedule };
}

/** `managesTrunks` is false outside the default tenant, whose users cannot see trunks. */
export function doneSteps({ centre, trunk, number, schedule, queue, queueState }: Setup, managesTrunks: boolean): Record<Step, boolean> {
  const isStaffed = Boolean(queueState?.agents_total);
  return {
    location: Boolean(centre?.country && centre.zone),
    trunk: managesTrunks ? asList(trunk?.addresses).length > 0 : Boolean(number),
    number: Boolean(number),
    hours: Boolean(schedule),
    // A queue that has agents but no business hours is meant to be always open.
    queue: Boolean(queue?.schedule) || isStaffed,
    users: isStaffed,
    test: Boolean(queueState?.calls_answered),
  };
}

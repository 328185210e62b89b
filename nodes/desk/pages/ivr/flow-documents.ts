// The documents that are edited together: a flow, and the prompts, business hours, queues and phone numbers that change with it.
import { merge } from '../config/merge.ts';
import { asList, asMapping, isEqual, withKey, type ConfigDocument, type ConfigValue } from '../config/values.ts';
import { SCHEDULE_CONDITIONS, promptsOfFlow, valueOf, type Step } from './flow-model.ts';
import { mergeSteps, type Side, type StepConflict } from './step-merge.ts';

export const DRAFT_KINDS = ['Flow', 'Prompt', 'Schedule', 'Number', 'Queue'] as const;
export type DraftKind = typeof DRAFT_KINDS[number];

/** Documents by `documentKey`. */
export type Documents = ReadonlyMap<string, ConfigDocument>;

/** A step, or a field of a document, that two users changed differently. */
export type DraftConflict = { id: string, document: ConfigDocument } & ({ step: StepConflict } | { step?: undefined, path: string } & Record<Side, ConfigValue | undefined>);

export function documentKey({ kind, name }: { kind: string, name: string }): string {
  return `${kind}/${name}`;
}

export function byKey(documents: readonly ConfigDocument[]): Documents {
  return new Map(documents.map((document) => [documentKey(document), document]));
}

export function stepsIn(documents: Documents, flow: string): Step[] {
  return asList(documents.get(documentKey({ kind: 'Flow', name: flow }))?.['steps']);
}

/** Returns the start of the names of a flow's own prompts. */
export function promptPrefix(flow: string): string {
  return `${flow.slice(0, 56)}-`;
}

/** Names a new prompt after its flow. The suffix is random, so that users who edit at the same time choose different names. */
export function newPromptName(flow: string): string {
  return promptPrefix(flow) + Array.from(crypto.getRandomValues(new Uint8Array(7)), (byte) => (byte % 32).toString(32)).join('');
}

/** Returns the flow, and the documents that differ from `others`. Prompts and business hours that the flow no longer uses are left out. */
export function changedDocuments(flow: string, documents: Documents, others: Documents): Documents {
  const steps = stepsIn(documents, flow);
  const flowKey = documentKey({ kind: 'Flow', name: flow });
  const prompts = new Set(promptsOfFlow(documents.get(flowKey)));
  const schedules = new Set(steps.map((step) => asMapping(valueOf(step, 'when'))).flatMap((when) => SCHEDULE_CONDITIONS.map((key) => when[key])));
  const isUsed = ({ kind, name }: ConfigDocument): boolean => kind === 'Prompt' ? prompts.has(name) : kind !== 'Schedule' || schedules.has(name);
  return new Map([...documents].filter(([key, document]) => key === flowKey || (isUsed(document) && !isEqual(document, others.get(key)))));
}

/** Puts the documents that are new with a flow, such as its prompts, into the flow's business unit. */
export function withUnitOfFlow(flow: string, documents: Documents, live: Documents): Documents {
  const unit = documents.get(documentKey({ kind: 'Flow', name: flow }))?.['unit'];
  return new Map([...documents].map(([key, document]) => [key, live.has(key) || document['unit'] === unit ? document : withKey(document, 'unit', unit)]));
}

/** Returns whether any of `documents` differs from its version in `others`. */
export function differ(documents: Documents, others: Documents): boolean {
  return [...documents].some(([key, document]) => !isEqual(document, others.get(key)));
}

/**
 * Applies my changes from `base` to the other user's version of each document in `mine`. A conflict is resolved to `mine`, unless `useTheirs` has
 * its ID. A document that the other user has deleted is kept.
 */
export function mergeDocuments(base: Documents, mine: Documents, theirs: Documents, useTheirs: ReadonlySet<string> = new Set()): { merged: Documents, conflicts: DraftConflict[] } {
  const conflicts: DraftConflict[] = [];
  function choose(conflict: DraftConflict): Side {
    conflicts.push(conflict);
    return useTheirs.has(conflict.id) ? 'theirs' : 'mine';
  }
  const changedPrompts = (documents: Documents): Set<string> => (
    new Set([...documents].filter(([key, document]) => document.kind === 'Prompt' && !isEqual(document, base.get(key))).map(([, { name }]) => name))
  );

  function mergeFields(key: string, original: ConfigDocument, my: ConfigDocument, their: ConfigDocument): ConfigDocument {
    const found = merge(original, my, their).conflicts;
    // A prompt has either a text or a recording, so a field of one version may not fit into the other.
    if (found.length && my.kind === 'Prompt' && ('sound' in my || 'sound' in their)) {
      return choose({ id: key, document: my, path: '', mine: my, theirs: their }) === 'mine' ? my : their;
    }
    const paths = found.filter((conflict) => choose({ id: `${key} ${conflict.path}`, document: my, ...conflict }) === 'theirs').map(({ path }) => path);
    return merge(original, my, their, new Set(paths)).merged;
  }

  function mergeDocument(key: string, my: ConfigDocument): ConfigDocument {
    const [original = { kind: my.kind, name: my.name }, their] = [base.get(key), theirs.get(key)];
    if (!their || isEqual(my, their)) return my;
    if (!key.startsWith('Flow/')) return mergeFields(key, original, my, their);
    const steps = mergeSteps(asList(original['steps']), asList(my['steps']), asList(their['steps']), {
      choose: (step) => choose({ id: `${key} ${step.origin}`, document: my, step }),
      changedPrompts: { mine: changedPrompts(mine), theirs: changedPrompts(theirs) },
    });
    const withoutSteps = (flow: ConfigDocument): ConfigDocument => withKey(flow, 'steps', undefined);
    return { ...mergeFields(key, withoutSteps(original), withoutSteps(my), withoutSteps(their)), steps };
  }
  return { merged: new Map([...mine].map(([key, my]) => [key, mergeDocument(key, my)])), conflicts };
}

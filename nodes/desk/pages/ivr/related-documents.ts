// The prompts, opening hours and phone numbers that are edited together with a flow, and saved in the same change.
import { resolveConflicts } from '../config/conflict-dialog.tsx';
import { loadDocument } from '../config/documents.ts';
import { merge } from '../config/merge.ts';
import { asMapping, isEqual, type ConfigDocument } from '../config/values.ts';
import { promptsOf, valueOf, type Step } from './flow-model.ts';

export interface RelatedDraft {
  /** The stored document on which the draft is based, or undefined for a new document. */
  stored: ConfigDocument | undefined;
  draft: ConfigDocument;
  /** The configuration version that saved the draft. The draft stands in for the document until the page has loaded that version. */
  savedAs?: number;
}

/** The drafts by `documentKey`. */
export type RelatedDrafts = ReadonlyMap<string, RelatedDraft>;

export function documentKey({ kind, name }: { kind: string, name: string }): string {
  return `${kind}/${name}`;
}

/** Returns the changed documents, except for prompts and opening hours that the steps no longer use. */
export function draftsToSave(related: RelatedDrafts, steps: readonly Step[]): RelatedDraft[] {
  const changed = [...related.values()].filter(({ stored, draft }) => !isEqual(stored, draft));
  if (!changed.length) return [];
  const prompts = new Set(steps.flatMap(promptsOf));
  const schedules = new Set(steps.map((step) => asMapping(valueOf(step, 'when'))).flatMap((when) => [when['open'], when['closed']]));
  return changed.filter(({ draft: { kind, name } }) => kind === 'Prompt' ? prompts.has(name) : kind !== 'Schedule' || schedules.has(name));
}

/** Merges the changes that others have made since the draft was begun. It resolves to undefined if the user cancels at a conflict. */
export async function rebaseDraft(related: RelatedDraft): Promise<RelatedDraft | undefined> {
  const { stored, draft } = related;
  const current = (await loadDocument(draft.kind, draft.name))?.document;
  if (!current || isEqual(stored, current)) return related;
  const base = stored ?? { kind: draft.kind, name: draft.name };
  const { conflicts } = merge(base, draft, current);
  const useTheirs = conflicts.length ? await resolveConflicts(draft.kind, conflicts) : new Set<string>();
  return useTheirs && { stored: current, draft: merge(base, draft, current, useTheirs).merged };
}

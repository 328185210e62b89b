// Finds out what a draft changes in the published flow.
import { asMapping, isEqual } from '../config/values.ts';
import { t } from './draft-messages.ts';
import { documentKey } from './flow-documents.ts';
import { viewOf, type FlowEditor, type FlowView } from './flow-editor-state.ts';
import { fieldsOf, promptsOf, type Step } from './flow-model.ts';
import { alignSteps } from './step-alignment.ts';
import { summariseStep } from './step-descriptions.ts';

export type Change = 'added' | 'changed' | 'moved' | 'removed';

export interface StepComparison {
  /** The published index of each step of the draft, or undefined for a new step. */
  origins: (number | undefined)[];
  /** The change to each step of the draft, or undefined if it is published as it is. */
  changes: (Change | undefined)[];
}

export function compareSteps(draft: FlowView, live: FlowView): StepComparison {
  const { origins, moved } = alignSteps(live.steps, draft.steps);
  const content = (step: Step | undefined): Step => ({ ...fieldsOf(step), label: undefined });
  const changes = draft.steps.map((step, index): Change | undefined => {
    const origin = origins[index];
    if (origin === undefined) return 'added';
    const isChanged = !isEqual(content(step), content(live.steps[origin])) || promptsOf(step).some((name) => !isEqual(draft.find('Prompt', name), live.find('Prompt', name)));
    return isChanged ? 'changed' : moved.has(index) ? 'moved' : undefined;
  });
  return { origins, changes };
}

/** Describes each unpublished change in one line. */
export function listChanges(editor: FlowEditor): { change: Change, text: string }[] {
  const { changes: documents, stored: { live, flow: name }, edited, flow, liveFlow } = editor.draft;
  const [after, before] = [viewOf(editor, edited, live), viewOf(editor, live)];
  const { origins, changes } = compareSteps(after, before);
  const related = [...documents.values()].flatMap((document) => {
    const [change, title] = [live.has(documentKey(document)) ? 'changed' : 'added', document.title ?? document.name] as const;
    switch (document.kind) {
      case 'Number': return [{ change, text: asMapping(document['route'])['flow'] === name ? t.numberLeadsHere(document.name) : document.name }];
      case 'Schedule': return [{ change, text: t.hoursNamed(title) }];
      case 'Queue': return [{ change, text: t.queueSettings(title) }];
      default: return [];
    }
  });
  return [
    ...liveFlow && liveFlow.title !== flow?.title ? [{ change: 'changed' as const, text: t.renamedTo(flow?.title ?? name) }] : [],
    ...changes.flatMap((change, index) => change ? [{ change, text: summariseStep(after, index) }] : []),
    ...before.steps.flatMap((_, index) => origins.includes(index) ? [] : [{ change: 'removed' as const, text: summariseStep(before, index) }]),
    ...related,
  ];
}

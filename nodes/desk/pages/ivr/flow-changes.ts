// Finds out what a draft changes in the published flow.
import { pathLabel } from '../config/labels.ts';
import { t as config } from '../config/messages.ts';
import { asMapping, asText, isEqual } from '../config/values.ts';
import { t } from './draft-messages.ts';
import { documentKey } from './flow-documents.ts';
import { viewOf, type FlowEditor, type FlowView } from './flow-editor-state.ts';
import { AGENT_REQUEST, KEYPAD_PROMPT, OUT_OF_SCOPE, branchesOf, fieldsOf, promptsOf, speechKey, spokenIntents, stepKind, type Step } from './flow-model.ts';
import { examplesOf } from './menu-examples.ts';
import { t as flowTexts } from './messages.ts';
import { t as speech } from './speech-messages.ts';
import { alignSteps } from './step-alignment.ts';
import { branchTitle, describeAgentRequest, describeBranch, describeCondition, describePrompt, describeStep, describeValue, summariseStep } from './step-descriptions.ts';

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

/** Returns the settings of a step in words, by their labels. The label of what the step says or does is empty. */
function settingsOf(view: FlowView, index: number): Map<string, string> {
  const step = view.steps[index];
  const described = ['label', 'when', 'keys', 'intents', 'otherwise', OUT_OF_SCOPE, speechKey(step), stepKind(step)];
  const others = Object.entries(fieldsOf(step)).filter(([key]) => !described.includes(key));
  return new Map([
    ['', describeStep(view, step)],
    [flowTexts.onlyIf.replace(/:$/, ''), describeCondition(view, step)],
    ...branchesOf(step).map((branch): [string, string] => [branchTitle(step, branch), describeBranch(view, branch)]),
    ...others.map(([key, value]): [string, string] => [
      pathLabel('Flow', `steps[${index}].${key}`).split(' › ').at(-1) ?? key, key === KEYPAD_PROMPT ? describePrompt(view, asText(value)) : describeValue(value),
    ]),
  ]);
}

/** Describes each setting that differs, such as "Key 1: Send to queue Sales → Send to queue Billing". */
function listDifferences(before: Map<string, string>, after: Map<string, string>): string[] {
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((label) => {
    const [from, to] = [before, after].map((settings) => settings.get(label) || config.notSet);
    return from === to ? [] : [`${label && `${label}: `}${from} → ${to}`];
  });
}

/** Names only the added and the removed examples of a speech menu, because an intent can have a hundred. */
function listExampleChanges(before: Step | undefined, after: Step | undefined): string[] {
  return [...spokenIntents(after), undefined].flatMap((intent) => {
    const [from, to] = [examplesOf(before, intent), examplesOf(after, intent)];
    const changes = [...to.filter((text) => !from.includes(text)).map((text) => `+ ${text}`), ...from.filter((text) => !to.includes(text)).map((text) => `− ${text}`)];
    return changes.length ? [`${intent === undefined ? speech.outOfScope : `${flowTexts.intentNamed(intent)}, ${flowTexts.phrases}`}: ${changes.join('; ')}`] : [];
  });
}

/** Describes each unpublished change in one line. A changed step also has the old and the new value of each changed setting. */
export function listChanges(editor: FlowEditor): { change: Change, text: string, details?: string[] }[] {
  const { changes: documents, stored: { live, flow: name }, edited, flow, liveFlow } = editor.draft;
  const [after, before] = [viewOf(editor, edited, live), viewOf(editor, live)];
  const { origins, changes } = compareSteps(after, before);
  const detailsOf = (index: number, origin = origins[index] ?? 0): string[] => changes[index] !== 'changed' ? [] : [
    ...listDifferences(settingsOf(before, origin), settingsOf(after, index)), ...listExampleChanges(before.steps[origin], after.steps[index]),
  ];
  const agentRequest = flow?.[AGENT_REQUEST];
  const isAgentRequestChanged = !isEqual(agentRequest, liveFlow?.[AGENT_REQUEST]) || promptsOf(agentRequest).some((prompt) => !isEqual(after.find('Prompt', prompt), before.find('Prompt', prompt)));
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
    ...isAgentRequestChanged ? [{ change: liveFlow ? 'changed' as const : 'added' as const, text: `${speech.agentRequest}: ${describeAgentRequest(after, agentRequest)}` }] : [],
    ...changes.flatMap((change, index) => change ? [{ change, text: summariseStep(after, index), details: detailsOf(index) }] : []),
    ...before.steps.flatMap((_, index) => origins.includes(index) ? [] : [{ change: 'removed' as const, text: summariseStep(before, index) }]),
    ...related,
  ];
}

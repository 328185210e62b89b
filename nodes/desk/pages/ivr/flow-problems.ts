// Finds the mistakes in a flow that the schema cannot describe, so that they appear at their step in the user's language.
import { t as config } from '../config/messages.ts';
import { validateFields } from '../config/validation.ts';
import { asList, asMapping, asText, type ConfigDocument, type ConfigValue } from '../config/values.ts';
import { promptVersions } from '../prompts/prompt-content.ts';
import { t as expressions } from './expression-messages.ts';
import { layOut } from './flow-layout.ts';
import {
  AGENT_REQUEST, BUILT_IN_INTENTS, actionKind, branchesOf, buttonsOf, callbackSettings, choicesOf, isSpokenIntent, keyOf, phrasesOf, promptsOf, smsSettings, speechKey,
  splitPercent, stepKind, textOf, textOfPart, valueOf, type Action, type Branch, type Step,
} from './flow-model.ts';
import { t } from './messages.ts';
import { t as speech } from './speech-messages.ts';
import { thresholdOf } from './thresholds.ts';

/** Takes the place of a step's index for the prompts of an action that belongs to the whole flow. */
export const FLOW_INDEX = -1;

export const stepPath = (index: number): string => `steps[${index}]`;

export const branchPath = (index: number, { group, name }: Omit<Branch, 'action'>): string => `${stepPath(index)}.${group}${group === 'split' ? `[${name}]` : name && `.${name}`}`;

/** The path of the errors in a prompt that a step plays. */
export const promptPath = (index: number, name: string): string => `${stepPath(index)}.prompt.${name}`;

/** Returns the errors by field path. `findPrompt` returns the prompts that are being edited. */
export function findProblems(flow: ConfigDocument, findPrompt: (name: string) => ConfigDocument | undefined): Map<string, string> {
  const steps = asList(flow['steps']);
  const { labels, reachable } = layOut(steps, flow[AGENT_REQUEST]);
  const problems = new Map<string, string>();
  function checkAction(action: Action | undefined, path: string): void {
    const kind = actionKind(action);
    const box = asMapping(valueOf(action, 'voicemail'));
    if (kind === 'jump' && !labels.has(textOf(action, 'jump'))) problems.set(`${path}.jump`, t.chooseStep);
    else if (kind === 'voicemail' && !box['queue'] && !box['agent']) problems.set(`${path}.${keyOf(action, kind)}`, t.chooseMailbox);
    else if (kind && valueOf(action, kind) === '') problems.set(`${path}.${kind}`, t.chooseDestination);
    else if (kind && asMapping(valueOf(action, kind))['expr'] === '') problems.set(`${path}.${kind}.expr`, config.required);
    else if (kind === 'callback') validateFields('scheduled-callback', callbackSettings(action), `${path}.${kind}`).forEach((message, at) => problems.set(at, message));
  }
  function checkPrompts(step: Step | undefined, index: number): void {
    for (const name of promptsOf(step)) {
      const prompt = findPrompt(name);
      if (prompt && promptVersions(prompt).some(({ text }) => text?.trim() === '')) problems.set(promptPath(index, name), t.emptyPrompt);
    }
  }
  function checkTexts(step: Step, path: string): void {
    const hasGap = (text: ConfigValue | undefined): boolean => text !== undefined && promptVersions({ text }).some((version) => !version.text?.trim());
    const field = speechKey(step) ?? 'say';
    if (asList(valueOf(step, field)).map(textOfPart).some(hasGap)) problems.set(`${path}.${field}`, t.emptyText);
    for (const [key, text] of Object.entries(buttonsOf(step))) if (hasGap(text)) problems.set(`${path}.buttons.${key}`, t.emptyText);
  }
  checkAction(flow[AGENT_REQUEST], AGENT_REQUEST);
  checkPrompts(flow[AGENT_REQUEST], FLOW_INDEX);
  steps.forEach((step, index) => {
    const [path, branches] = [stepPath(index), branchesOf(step)];
    if (!reachable.has(index)) problems.set(path, t.unreachable);
    if (stepKind(step) === 'menu' && branches.length === 1 && !valueOf(step, 'extensions')) problems.set(`${path}.keys`, t.needsKey);
    for (const [key, value] of Object.entries(asMapping(valueOf(step, 'when')))) if (value === '') problems.set(`${path}.when.${key}`, t.incompleteCondition);
    if (stepKind(step) === 'sms' && !smsSettings(step)['template']) problems.set(`${path}.sms.template`, t.chooseTemplate);
    if (stepKind(step) === 'split' && (splitPercent(step) < 1 || splitPercent(step) > 100)) problems.set(`${path}.split`, expressions.splitTotal);
    checkAction(step, path);
    for (const branch of branches) checkAction(branch.action, branchPath(index, branch));
    for (const branch of branches.filter((other) => isSpokenIntent(step, other) && !BUILT_IN_INTENTS.includes(other.name))) {
      if (!phrasesOf(step, branch.name).length) problems.set(`${branchPath(index, branch)}.phrases`, t.needsPhrase);
    }
    if (thresholdOf(step, 'confirm-threshold') > thresholdOf(step, 'route-threshold')) problems.set(`${path}.confirm-threshold`, speech.thresholdOrder);
    if (stepKind(step) === 'slot' && !textOf(step, 'keep')) problems.set(`${path}.keep`, config.required);
    if (textOf(step, 'type') === 'choice' && choicesOf(step).length < 2) problems.set(`${path}.choices`, speech.needsChoices);
    choicesOf(step).forEach(({ value }, position) => asText(value).trim() || problems.set(`${path}.choices[${position}].value`, config.required));
    checkPrompts(step, index);
    checkTexts(step, path);
  });
  return problems;
}

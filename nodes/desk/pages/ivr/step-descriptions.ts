// Describes steps and actions in the user's language.
import { asList, asMapping, asText, isMapping, type ConfigDocument, type ConfigValue } from '../config/values.ts';
import { labelOf } from '../i18n.ts';
import { BUILT_IN_PROMPTS } from '../prompts/built-in-prompts.ts';
import { versionFor, type PromptVersion } from '../prompts/prompt-content.ts';
import type { IconName } from '../ui/icon.tsx';
import { t as expressionTexts } from './expression-messages.ts';
import type { FlowView } from './flow-editor-state.ts';
import {
  buttonsOf, callbackSettings, isConditional, promptOfAction, smsSettings, speechKey, stepKind, textOf, textOfPart, valueOf, type Action, type Branch, type Step, type StepKind,
} from './flow-model.ts';
import { conditionNames, recordingActions, stepNames, t } from './messages.ts';
import { t as speechTexts } from './speech-messages.ts';

/** A conditional jump is drawn as a decision, which is `hours` if it checks only the opening hours. */
export type CardKind = StepKind | 'hours' | 'condition';

export const STEP_ICONS: Record<CardKind, IconName> = {
  'say': 'speaker', 'menu': 'keypad', 'digits': 'keypad', 'slot': 'talk', 'survey': 'check', 'wait': 'pause', 'set': 'settings', 'http-lookup': 'globe', 'bot': 'talk',
  'queue': 'people', 'agent': 'headset', 'number': 'phone', 'sip': 'phone', 'voicemail': 'voicemail', 'callback': 'outbound', 'flow': 'branch', 'jump': 'forward',
  'recording': 'record', 'sms': 'mail', 'do-not-call': 'lock', 'hang-up': 'hangUp', 'again': 'undo', 'hours': 'clock', 'condition': 'branch', 'unknown': 'warning',
  'call': 'branch', 'return': 'undo', 'split': 'branch',
};

export function cardKind(step: Step | undefined): CardKind {
  const kind = stepKind(step);
  if (kind !== 'jump' || !isConditional(step)) return kind;
  return Object.keys(asMapping(valueOf(step, 'when'))).every((key) => key === 'open' || key === 'closed') ? 'hours' : 'condition';
}

/** Names the two outcomes of a conditional jump. */
export function outcomesOf(step: Step | undefined): { ifMet: string, otherwise: string } {
  switch (Object.keys(asMapping(valueOf(step, 'when'))).join()) {
    case 'closed': return { ifMet: t.isClosed, otherwise: t.isOpen };
    case 'open': return { ifMet: t.isOpen, otherwise: t.isClosed };
    default: return { ifMet: t.yes, otherwise: t.no };
  }
}

export function stepTitle(view: FlowView, index: number): string {
  return `${index + 1}. ${stepNames[cardKind(view.steps[index])]}`;
}

export function findPrompt(view: FlowView, name: string): ConfigDocument | undefined {
  return view.find('Prompt', name) ?? BUILT_IN_PROMPTS.get(name);
}

/** Returns what a caller hears of a prompt, in the default language unless another is given. */
export function promptVersion(view: FlowView, name: string, language = ''): PromptVersion | undefined {
  const prompt = findPrompt(view, name);
  return prompt && versionFor(prompt, language, view.defaultLanguage);
}

export function describePrompt(view: FlowView, name: string, language = ''): string {
  const version = promptVersion(view, name, language);
  if (!version) return name;
  return version.text === undefined ? t.recordingOf(findPrompt(view, name)?.title ?? name) : version.text.trim() || t.noText;
}

export function describeValue(value: ConfigValue | undefined): string {
  if (Array.isArray(value)) return value.map(describeValue).join(', ');
  return isMapping(value) ? Object.entries(value).map(([key, item]) => key === 'expr' ? describeValue(item) : `${key} = ${describeValue(item)}`).join('; ') : asText(value);
}

/** The kind of document that each field of a step or a condition names. */
const REFERENCED_KINDS: Record<string, string> = {
  open: 'Schedule', closed: 'Schedule', holiday: 'Schedule', switch: 'Switch', caller: 'Caller', region: 'Region', of: 'Queue', queue: 'Queue', agent: 'Agent',
  flow: 'Flow', call: 'Flow', template: 'SmsTemplate',
};

/** Returns the display name of the document that a field names, or an empty text if it names none. */
function titleOf(view: FlowView, key: string, value: ConfigValue | undefined): string {
  const [kind, name] = [Object.hasOwn(REFERENCED_KINDS, key) && REFERENCED_KINDS[key], asText(value)];
  if (!kind || !name) return '';
  return kind === 'Schedule' ? view.find(kind, name)?.title ?? name : view.names.of(kind, name);
}

export function describeCondition(view: FlowView, step: Step | undefined): string {
  return Object.entries(asMapping(valueOf(step, 'when'))).map(([key, value]) => {
    const title = titleOf(view, key, value);
    return value === true ? labelOf(conditionNames, key) : `${labelOf(conditionNames, key)}: ${title || describeValue(value) || t.notChosen}`;
  }).join(' · ');
}

/** Returns a text of the flow in the default language. */
function describeText(view: FlowView, text: ConfigValue | undefined): string {
  return versionFor({ text }, '', view.defaultLanguage)?.text?.trim() || t.noText;
}

function describePart(view: FlowView, part: ConfigValue): string {
  if (textOfPart(part) !== undefined) return describeText(view, textOfPart(part));
  return isMapping(part) ? `{${describeValue(Object.values(part)[0])}}` : describePrompt(view, asText(part));
}

/** Returns the details of a step or an action: what it says, or where it sends the call. */
export function describeStep(view: FlowView, step: Step | undefined): string {
  const [kind, speech] = [stepKind(step), speechKey(step)];
  if (speech) {
    const buttons = Object.values(buttonsOf(step)).map((text) => `[${describeText(view, text)}]`);
    return [...asList(valueOf(step, speech)).map((part) => describePart(view, part)), ...buttons].join(' ');
  }
  switch (kind) {
    case 'again': case 'do-not-call': case 'return': case 'split': return '';
    case 'sms': return titleOf(view, 'template', smsSettings(step)['template']) || t.notChosen;
    case 'unknown': return describeValue(step);
    case 'set': {
      const settings = asMapping(valueOf(step, kind));
      const skills = Object.entries(asMapping(settings['skills'])).map(([skill, level]) => [view.names.of('Skill', skill), level]);
      return describeValue(skills.length ? { ...settings, skills: Object.fromEntries(skills) } : settings) || t.notChosen;
    }
    case 'hang-up': return promptOfAction(step) && describePrompt(view, promptOfAction(step));
    case 'recording': return labelOf(recordingActions, textOf(step, kind));
    // The rest of a URL may contain credentials.
    case 'http-lookup': case 'bot': return /^\w+:\/\/(?:[^/@]*@)?([^/?#]*)/.exec(textOf(step, kind))?.[1] ?? t.notChosen;
    case 'voicemail': {
      const box = asMapping(valueOf(step, kind));
      return titleOf(view, 'queue', box['queue']) || titleOf(view, 'agent', box['agent']) || t.notChosen;
    }
    case 'callback': {
      const { queue, number, at } = callbackSettings(step);
      return [titleOf(view, 'queue', queue) || t.notChosen, asText(asMapping(number)['expr']), describeValue(at)].filter(Boolean).join(' · ');
    }
    case 'jump': {
      const target = view.layout.labels.get(textOf(step, kind));
      return target === undefined ? t.notChosen : stepTitle(view, target);
    }
    default: return titleOf(view, kind, valueOf(step, kind)) || describeValue(valueOf(step, kind)) || t.notChosen;
  }
}

/** Returns the details that a step's card shows below its title. */
export function cardSummary(view: FlowView, step: Step | undefined): string {
  const kind = cardKind(step);
  return kind === 'hours' || kind === 'condition' ? describeCondition(view, step) : kind === 'jump' ? '' : describeStep(view, step);
}

/** Describes a step in one line, with its number. */
export function summariseStep(view: FlowView, index: number): string {
  return [stepTitle(view, index), cardSummary(view, view.steps[index])].filter(Boolean).join(': ');
}

/** Names the case in which a step takes a branch. */
export function branchTitle(step: Step | undefined, { group, name }: Omit<Branch, 'action'>): string {
  if (group === 'split') return expressionTexts.share(textOf(asList(valueOf(step, group))[Number(name)], 'percent'));
  if (group !== 'otherwise') return group === 'keys' ? t.keyNamed(name) : t.intentNamed(name);
  return speechKey(step) === 'ask' ? t.noValidInput : t.onFailure;
}

/** Says where a branch leads. */
export function describeBranch(view: FlowView, { action }: Pick<Branch, 'action'>): string {
  return action === undefined ? t.nextStep : `${stepNames[stepKind(action)]} ${describeStep(view, action)}`.trim();
}

/** Says where callers go who ask for an agent. */
export function describeAgentRequest(view: FlowView, action: Action | undefined): string {
  return action === undefined ? speechTexts.automatic : describeBranch(view, { action });
}

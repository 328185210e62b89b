// Reads the steps of a Flow document. Steps stay in their YAML form, so that the editor keeps every key, including those it does not know.
import { asList, asMapping, asText, isMapping, ownValue, type ConfigMapping, type ConfigValue } from '../config/values.ts';

/** A step or an action. Each is a mapping, or a single word such as `hang-up`. */
export type Step = ConfigValue;
export type Action = ConfigValue;

export const STEPS_MAX = 500;
export const DTMF_KEYS = [...'1234567890*#'];

export const ACTION_KINDS = ['queue', 'agent', 'number', 'sip', 'voicemail', 'callback', 'flow', 'call', 'return', 'jump', 'recording', 'do-not-call', 'hang-up'] as const;
/** The destinations that an expression can name. */
export const COMPUTED_KINDS = ['queue', 'agent', 'number', 'flow'] as const;
/** The steps and actions that need cluster version 16. */
export const VERSION_16_KINDS = ['call', 'return', 'split'];
/** The conditions that name a Schedule document. */
export const SCHEDULE_CONDITIONS = ['open', 'closed', 'holiday'];
export type ActionKind = typeof ACTION_KINDS[number] | 'again';
/** An `ask` step is a `menu`, collects `digits` or a `slot`, or is a `survey`. */
export type StepKind = ActionKind | 'say' | 'menu' | 'digits' | 'slot' | 'survey' | 'wait' | 'set' | 'http-lookup' | 'bot' | 'sms' | 'split' | 'unknown';

/** The keys that a spoken intent may have beside its action and its `phrases`. */
export const CONFIRM_PROMPT = 'confirm-prompt';
export const ALWAYS_CONFIRM = 'always-confirm';
/** The key of a Flow document that says where callers go who ask for an agent. */
export const AGENT_REQUEST = 'agent-request';
/** The key of a question that names the prompt that explains its DTMF keys. */
export const KEYPAD_PROMPT = 'keypad-prompt';
/** The key of a speech menu that lists requests which none of its intents covers. */
export const OUT_OF_SCOPE = 'out-of-scope';
export const THRESHOLD_KEYS = ['route-threshold', 'route-margin', 'confirm-threshold'] as const;
/** The spoken intents that need no phrases. */
export const BUILT_IN_INTENTS = ['yes', 'no'];

const FORMER_KEYS: Record<string, string> = { 'voicemail': 'message', 'bot': 'robot', 'http-lookup': 'look-up', 'csat': 'marks' };

/** An action that a step takes in one case: for a DTMF key, for a spoken intent or a bot's intent, for a share of the calls, or if the step fails. */
export interface Branch {
  group: 'keys' | 'intents' | 'split' | 'otherwise';
  /** The DTMF key, the intent, or the index of the share. */
  name: string;
  /** It is undefined if the flow continues with its next step. */
  action: Action | undefined;
}

/** Returns a step or an action as a mapping. */
export function fieldsOf(step: Step | undefined): ConfigMapping {
  return typeof step === 'string' ? { [step]: true } : asMapping(step);
}

/** Returns the key under which a step stores a field, which is the field's former name if the step was written with it. */
export function keyOf(step: Step | undefined, key: string): string {
  const former = FORMER_KEYS[key];
  return former && Object.hasOwn(fieldsOf(step), former) ? former : key;
}

export function valueOf(step: Step | undefined, key: string): ConfigValue | undefined {
  return fieldsOf(step)[keyOf(step, key)];
}

export function textOf(step: Step | undefined, key: string): string {
  return asText(valueOf(step, key));
}

export function actionKind(action: Action | undefined): ActionKind | undefined {
  return action === 'again' ? action : ACTION_KINDS.find((kind) => valueOf(action, kind) !== undefined);
}

export function stepKind(step: Step | undefined): StepKind {
  const has = (key: string): boolean => valueOf(step, key) !== undefined;
  if (has('say')) return 'say';
  if (has('ask')) return has('type') ? 'slot' : has('keep') ? 'digits' : has('csat') ? 'survey' : 'menu';
  return (['http-lookup', 'bot', 'wait', 'set', 'sms', 'split'] as const).find(has) ?? actionKind(step) ?? 'unknown';
}

export function isConditional(step: Step | undefined): boolean {
  return Object.keys(asMapping(valueOf(step, 'when'))).length > 0;
}

/** Returns an entry of a step's `intents`. That of a spoken intent has the phrases and other settings beside the action. */
export function intentOf(step: Step | undefined, name: string): ConfigValue | undefined {
  return ownValue(asMapping(valueOf(step, 'intents')), name);
}

export function phrasesOf(step: Step | undefined, name: string): string[] {
  return asList(valueOf(intentOf(step, name), 'phrases')).map(asText);
}

export function isSpokenIntent(step: Step | undefined, { group }: Pick<Branch, 'group'>): boolean {
  return group === 'intents' && speechKey(step) === 'ask';
}

export function spokenIntents(step: Step | undefined): string[] {
  return speechKey(step) === 'ask' ? Object.keys(asMapping(valueOf(step, 'intents'))) : [];
}

export function acceptsSpeech(step: Step | undefined): boolean {
  return stepKind(step) === 'slot' || valueOf(step, 'speech') === true || spokenIntents(step).length > 0;
}

/** Returns each choice of a slot question as a mapping, also if it is written as only its value. */
export function choicesOf(step: Step | undefined): ConfigMapping[] {
  return asList(valueOf(step, 'choices')).map((choice) => isMapping(choice) ? choice : { value: choice });
}

/** Returns the action of a spoken intent, or of a share of a split, without its settings. */
function actionOfIntent(intent: ConfigValue | undefined): Action | undefined {
  const kind = actionKind(intent);
  if (!isMapping(intent)) return intent;
  return kind && { [keyOf(intent, kind)]: valueOf(intent, kind) };
}

export function branchesOf(step: Step | undefined): Branch[] {
  const kind = stepKind(step);
  const otherwise: Branch = { group: 'otherwise', name: '', action: valueOf(step, 'otherwise') };
  const named = (group: 'keys' | 'intents'): Branch[] => Object.entries(asMapping(valueOf(step, group))).map(([name, action]) => ({ group, name, action }));
  switch (kind) {
    case 'menu': case 'survey': return [
      ...named('keys').sort((left, right) => DTMF_KEYS.indexOf(left.name) - DTMF_KEYS.indexOf(right.name)),
      ...named('intents').map((branch) => ({ ...branch, action: actionOfIntent(branch.action) })),
      otherwise,
    ];
    case 'bot': return [...named('intents'), otherwise];
    default: return [
      ...asList(valueOf(step, 'split')).map((share, index): Branch => ({ group: 'split', name: String(index), action: actionOfIntent(share) })),
      ...otherwise.action === undefined ? [] : [otherwise],
    ];
  }
}

/** Returns the percentage of the calls that take a branch of a split. */
export function splitPercent(step: Step | undefined): number {
  return asList(valueOf(step, 'split')).reduce<number>((sum, share) => sum + (Number(textOf(share, 'percent')) || 0), 0);
}

export function isComputed(action: Action | undefined): boolean {
  return COMPUTED_KINDS.some((kind) => kind === actionKind(action) && isMapping(valueOf(action, kind)));
}

/** Returns whether a step may take its `otherwise` action. The server refuses that field on other steps. */
export function canFail(step: Step | undefined): boolean {
  const canBeRefused = (action: Action | undefined): boolean => isComputed(action) || ['queue', 'agent', 'number', 'sip', 'callback'].includes(actionKind(action) ?? '');
  const settings = asMapping(valueOf(step, 'set'));
  const values = [valueOf(step, 'when'), settings['priority'], settings['language'], ...Object.values(asMapping(settings['data']))];
  return speechKey(step) !== undefined || ['http-lookup', 'bot', 'unknown'].includes(stepKind(step))
    || values.some((value) => asMapping(value)['expr'] !== undefined) || [step, ...asList(valueOf(step, 'split'))].some(canBeRefused);
}

/** Returns the labels that a step can jump to, once for each jump. */
export function jumpLabels(step: Step | undefined): string[] {
  const actions = [step, ...branchesOf(step).map((branch) => branch.action)];
  return actions.filter((action) => actionKind(action) === 'jump').map((action) => textOf(action, 'jump'));
}

/** Returns whether the next step can follow this one. The rules are those with which the server finds unreachable steps. */
export function continuesToNext(step: Step | undefined): boolean {
  const mayReturn = (action: Action | undefined): boolean => isComputed(action) || !['flow', 'jump', 'return', 'hang-up'].includes(actionKind(action) ?? '');
  const alwaysReturns = (action: Action | undefined): boolean => ['voicemail', 'call', 'recording', 'do-not-call'].includes(actionKind(action) ?? '');
  const continuesAfter = (action: Action | undefined): boolean => alwaysReturns(action) || (mayReturn(action) && mayReturn(valueOf(step, 'otherwise')));
  const kind = stepKind(step);
  if (isConditional(step)) return true;
  if (kind === 'split') return splitPercent(step) < 100 || asList(valueOf(step, kind)).some(continuesAfter);
  if (kind !== 'menu' && kind !== 'bot') return !actionKind(step) || continuesAfter(step);
  return branchesOf(step).some(({ group, action }) => group === 'otherwise' ? mayReturn(action) : alwaysReturns(action));
}

/** Returns the field that holds what a step plays. */
export function speechKey(step: Step | undefined): 'say' | 'ask' | undefined {
  return (['say', 'ask'] as const).find((key) => valueOf(step, key) !== undefined);
}

/** Returns the prompt that a `hang-up` action plays, or the greeting of a `voicemail` action. It is empty if there is none. */
export function promptOfAction(action: Action | undefined): string {
  const hangUp = valueOf(action, 'hang-up');
  if (typeof hangUp === 'string') return hangUp;
  return isMapping(hangUp) ? asText(hangUp['prompt']) : asText(asMapping(valueOf(action, 'voicemail'))['greeting']);
}

/** Returns the settings of an `sms` step, which may be written as only the name of its template. */
export function smsSettings(step: Step | undefined): ConfigMapping {
  const value = valueOf(step, 'sms');
  return isMapping(value) ? value : { template: asText(value) };
}

/** Returns the settings of a `callback` action, which may be written as only the name of its queue. */
export function callbackSettings(action: Action | undefined): ConfigMapping {
  const value = valueOf(action, 'callback');
  return isMapping(value) ? value : { queue: asText(value) };
}

/** Returns the text, or the text in each language, of a part of `say` or `ask`. It is undefined for a prompt and for a variable. */
export function textOfPart(part: ConfigValue | undefined): ConfigValue | undefined {
  return asMapping(part)['text'];
}

/** Returns the text of each key's button, by key. */
export function buttonsOf(step: Step | undefined): ConfigMapping {
  return asMapping(valueOf(step, 'buttons'));
}

/** Returns the prompts that a step can play, once for each use. */
export function promptsOf(step: Step | undefined): string[] {
  const spoken = asList(valueOf(step, speechKey(step) ?? 'say')).map(asText);
  const confirmations = [...Object.values(asMapping(valueOf(step, 'intents'))), ...choicesOf(step)].map((option) => textOf(option, CONFIRM_PROMPT));
  return [...spoken, ...confirmations, textOf(step, KEYPAD_PROMPT), ...[step, ...branchesOf(step).map((branch) => branch.action)].map(promptOfAction)].filter(Boolean);
}

/** Returns the prompts that a Flow document can play, once for each use. */
export function promptsOfFlow(flow: ConfigMapping | undefined): string[] {
  return [...asList(flow?.['steps']), flow?.[AGENT_REQUEST]].flatMap(promptsOf);
}

/** Returns the index of the first step that has each label. */
export function indexLabels(steps: readonly Step[]): Map<string, number> {
  const labels = new Map<string, number>();
  steps.forEach((step, index) => {
    const label = textOf(step, 'label');
    if (label && !labels.has(label)) labels.set(label, index);
  });
  return labels;
}

/** Returns whether the step at `index` is a menu that disconnects callers who press no key. The server warns of the same steps. */
export function lacksFallback(steps: readonly Step[], index: number): boolean {
  const [step, next] = [steps[index], steps[index + 1]];
  const endsSilently = next === undefined || (actionKind(next) === 'hang-up' && !isConditional(next) && !promptOfAction(next));
  return stepKind(step) === 'menu' && valueOf(step, 'otherwise') === undefined && endsSilently;
}

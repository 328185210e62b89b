// The steps and actions with which the editor starts when the user adds one.
import { appendSequence, insertStep, withField } from './flow-edits.ts';
import type { FlowEditor } from './flow-editor-state.ts';
import type { Action, ActionKind, Step } from './flow-model.ts';

/** The steps that can be added, with the most common ones first. */
export const STEP_TEMPLATES = [
  'say', 'menu', 'hours', 'queue', 'voicemail', 'agent', 'number', 'flow', 'hang-up', 'condition', 'jump', 'digits', 'slot', 'survey', 'callback', 'sip', 'wait', 'set',
  'recording', 'sms', 'do-not-call', 'http-lookup', 'bot', 'call', 'return', 'split',
] as const;
export type StepTemplate = typeof STEP_TEMPLATES[number];

export function newAction(kind: ActionKind): Action {
  switch (kind) {
    case 'again': case 'do-not-call': case 'return': case 'hang-up': return kind;
    case 'voicemail': return { voicemail: { queue: '' } };
    case 'recording': return { recording: 'start' };
    default: return { [kind]: '' };
  }
}

export function newStep(editor: FlowEditor, template: Exclude<StepTemplate, 'hours' | 'condition'>): Step {
  switch (template) {
    case 'say': return { say: editor.addPrompt().name };
    case 'menu': return { ask: editor.addPrompt().name, keys: { 1: newAction('queue') }, otherwise: newAction('queue') };
    case 'digits': return { ask: editor.addPrompt().name, keep: 'number-entered' };
    case 'slot': return { ask: editor.addPrompt().name, keep: '', type: 'date' };
    case 'survey': return { ask: editor.addPrompt().name, csat: 5 };
    case 'wait': return { wait: '2s' };
    case 'set': return { set: {} };
    case 'sms': return { sms: {} };
    case 'split': return { split: [{ percent: 50, queue: '' }] };
    case 'http-lookup': case 'bot': return { [template]: '' };
    default: return newAction(template);
  }
}

/** Returns the steps with a new one at `index`. A check of the opening hours comes with the steps for callers who find it closed. */
export function withTemplate(editor: FlowEditor, template: StepTemplate, index: number, takeLabel: boolean): Step[] {
  if (template !== 'hours' && template !== 'condition') return insertStep(editor.steps, index, newStep(editor, template), takeLabel);
  const [onlySchedule, ...others] = editor.list('Schedule');
  const when = template === 'hours' ? { closed: others.length ? '' : onlySchedule?.name ?? '' } : { caller: '' };
  const inserted = insertStep(editor.steps, index, { when, jump: '' }, takeLabel);
  const { steps, label } = appendSequence(inserted, [template === 'hours' ? { say: 'closed' } : newAction('queue')]);
  return steps.with(index, withField(steps[index], 'jump', label));
}

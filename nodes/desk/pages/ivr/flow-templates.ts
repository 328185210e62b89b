// Builds the documents of a new flow from a template, or as a copy of another flow.
import type { ConfigDocument, ConfigMapping } from '../config/values.ts';
import { documentKey, newPromptName, stepsIn, type Documents } from './flow-documents.ts';
import { renamePrompts } from './flow-edits.ts';
import type { Step } from './flow-model.ts';
import { TEMPLATE_LANGUAGES, TEMPLATE_PROMPTS, type TemplateLanguage } from './template-prompts.ts';

/** The placeholder for the order number in the URL of the order status lookup. */
export const ORDER_PLACEHOLDER = '{order}';

/** What the user has entered. A template reads only the answers that it asks for. */
export interface TemplateAnswers {
  name: string;
  title: string;
  language: TemplateLanguage;
  /** The language of the contact centre. */
  defaultLanguage: string;
  queue: ConfigDocument | undefined;
  secondQueue: ConfigDocument | undefined;
  /** Existing or new business hours. */
  schedule: ConfigDocument | undefined;
  url: string;
}

export type Question = 'queue' | 'secondQueue' | 'surveyedQueue' | 'schedule' | 'url';

interface Builder extends TemplateAnswers {
  text: (key: keyof typeof TEMPLATE_PROMPTS, values?: Record<string, string>) => string;
  /** Creates a prompt with a text, and returns its name. */
  prompt: (text: string) => string;
  say: (key: keyof typeof TEMPLATE_PROMPTS) => string;
  /** Adds a document that is published with the flow. */
  put: (document: ConfigDocument) => void;
  toQueue: ConfigMapping;
}

export const FLOW_TEMPLATES = {
  mainMenu: {
    questions: ['queue', 'secondQueue', 'schedule'],
    steps({ queue, secondQueue, schedule, text, prompt, say, put, toQueue }) {
      if (schedule) put(schedule);
      const queues = [queue, secondQueue].flatMap((chosen) => chosen ?? []);
      const voicemailKey = String(queues.length + 1);
      const options = queues.map(({ name, title = name }, index) => text('queueOption', { queue: title, key: String(index + 1) }));
      const keys = { ...Object.fromEntries(queues.map(({ name }, index) => [index + 1, { queue: name }])), [voicemailKey]: { jump: 'voicemail' } };
      return [
        { say: say('welcome') },
        { when: { closed: schedule?.name }, jump: 'closed' },
        { ask: prompt([...options, text('voicemailOption', { key: voicemailKey })].join(' ')), keys, otherwise: toQueue },
        { label: 'voicemail', voicemail: toQueue },
        'hang-up',
        { label: 'closed', say: say('closed') },
        { jump: 'voicemail' },
      ];
    },
  },
  callback: {
    questions: ['queue'],
    steps({ queue, say, put, toQueue }) {
      if (queue && !queue['callback']) put({ ...queue, callback: true });
      return [
        { say: say('welcome') },
        { ask: say('offerCallback'), tries: 1, keys: { 1: { jump: 'callback' } }, otherwise: toQueue },
        { 'hang-up': { prompt: 'too-many' } },
        { label: 'callback', say: say('callbackTaken') },
        { callback: queue?.name },
      ];
    },
  },
  orderStatus: {
    questions: ['url', 'queue'],
    steps: ({ url, say, toQueue }) => [
      { ask: say('enterOrder'), keep: 'order', otherwise: toQueue },
      { 'http-lookup': url, 'keep': { status: 'status' } },
      ...(['processing', 'shipped', 'delivered'] as const).map((status) => ({ 'when': { kept: { status } }, 'hang-up': { prompt: say(status) } })),
      { say: say('orderUnknown') },
      toQueue,
    ],
  },
  reminder: {
    questions: ['queue'],
    steps: ({ say, toQueue }) => [
      { say: say('reminder') },
      { say: [{ date: 'appointment_date' }, { time: 'appointment_time' }] },
      { ask: say('reminderOptions'), tries: 2, keys: { 1: { jump: 'confirmed' }, 2: toQueue, 9: { jump: 'opt-out' } }, otherwise: { 'hang-up': { prompt: say('farewell') } } },
      { label: 'confirmed', set: { data: { confirmed: 'yes' } } },
      { 'hang-up': { prompt: say('confirmed') } },
      { 'label': 'opt-out', 'do-not-call': true },
      { 'hang-up': { prompt: say('optedOut') } },
    ],
  },
  survey: {
    questions: ['surveyedQueue'],
    steps({ name, queue, say, put }) {
      if (queue) put({ ...queue, after_talk: name });
      return [{ ask: say('rateCall'), csat: 5, tries: 2, otherwise: { 'hang-up': { prompt: say('farewell') } } }, { 'hang-up': { prompt: say('thanksForRating') } }];
    },
  },
} satisfies Record<string, { questions: Question[], steps: (builder: Builder) => Step[] }>;

export type FlowTemplate = keyof typeof FLOW_TEMPLATES;

/** Returns the new flow, followed by its prompts and the other documents that it needs. */
export function buildTemplate(template: FlowTemplate, answers: TemplateAnswers): ConfigDocument[] {
  const { name, title, language, defaultLanguage, queue } = answers;
  const related: ConfigDocument[] = [];
  const text: Builder['text'] = (key, values = {}) => (TEMPLATE_PROMPTS[key][TEMPLATE_LANGUAGES.indexOf(language)] ?? '').replace(/\{(\w+)\}/g, (_, field: string) => values[field] ?? '');
  function prompt(content: string): string {
    const document = { kind: 'Prompt', name: newPromptName(name), text: language === defaultLanguage ? content : { [language]: content } };
    related.push(document);
    return document.name;
  }
  const steps: Step[] = FLOW_TEMPLATES[template].steps({ ...answers, text, prompt, say: (key) => prompt(text(key)), put: (document) => related.push(document), toQueue: { queue: queue?.name } });
  // The built-in prompts and the dates must be spoken in the same language.
  return [{ kind: 'Flow', name, title, steps: language === defaultLanguage ? steps : [{ set: { language } }, ...steps] }, ...related];
}

/** Returns a copy of the flow `source` with copies of its prompts, so that changing one flow never changes the other. */
export function copyFlow(source: string, documents: Documents, name: string, title: string): ConfigDocument[] {
  const copies = new Map<string, ConfigDocument>();
  function copyPrompt(original: string): string {
    const prompt = documents.get(documentKey({ kind: 'Prompt', name: original }));
    if (prompt && !copies.has(original)) copies.set(original, { ...prompt, name: newPromptName(name) });
    return copies.get(original)?.name ?? original;
  }
  const steps = stepsIn(documents, source).map((step) => renamePrompts(step, copyPrompt));
  return [{ kind: 'Flow', name, title, steps }, ...copies.values()];
}

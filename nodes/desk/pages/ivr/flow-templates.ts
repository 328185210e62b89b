// Builds the documents of a new flow from a template, or as a copy of another flow.
import { withKey, type ConfigDocument, type ConfigMapping } from '../config/values.ts';
import { documentKey, newPromptName, stepsIn, type Documents } from './flow-documents.ts';
import { renamePrompts } from './flow-edits.ts';
import { AGENT_REQUEST, type Step } from './flow-model.ts';
import { TEMPLATE_LANGUAGES, TEMPLATE_PRODUCTS, TEMPLATE_PROMPTS, type TemplateLanguage } from './template-prompts.ts';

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
  /** Whether callers enter the month before the day, as they do in the United States. */
  isMonthFirst?: boolean;
}

export type Question = 'queue' | 'secondQueue' | 'surveyedQueue' | 'schedule' | 'url' | 'bookingUrl' | 'orderUrl';

interface Builder extends TemplateAnswers {
  text: (key: keyof typeof TEMPLATE_PROMPTS, values?: Record<string, string>) => string;
  /** Creates a prompt with a text, and returns its name. */
  prompt: (text: string) => string;
  say: (key: keyof typeof TEMPLATE_PROMPTS) => string;
  /** Adds a document that is published with the flow. */
  put: (document: ConfigDocument) => void;
  toQueue: ConfigMapping;
}

interface Template {
  questions: Question[];
  /** Whether the flow has slot questions, which need cluster version 15. Callers who ask for an agent then join the queue. */
  hasSlots?: true;
  steps: (builder: Builder) => Step[];
}

const whenStatus = (status: string, jump: string): Step => ({ when: { kept: { status } }, jump });

function dayQuestion({ say, isMonthFirst }: Builder, question: 'askDay' | 'askDeliveryDay'): Step {
  const ask = say(question);
  return { 'label': 'day', ask, 'keep': 'day', 'type': 'date', 'dates': 'future', 'keypad-prompt': say(isMonthFirst ? 'monthFirstDayKeys' : 'dayKeys'), 'otherwise': { jump: 'agent' } };
}

/** Returns the lookup that posts these variables, and stores these fields of the response. */
function postLookup(url: string, send: string[], keep: string[]): ConfigMapping {
  const sameNames = (names: string[]): ConfigMapping => Object.fromEntries(names.map((name) => [name, name]));
  return { 'http-lookup': url, 'method': 'POST', 'send': sameNames(send), 'keep': sameNames(keep), 'within': '5s', 'otherwise': { jump: 'failed' } };
}

/** Returns the steps for callers whose lookup has failed, or who could not answer a question. */
function agentSteps({ say, toQueue }: Builder, failure: 'bookingFailed' | 'orderFailed'): Step[] {
  return [{ label: 'failed', say: say(failure) }, { label: 'agent', ...toQueue }, { 'hang-up': { prompt: 'too-many' } }];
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
  takeOrder: {
    questions: ['orderUrl', 'queue'],
    hasSlots: true,
    steps(builder) {
      const { url, language, say } = builder;
      const choices = TEMPLATE_PRODUCTS[language].map(([value, ...synonyms]) => ({ value, synonyms }));
      const [place, change, otherwise] = [{ jump: 'place' }, { jump: 'product' }, { jump: 'agent' }];
      return [
        { say: say('welcome') },
        // Free text has no keys, so the flow continues without it. It comes first, so that a caller who changes the order need not repeat it.
        { ask: say('askAddress'), keep: 'address', type: 'text', tries: 2 },
        { 'label': 'product', 'ask': say('askProduct'), 'keep': 'product', 'type': 'choice', choices, 'keypad-prompt': say('productKeys'), otherwise },
        { 'ask': say('askQuantity'), 'keep': 'quantity', 'digits': '1-2', 'speech': true, 'always-confirm': true, 'keypad-prompt': say('quantityKeys'), otherwise },
        dayQuestion(builder, 'askDeliveryDay'),
        { say: [say('yourOrder'), { name: 'product' }, say('quantityIs'), { number: 'quantity' }, say('deliveryIs'), { date: 'day' }] },
        { ask: say('confirmOrder'), keys: { 1: place, 2: change }, intents: { yes: place, no: change }, otherwise },
        { label: 'place', say: 'one-moment' },
        postLookup(url, ['caller', 'address', 'product', 'quantity', 'day'], ['status', 'order', 'total']),
        whenStatus('ordered', 'ordered'),
        whenStatus('taken', 'taken'),
        whenStatus('sold-out', 'sold-out'),
        ...agentSteps(builder, 'orderFailed'),
        { label: 'ordered', say: say('ordered') },
        { say: [say('orderNumberIs'), { digits: 'order' }, say('totalIs'), { money: 'total' }], otherwise: { jump: 'goodbye' } },
        { 'label': 'goodbye', 'hang-up': { prompt: say('farewell') } },
        { label: 'taken', say: say('dayTaken') },
        { jump: 'day' },
        { label: 'sold-out', say: say('soldOut') },
        change,
      ];
    },
  },
  bookAppointment: {
    questions: ['bookingUrl', 'queue'],
    hasSlots: true,
    steps(builder) {
      const { url, say } = builder;
      return [
        { say: say('welcome') },
        // Free text has no keys, so the flow continues without it. It comes first, so that a caller whose time is taken need not repeat it.
        { ask: say('askName'), keep: 'name', type: 'text', tries: 2 },
        dayQuestion(builder, 'askDay'),
        { 'ask': say('askTime'), 'keep': 'time', 'type': 'time', 'keypad-prompt': say('timeKeys'), 'otherwise': { jump: 'agent' } },
        postLookup(url, ['caller', 'name', 'day', 'time'], ['status']),
        whenStatus('booked', 'booked'),
        whenStatus('taken', 'taken'),
        ...agentSteps(builder, 'bookingFailed'),
        { label: 'booked', say: [say('booked'), { date: 'day' }, { time: 'time' }] },
        { 'hang-up': { prompt: say('farewell') } },
        { label: 'taken', say: say('timeTaken') },
        { jump: 'day' },
      ];
    },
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
} satisfies Record<string, Template>;

export type FlowTemplate = keyof typeof FLOW_TEMPLATES;

export function hasSlots(template: FlowTemplate): boolean {
  return 'hasSlots' in FLOW_TEMPLATES[template];
}

/** Returns the new flow, followed by its prompts and the other documents that it needs. `namePrompt` receives the key of a prompt's text, if it has one. */
export function buildTemplate(template: FlowTemplate, answers: TemplateAnswers, namePrompt: (key?: string) => string = () => newPromptName(answers.name)): ConfigDocument[] {
  const { name, title, language, defaultLanguage, queue } = answers;
  const related: ConfigDocument[] = [];
  const text: Builder['text'] = (key, values = {}) => (TEMPLATE_PROMPTS[key][TEMPLATE_LANGUAGES.indexOf(language)] ?? '').replace(/\{(\w+)\}/g, (_, field: string) => values[field] ?? '');
  function prompt(content: string, key?: string): string {
    const document = { kind: 'Prompt', name: namePrompt(key), text: language === defaultLanguage ? content : { [language]: content } };
    related.push(document);
    return document.name;
  }
  const toQueue = { queue: queue?.name };
  const steps: Step[] = FLOW_TEMPLATES[template].steps({ ...answers, text, prompt, say: (key) => prompt(text(key), key), put: (document) => related.push(document), toQueue });
  // The built-in prompts and the dates must be spoken in the same language.
  return [{ kind: 'Flow', name, title, ...hasSlots(template) && { [AGENT_REQUEST]: toQueue }, steps: language === defaultLanguage ? steps : [{ set: { language } }, ...steps] }, ...related];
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
  const original = documents.get(documentKey({ kind: 'Flow', name: source }));
  const agentRequest = original?.[AGENT_REQUEST];
  const flow = withKey({ kind: 'Flow', name, title, steps }, AGENT_REQUEST, agentRequest && renamePrompts(agentRequest, copyPrompt));
  return [flow, ...copies.values()].map((document) => withKey(document, 'unit', original?.['unit']));
}

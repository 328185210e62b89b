// The example sentences of a speech menu, and the callers' sentences that can become examples.
import type { UnmatchedSpeechRow } from '../api/types.ts';
import { asList, asText } from '../config/values.ts';
import { withField, withIntentSetting } from './flow-edits.ts';
import { OUT_OF_SCOPE, acceptsSpeech, phrasesOf, spokenIntents, valueOf, type Step } from './flow-model.ts';

/** The limits of a menu's examples in docs/reference/limits.md. */
export interface ExampleLimits {
  characters: number;
  perIntent: number;
  outOfScope: number;
  perMenu: number;
}

export const EXAMPLE_LIMITS: ExampleLimits = { characters: 500, perIntent: 100, outOfScope: 200, perMenu: 1000 };
export const LIMITS_BEFORE_UPGRADE: ExampleLimits = { characters: 64, perIntent: 50, outOfScope: 0, perMenu: 300 };

/** What callers said to the draft's menu at `index`, and which offered intents they declined. */
export interface UnmatchedSentence {
  index: number;
  text: string;
  count: number;
  declined: string[];
}

/** Returns a sentence in lower case and without punctuation, as the server compares examples. */
function wordsOf(sentence: string): string {
  return sentence.toLowerCase().match(/[\p{Alphabetic}\p{N}]+/gu)?.join(' ') ?? '';
}

/** Returns the phrases of an intent, or the out-of-scope examples if `intent` is undefined. */
export function examplesOf(step: Step | undefined, intent: string | undefined): string[] {
  return intent === undefined ? asList(valueOf(step, OUT_OF_SCOPE)).map(asText) : phrasesOf(step, intent);
}

function allExamples(step: Step | undefined): string[] {
  return [...spokenIntents(step), undefined].flatMap((intent) => examplesOf(step, intent));
}

/** Returns whether the menu has room for another example of an intent, or for another out-of-scope example. */
export function hasRoom(step: Step | undefined, intent: string | undefined, limits: ExampleLimits): boolean {
  return examplesOf(step, intent).length < (intent === undefined ? limits.outOfScope : limits.perIntent) && allExamples(step).length < limits.perMenu;
}

/** Appends an example. The first phrase keeps its place, because the request for confirmation names it. */
export function withExample(step: Step | undefined, intent: string | undefined, sentence: string): Step {
  const examples = [...examplesOf(step, intent), sentence];
  return intent === undefined ? withField(step, OUT_OF_SCOPE, examples) : withIntentSetting(step, intent, 'phrases', examples);
}

/**
 * Assigns the rows of the unmatched speech report to the draft's menus, and leaves out what these already have as examples. `origins` has the
 * published index of each step of the draft. The most frequent sentence is first.
 */
export function listUnmatched(rows: readonly UnmatchedSpeechRow[], steps: readonly Step[], published: readonly Step[], origins: readonly (number | undefined)[]): UnmatchedSentence[] {
  const menus = steps.flatMap((step, index) => spokenIntents(step).length ? [{ index, origin: origins[index] ?? index, known: new Set(allExamples(step).map(wordsOf)) }] : []);
  // A row has its step's number at the time of the call. If that step does not listen now, the steps have moved, and the nearest menu is the best guess.
  const menuOf = (position: number): typeof menus[number] | undefined => acceptsSpeech(published[position])
    ? menus.find(({ index }) => origins[index] === position)
    : menus.toSorted((left, right) => Math.abs(left.origin - position) - Math.abs(right.origin - position))[0];
  const sentences = new Map<string, UnmatchedSentence>();
  for (const { step, text, count, declined_intent: declined } of rows) {
    const [menu, words] = [menuOf(step - 1), wordsOf(text)];
    if (!menu || menu.known.has(words)) continue;
    const key = `${menu.index} ${words}`;
    const sentence = sentences.get(key) ?? { index: menu.index, text: text.trim().replace(/\s+/g, ' '), count: 0, declined: [] };
    sentences.set(key, { ...sentence, count: sentence.count + count, declined: [...new Set([...sentence.declined, declined])].filter(Boolean) });
  }
  return [...sentences.values()].sort((left, right) => right.count - left.count);
}

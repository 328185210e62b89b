// The words of the pages, in the language that the browser prefers.
import { words as de } from './words/de.js';
import { words as en } from './words/en.js';
import { words as ru } from './words/ru.js';

/** @typedef {typeof en} Words */

/** @type {Record<string, Words>} */
const KNOWN = { en, de, ru };

/** With its region, for times and numbers. */
export const language = navigator.languages.find((name) => name.slice(0, 2) in KNOWN) ?? 'en';

const short = language.slice(0, 2);
document.documentElement.lang = short;

export const w = KNOWN[short] ?? en;

/**
 * A word that nodes say, such as a state; what is not known is shown as it is.
 * @param {Record<string, string>} known
 * @param {string} word
 */
export function named(known, word) {
  return known[word] ?? word;
}

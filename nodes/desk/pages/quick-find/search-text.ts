// Interprets the text that is typed into Quick find.
import { foldForSearch } from '../ui/search-text.ts';

/** Returns a call ID in its canonical form, if the text is one. */
export function asCallId(text: string): string | undefined {
  return /^[0-9a-f]{16}$/i.test(text) ? text.toLowerCase() : undefined;
}

/** Returns the digits that the national and the international format of a phone number share, if the text looks like one. */
export function significantDigits(text: string): string | undefined {
  const digits = /^\+?[\d\s()./-]+$/.test(text) ? text.replace('(0)', '').replace(/\D/g, '').replace(/^0+/, '') : '';
  return digits.length >= 3 ? digits : undefined;
}

/** Returns whether each word of the search occurs in one of the names, ignoring case and accents. */
export function matchesWords(search: string, ...names: string[]): boolean {
  const text = foldForSearch(names.join('\n'));
  return foldForSearch(search).split(/\s+/).every((word) => text.includes(word));
}

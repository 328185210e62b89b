// The languages of prompts, which are BCP 47 tags.
import { locale } from '../i18n.ts';
import { normaliseLanguage } from './language-tags.ts';

const names = new Intl.DisplayNames(locale, { type: 'language', fallback: 'none' });
const LETTERS = [...'abcdefghijklmnopqrstuvwxyz'];

let options: [code: string, name: string][] | undefined;

/** Returns the name of a language in the user's language, or the code if it is unknown. */
export function languageName(code: string): string {
  return (code && normaliseLanguage(code) === code && names.of(code)) || code;
}

/** Returns the two-letter languages that the browser knows, sorted by name. Withdrawn codes are left out. */
export function languageOptions(): [code: string, name: string][] {
  options ??= LETTERS.flatMap((first) => LETTERS.map((second) => first + second))
    .filter((code) => names.of(code) && Intl.getCanonicalLocales(code)[0] === code)
    .map((code): [string, string] => [code, languageName(code)])
    .sort((left, right) => left[1].localeCompare(right[1], locale));
  return options;
}

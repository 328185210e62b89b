// The languages of prompts, which are ISO 639-1 codes.
import { locale } from '../i18n.ts';

const names = new Intl.DisplayNames(locale, { type: 'language', fallback: 'none' });
const LETTERS = [...'abcdefghijklmnopqrstuvwxyz'];

let options: [code: string, name: string][] | undefined;

/** Returns the name of a language in the user's language, or the code if it is unknown. */
export function languageName(code: string): string {
  return (/^[a-z]{2}$/.test(code) && names.of(code)) || code;
}

/** Returns the languages that the browser knows, sorted by name. Withdrawn codes are left out. */
export function languageOptions(): [code: string, name: string][] {
  options ??= LETTERS.flatMap((first) => LETTERS.map((second) => first + second))
    .filter((code) => names.of(code) && Intl.getCanonicalLocales(code)[0] === code)
    .map((code): [string, string] => [code, languageName(code)])
    .sort((left, right) => left[1].localeCompare(right[1], locale));
  return options;
}

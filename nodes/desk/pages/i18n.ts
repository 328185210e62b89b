// Translations. Each folder defines its own messages, so that they load with the section that shows them.

const LANGUAGES = ['en', 'de', 'ru'] as const;

/** A text, or a function that builds one, in English, German and Russian. */
export type Translations<T = string> = readonly [en: T, de: T, ru: T];

/** The locale, including its region, for formatting times and numbers. */
export const locale = globalThis.navigator?.languages?.find((name) => LANGUAGES.some((known) => name.startsWith(known))) ?? 'en';

export const language = LANGUAGES.find((known) => locale.startsWith(known)) ?? 'en';

/** Selects the translation for the user's language. */
export function inUserLanguage<T>([en, de, ru]: Translations<T>): T {
  return { en, de, ru }[language];
}

type Message = string | ((...values: never[]) => string);

/** Returns each message in the user's language. */
export function defineMessages<T extends Record<string, Translations<Message>>>(messages: T): { [Key in keyof T]: T[Key][0] } {
  return Object.fromEntries(Object.entries(messages).map(([key, translations]) => [key, inUserLanguage(translations)])) as never;
}

/** Returns the label of an identifier from the API, such as a state. An unknown identifier is returned unchanged. */
export function labelOf(labels: Readonly<Record<string, string>>, identifier: string): string {
  return Object.hasOwn(labels, identifier) ? labels[identifier] ?? identifier : identifier;
}

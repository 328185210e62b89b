// Translations. Each folder defines its own messages, so that they load with the section that shows them.

/** The languages of the web application, in the order of their translations. */
export const LANGUAGES = ['en', 'de', 'ru', 'es'] as const;

export type Language = typeof LANGUAGES[number];

type OnePerMember<List, T> = { readonly [Index in keyof List]: T };

/** A text, or a function that builds one, in each of the `LANGUAGES`. */
export type Translations<T = string> = OnePerMember<typeof LANGUAGES, T>;

/** The translations of a text whose English original is defined elsewhere. */
export type TranslationsFromEnglish = Translations extends readonly [string, ...infer Others] ? Readonly<Others> : never;

/** Returns the first of these BCP 47 tags whose primary subtag is one of the `LANGUAGES`, and that language. The default is English. */
export function chooseLocale(tags: readonly string[]): { locale: string, language: Language } {
  for (const tag of tags) {
    const language = LANGUAGES.find((known) => known === tag.split('-')[0]?.toLowerCase());
    if (language) return { locale: tag, language };
  }
  return { locale: 'en', language: 'en' };
}

/** The user's language, and the locale, including its region, for formatting times and numbers. */
export const { locale, language } = chooseLocale(globalThis.navigator?.languages ?? []);

/** Returns the country of a locale, if it has one. A numeric region, as in `es-419` for Latin America, is not a country. */
export function countryOf(tag: string): string | undefined {
  return new Intl.Locale(tag).region?.match(/^[A-Z]{2}$/)?.[0];
}

/** Selects the translation for the user's language. */
export function inUserLanguage<T>(translations: Translations<T>): T {
  return translations[LANGUAGES.indexOf(language)] as T;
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

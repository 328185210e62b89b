// Reads BCP 47 language tags, and finds the closest translation for one. The rules are those of `language_tags.rs`.

const TAG = /^([a-z]{2,3})(?:[-_]([a-z])([a-z]{3}))?(?:[-_]([a-z]{2}|\d{3}))?$/;

/** Returns a tag in its usual spelling, or undefined unless it is a language with an optional script and region. */
export function normaliseLanguage(tag: string): string | undefined {
  const [, language, initial = '', rest = '', region = ''] = TAG.exec(tag.toLowerCase()) ?? [];
  return language && [language, initial.toUpperCase() + rest, region.toUpperCase()].filter(Boolean).join('-');
}

/** Returns the item in the `wanted` language: `fr-CA` takes `fr-CA`, then `fr`, and then any other French. */
export function closestLanguage<Item extends { language: string }>(items: readonly Item[], wanted: string): Item | undefined {
  const parts = wanted.split('-');
  const shortened = parts.map((_, dropped) => parts.slice(0, parts.length - dropped).join('-'));
  const general = shortened.map((tag) => items.find(({ language }) => language === tag)).find(Boolean);
  return general ?? items.find(({ language }) => language.split('-')[0] === parts[0]);
}

// Reads and changes the content of a Prompt document, which has a text or a recording for each language.
import { asMapping, asText, isMapping, withKey, type ConfigMapping } from '../config/values.ts';
import { closestLanguage } from './language-tags.ts';

/** What a prompt plays: `text` for speech synthesis, or the hash of a recording. */
export type PromptContent = { text: string, sound?: undefined } | { sound: string, text?: undefined };

/** One language of a prompt. An empty language means the contact centre's default. */
export type PromptVersion = PromptContent & { language: string };

const CONTENT_KEYS = ['text', 'sound'] as const;

/** Returns the versions of a prompt, sorted by language. A prompt without content has one empty text. */
export function promptVersions(prompt: ConfigMapping): PromptVersion[] {
  const versions = CONTENT_KEYS.flatMap((key) => {
    const value = prompt[key];
    const entries = isMapping(value) ? Object.entries(value) : value === undefined ? [] : [['', value] as const];
    return entries.map(([language, content]): PromptVersion => key === 'text' ? { language, text: asText(content) } : { language, sound: asText(content) });
  });
  return versions.length ? versions.sort((left, right) => left.language.localeCompare(right.language)) : [{ language: '', text: '' }];
}

/** Returns the version that a caller hears in a language. */
export function versionFor(prompt: ConfigMapping, language: string, defaultLanguage: string): PromptVersion | undefined {
  const versions = promptVersions(prompt);
  return [language || defaultLanguage, defaultLanguage, ''].map((wanted) => closestLanguage(versions, wanted)).find(Boolean) ?? versions[0];
}

/** Replaces the content of one language, or removes the language if `content` is undefined. The other languages are unchanged. */
export function withContent<Prompt extends ConfigMapping>(prompt: Prompt, language: string, content: PromptContent | undefined): Prompt {
  return CONTENT_KEYS.reduce((changed, key) => {
    const value = prompt[key];
    if (!language) return withKey(changed, key, content?.[key] ?? (isMapping(value) ? value : undefined));
    if (!isMapping(value) && content?.[key] === undefined) return changed;
    const byLanguage = withKey(asMapping(value), language, content?.[key]);
    return withKey(changed, key, Object.keys(byLanguage).length ? byLanguage : undefined);
  }, prompt);
}

/** Adds an empty text in another language. Content without a language becomes that of `defaultLanguage`. */
export function withLanguage<Prompt extends ConfigMapping>(prompt: Prompt, language: string, defaultLanguage: string): Prompt {
  const unnamed = promptVersions(prompt).find((version) => !version.language);
  const named = unnamed ? withContent(withContent(prompt, '', undefined), defaultLanguage, unnamed) : prompt;
  return promptVersions(named).some((version) => version.language === language) ? named : withContent(named, language, { text: '' });
}

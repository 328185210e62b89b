// A recording in the text of a Prompt document, line by line as nodes print it. What it cannot read stays, for nodes to judge.

const SAID = /^(text|sound):/;
/** Below `text:` or `sound:`: a language, and the lines that go on with it. */
const LANGUAGE = /^ {1,2}["']?([a-z]{2})["']?:.*\n(?:(?: {3,}.*)?\n)*/gm;

/** A document's fields, each with its lines. @param {string} text */
const fields = (text) => `${text.trimEnd()}\n`.split(/^(?=\S)/m);

/** @param {string} field */
const isByLanguage = (field) => /^(text|sound):\s*(#.*)?\n/.test(field);

/** Those in which it says something; none where it has one wording for all. @param {string} text */
export function languages(text) {
  return fields(text).filter(isByLanguage).flatMap((field) => [...field.matchAll(LANGUAGE)].map(([, language]) => language ?? '')).sort();
}

/**
 * The same with this sound in place of what was said.
 * @param {string} text
 * @param {string} sound as the cluster calls it
 * @param {string} [language] one of `languages`; none is all of it
 */
export function withSound(text, sound, language) {
  if (!language) return `${fields(text).filter((field) => !SAID.test(field)).join('')}sound: "${sound}"\n`;
  const others = fields(text).map((field) => (isByLanguage(field) ? field.replace(LANGUAGE, (lines, own) => (own === language ? '' : lines)) : field));
  const sounds = others.find((field) => field.startsWith('sound:')) ?? 'sound:\n';
  const rest = others.filter((field) => field !== sounds && field.trim() !== 'text:');
  return `${rest.join('')}${sounds}  "${language}": "${sound}"\n`;
}

// Tests that editing one language of a Prompt document preserves the rest of it, and the other logic behind the prompt editor: node --test.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { BUILT_IN_PROMPTS as BUILT_IN_NAMES } from '../../nodes/desk/pages/config/schema.ts';
import { BUILT_IN_PROMPTS } from '../../nodes/desk/pages/prompts/built-in-prompts.ts';
import { promptVersions, versionFor, withContent, withLanguage } from '../../nodes/desk/pages/prompts/prompt-content.ts';
import { encodeWav } from '../../nodes/desk/pages/prompts/wav.ts';

const HEAD = { kind: 'Prompt', name: 'hello', tenant: 'acme' };

test('a recording replaces a language-independent prompt', () => {
  for (const content of [{}, { text: 'Hello.' }, { sound: 'old' }, { text: 'de: is no language' }]) {
    assert.deepEqual(promptVersions({ ...HEAD, ...content }).map(({ language }) => language), ['']);
    assert.deepEqual(withContent({ ...HEAD, ...content }, '', { sound: 'new' }), { ...HEAD, sound: 'new' });
  }
});

test('a recording replaces only the selected language', () => {
  const prompt = { ...HEAD, text: { de: 'Hallo.', no: 'Hei.' }, sound: { en: 'old' } };
  assert.deepEqual(promptVersions(prompt).map(({ language }) => language), ['de', 'en', 'no']);
  assert.deepEqual(withContent(prompt, 'en', { sound: 'new' }), { ...prompt, sound: { en: 'new' } });
  const once = withContent(prompt, 'de', { sound: 'one' });
  assert.deepEqual(once, { ...HEAD, text: { no: 'Hei.' }, sound: { en: 'old', de: 'one' } });
  assert.deepEqual(withContent(once, 'no', { sound: 'two' }), { ...HEAD, sound: { en: 'old', de: 'one', no: 'two' } });
  assert.deepEqual(withContent(prompt, 'en', undefined), { ...HEAD, text: prompt.text });
});

test('a second language keeps the first, and callers fall back to the default language', () => {
  const prompt = withLanguage({ ...HEAD, sound: 'hash' }, 'en', 'de');
  assert.deepEqual(prompt, { ...HEAD, sound: { de: 'hash' }, text: { en: '' } });
  assert.deepEqual(['en', 'fr', ''].map((language) => versionFor(prompt, language, 'de')?.language), ['en', 'de', 'de']);
});

test('the built-in prompts have the texts of the built-in voice', () => {
  assert.deepEqual([...BUILT_IN_PROMPTS.keys()].sort(), [...BUILT_IN_NAMES].sort());
  for (const language of ['en', 'de', 'es', 'fr', 'ru']) {
    const script = readFileSync(new URL(`../../gateway/speech/voices/${language}.txt`, import.meta.url), 'utf8');
    for (const [name, prompt] of BUILT_IN_PROMPTS) {
      assert.equal(promptVersions(prompt).find((version) => version.language === language)?.text, new RegExp(`^${name}: (.+)`, 'm').exec(script)?.[1], name);
    }
  }
});

test('a WAV file has a consistent header and clipped samples', () => {
  const wav = Buffer.from(encodeWav(Float32Array.of(0, 0.5, -2, 2), 16_000));
  assert.deepEqual([wav.toString('ascii', 0, 4), wav.readUInt32LE(4), wav.readUInt32LE(24), wav.readUInt32LE(40)], ['RIFF', wav.length - 8, 16_000, 8]);
  assert.deepEqual([44, 46, 48, 50].map((offset) => wav.readInt16LE(offset)), [0, 16_384, -32_767, 32_767]);
});

// Tests how the web application and the chat widget choose their language.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { chooseLanguage } from '../../nodes/desk/pages/chat/widget-texts.ts';
import { chooseLocale, countryOf, LANGUAGES } from '../../nodes/desk/pages/i18n.ts';

test('a tag selects its language in any region and letter case, and remains the locale', () => {
  for (const tag of ['es', 'es-MX', 'es-419', 'ES-es', 'es-Latn-US']) {
    assert.deepEqual(chooseLocale(['ca-ES', tag, 'en']), { locale: tag, language: 'es' });
    assert.equal(chooseLanguage([undefined, '', 'ca-ES', tag, 'en']).texts.send, 'Enviar', tag);
  }
});

test('a tag that only starts with the letters of a language does not select it', () => {
  const tags = ['est', 'del', 'rue-SK', 'enm', 'constructor'];
  assert.deepEqual(chooseLocale(tags), { locale: 'en', language: 'en' });
  assert.equal(chooseLanguage(tags).language, 'en');
  assert.equal(chooseLocale([...tags, 'ru']).language, 'ru');
});

test('the widget accepts an underscore in the language of a website', () => {
  assert.equal(chooseLanguage(['es_MX']).language, 'es');
});

test('the widget has every language of the web application', () => {
  assert.deepEqual(LANGUAGES.map((code) => chooseLanguage([code]).language), LANGUAGES);
});

test('only a region of two letters is a country', () => {
  assert.deepEqual(['es-MX', 'es-419', 'es'].map(countryOf), ['MX', undefined, undefined]);
});

test('a Spanish browser gets Spanish messages, statistics, help and import errors', () => {
  // The pages choose their language when they load, so this needs a process of its own.
  const script = `
    Object.defineProperty(globalThis, 'navigator', { value: { languages: ['es-419'] } });
    const load = (path) => import(new URL(path, ${JSON.stringify(new URL('../../nodes/desk/pages/', import.meta.url))}));
    const { common } = await load('ui/messages.ts');
    const { metricTitles } = await load('reports/metric-labels.ts');
    const { fieldHelp } = await load('config/labels.ts');
    const { describeProblem } = await load('import/problem-messages.ts');
    const help = fieldHelp({ section: 'agent', key: 'srtp', help: '' });
    console.log(JSON.stringify([common.save, metricTitles.service_level, help, describeProblem({ message: '"x" is not a valid phone number' })]));
  `;
  const output = execFileSync(process.execPath, ['--import', 'tsx', '--input-type=module', '--eval', script], { cwd: import.meta.dirname, encoding: 'utf8' });
  assert.deepEqual(JSON.parse(output), [
    'Guardar', 'Nivel de servicio', 'Si se cifran las llamadas con los teléfonos del agente.', '«x» no es un número de teléfono válido.',
  ]);
});

// Takes the manual's screenshots: node main.mjs CORDBOARD [NAME...]. With DESK_PICTURES=DIR, it photographs every page instead, empty and full.
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { launchWithTone, runScenario } from '../people.mjs';
import { settle, withCentre } from './centres.mjs';
import { PICTURES } from './pictures.mjs';
import { reviewPages } from './review.mjs';

const [program = '', ...names] = process.argv.slice(2);
const browser = await launchWithTone(700);

/** @param {'demo' | 'empty'} kind */
async function takePictures(kind) {
  const wanted = Object.entries(PICTURES[kind]).filter(([name]) => !names.length || names.includes(name));
  /** @type {string[]} */
  const problems = [];
  if (!wanted.length) return problems;

  await withCentre(program, browser, kind, async (centre) => {
    for (const [name, prepare] of wanted) {
      try {
        const page = await prepare(centre);
        await settle(page);
        await page.screenshot({ path: fileURLToPath(new URL(`../../../docs/pictures/${name}.png`, import.meta.url)) });
      } catch (error) {
        problems.push(`${name}: ${error}`);
      }
      await Promise.all(browser.contexts().map((context) => context.close()));
    }
  });
  return problems;
}

await runScenario(async () => {
  const problems = [];
  for (const kind of /** @type {const} */ (['empty', 'demo'])) {
    if (process.env['DESK_PICTURES']) await withCentre(program, browser, kind, async (centre) => void problems.push(...await reviewPages(centre, kind)));
    else problems.push(...await takePictures(kind));
  }
  assert.ok(!problems.length, problems.join('\n'));
});

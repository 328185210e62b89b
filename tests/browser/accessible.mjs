// Automated accessibility and layout checks.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';

/** An optional folder for screenshots of each page, for manual review. */
const SCREENSHOT_FOLDER = process.env['DESK_PICTURES'];
const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** @param {import('playwright-core').Page} page @param {string} label */
export async function assertAccessible(page, label) {
  await assertNoViolations(page, label);
  await assertNoOverflow(page, label);
}

/** @param {import('playwright-core').Page | import('playwright-core').Frame} page @param {string} label */
export async function assertNoViolations(page, label) {
  // Compiling axe is expensive, and it stays loaded until the page reloads.
  if (!await page.evaluate(() => 'axe' in globalThis)) await page.evaluate(axe);
  const problems = await page.evaluate(async () => {
    // Any control can be half under a sticky bar, depending on how far the last click has scrolled. axe would call it too small.
    const bars = [...document.body.querySelectorAll('*')].filter((element) => getComputedStyle(element).position === 'sticky');
    const unstuck = new CSSStyleSheet();
    unstuck.replaceSync('[data-unstuck] { position: relative !important; inset: auto !important }');
    document.adoptedStyleSheets.push(unstuck);
    for (const bar of bars) bar.toggleAttribute('data-unstuck', true);

    // By default, axe also describes every element that passes.
    const { violations } = await Reflect.get(globalThis, 'axe').run({ resultTypes: ['violations'], selectors: false, runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'] });
    for (const bar of bars) bar.toggleAttribute('data-unstuck', false);
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => sheet !== unstuck);
    return violations.filter((/** @type {any} */ violation) => ['serious', 'critical'].includes(violation.impact))
      .map((/** @type {any} */ violation) => `${violation.id}: ${violation.nodes.map((/** @type {any} */ node) => node.html).join(' | ')}`);
  });
  assert.deepEqual(problems, [], label);
}

/**
 * Asserts that nothing overflows the page or its card at mobile and laptop widths.
 * @param {import('playwright-core').Page} page
 * @param {string} label
 */
export async function assertNoOverflow(page, label) {
  for (const width of [400, 1280]) {
    await page.setViewportSize({ width, height: 720 });
    if (SCREENSHOT_FOLDER) await page.screenshot({ path: `${SCREENSHOT_FOLDER}/${label}-${width}.png`, fullPage: true });
    assert.ok(await page.locator('html').evaluate((html) => html.scrollWidth) <= width, `${label} is wider than ${width} pixels`);
    const overflowing = await page.locator('.card, .wallboard-tile').evaluateAll((cards) => cards.filter((card) => card.scrollWidth > card.clientWidth).map((card) => card.ariaLabel));
    assert.deepEqual(overflowing, [], `${label} at ${width} pixels`);
  }
}

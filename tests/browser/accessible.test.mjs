// Tests the accessibility check itself.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertNoViolations } from './accessible.mjs';
import { open } from './chromium.mjs';

const PAGE = `<!doctype html><html lang="en"><title>Desk</title>
  <style>body { margin: 0; height: 300vh } button { display: block; box-sizing: border-box; width: 100px; height: 36px }</style>
  <header style="position: sticky; top: 0; z-index: 1; background: white"><button>Log out</button></header>
  <main><button>Solved</button></main>`;

test('only a target that is small at every scroll position is a violation', async (context) => {
  const browser = await open([]);
  context.after(() => browser.close());
  const page = await browser.newPage();
  await page.setContent(PAGE);

  for (const top of [0, 20, 30]) {
    await page.evaluate((top) => scrollTo({ top }), top);
    await assertNoViolations(page, `scrolled by ${top} pixels`);
    assert.equal((await page.locator('header').boundingBox())?.y, 0);
  }

  await page.getByText('Solved').evaluate((button) => { button.style.height = '8px'; });
  await assert.rejects(assertNoViolations(page, 'small'), /target-size/);
});

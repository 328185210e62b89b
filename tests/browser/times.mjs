// Measures the desk's rendering times in a real browser for `make load`: node times.mjs http://127.0.0.1:PORT first|offers AGENTS. It prints
// JSON and makes no assertions. With `offers`, it answers each line of its input with the latest times, until the input is closed.
import { inputLines, launchWithTone, logIn, waitVisible, runScenario, visit } from './people.mjs';

const [home = '', mode, agents] = process.argv.slice(2);
const [LOADS, CPU_SLOWDOWN] = [9, 4];

/**
 * Measures the time from loading a page with an empty cache until a frame that contains `selector` has been drawn.
 * @param {import('playwright-core').Page} page
 * @param {string} selector
 */
async function measureFirstPaint(page, selector) {
  const devTools = await page.context().newCDPSession(page);
  await page.addInitScript((target) => Reflect.set(globalThis, 'drawn', new Promise((done) => {
    const poll = () => (document.querySelector(target) ? setTimeout(() => done(performance.now())) : requestAnimationFrame(poll));
    requestAnimationFrame(poll);
  })), selector);
  await devTools.send('Emulation.setCPUThrottlingRate', { rate: CPU_SLOWDOWN });
  const times = [];
  for (let load = 0; load < LOADS; load += 1) {
    await devTools.send('Network.clearBrowserCache');
    await page.goto(home);
    times.push(Math.round(await page.evaluate(() => Reflect.get(globalThis, 'drawn'))));
  }
  const bytes = await page.evaluate(() => performance.getEntries().reduce((sum, entry) => sum + (Reflect.get(entry, 'transferSize') ?? 0), 0));
  await page.close();
  return { kb: bytes / 1000, p50_ms: times.sort((one, other) => one - other)[LOADS >> 1], max_ms: times.at(-1) };
}

/** Collects the milliseconds from the shard's timestamp of each offer until the frame that shows the ringing call has been drawn. */
function watchOffers() {
  const [seen, latencies] = [new Set(), /** @type {number[]} */ ([])];
  Reflect.set(globalThis, 'offerLatencies', latencies);
  new MutationObserver(() => {
    const since = Number(document.querySelector('.agent-call[data-state=ringing] .agent-call-clock .timer')?.getAttribute('data-since'));
    if (!since || seen.has(since)) return;
    seen.add(since);
    // A timer that is set just before a frame fires just after it.
    requestAnimationFrame(() => setTimeout(() => latencies.push(Date.now() - since)));
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ['data-since', 'data-state'] });
}

/** @param {import('playwright-core').Browser} browser @param {string} name */
async function openDesk(browser, name) {
  const page = await logIn(await visit(browser, home), name, 'secret');
  await waitVisible(page.getByText('Live'));
  return page;
}

/** @param {import('playwright-core').Browser} browser */
async function reportOffers(browser) {
  await openDesk(browser, 'manager');
  const pages = [];
  for (let agent = 0; agent < Number(agents); agent += 1) pages.push(await openDesk(browser, `browser${agent}`));
  await Promise.all(pages.map((page) => page.evaluate(watchOffers)));
  console.log('[]');
  while (!(await inputLines.next()).done) {
    const latencies = await Promise.all(pages.map((page) => page.evaluate(() => Reflect.get(globalThis, 'offerLatencies').splice(0))));
    console.log(JSON.stringify(latencies.flat()));
  }
}

await runScenario(async () => {
  const browser = await launchWithTone(700);
  if (mode === 'offers') return reportOffers(browser);
  const log_in = await measureFirstPaint(await visit(browser, 'about:blank'), '.login-card');
  console.log(JSON.stringify({ log_in, desk: await measureFirstPaint(await openDesk(browser, 'browser0'), '.agent-status') }));
});

// Measures the desk's rendering times in a real browser for `make load`: node times.mjs http://127.0.0.1:PORT first|changes. It prints JSON
// and makes no assertions.
import { launchWithTone, logIn, waitVisible, runScenario, visit } from './people.mjs';

const [home = '', mode] = process.argv.slice(2);
const [LOADS, CPU_SLOWDOWN, WATCH_MS] = [9, 4, 90000];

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

/** Measures the microseconds from each agent state change in the shard until the frame that shows it has been drawn. @param {number} ms */
const measureUpdateLatency = (ms) => new Promise((done) => {
  const [startedAt, seen, latencies] = [Date.now(), new Set(), /** @type {number[]} */ ([])];
  new MutationObserver((records) => records.forEach(({ target }) => {
    const since = Number(/** @type {HTMLElement} */ (target).dataset['since']);
    // The DOM changes just before a frame, so a timer fires just after that frame.
    if (since > startedAt && !seen.has(since)) setTimeout(() => latencies.push((Date.now() - since) * 1000));
    seen.add(since);
  })).observe(document.body, { subtree: true, attributeFilter: ['data-since'] });
  setTimeout(() => done(latencies), ms);
});

await runScenario(async () => {
  const browser = await launchWithTone(700);
  const log_in = mode === 'first' && await measureFirstPaint(await visit(browser, 'about:blank'), '.login-card');
  const page = await logIn(await visit(browser, home), log_in ? 'desk0@t0' : 'lead@t0', 'secret');
  await waitVisible(page.getByText('Live'));
  console.log(JSON.stringify(log_in ? { log_in, desk: await measureFirstPaint(page, '.agent-status') } : await page.evaluate(measureUpdateLatency, WATCH_MS)));
});

// Delays the traffic between a page and the desk. A change reaches a page twice, as a response and as a live update, and either may come first.

/** Optional delays in milliseconds for all pages, to find code and tests that depend on the order. */
const DELAYS = {
  liveUpdates: Number(process.env['DELAY_LIVE_UPDATES'] ?? 0),
  responses: Number(process.env['DELAY_RESPONSES'] ?? 0),
  /** The requests that change something, which later reads then overtake. */
  writes: Number(process.env['DELAY_WRITES'] ?? 0),
};

/** @param {import('playwright-core').BrowserContext} context */
export const allowDelays = (context) => context.addInitScript(installDelays, DELAYS);

/**
 * Performs steps while a page gets no live updates, and delivers them afterwards.
 * @param {import('playwright-core').Page} page @param {() => Promise<unknown>} steps
 */
export async function withoutLiveUpdates(page, steps) {
  const resume = await page.evaluateHandle(() => Reflect.get(globalThis, 'holdLiveUpdates')());
  await steps();
  await resume.evaluate((release) => release());
}

/** Runs in a page before its own scripts. @param {typeof DELAYS} delays */
function installDelays({ liveUpdates, responses, writes }) {
  const pause = (/** @type {number} */ ms) => ms ? new Promise((resolve) => setTimeout(resolve, ms)) : undefined;
  /** @type {Promise<unknown>} */
  let delivered = Promise.resolve();
  Reflect.set(globalThis, 'holdLiveUpdates', () => {
    let release;
    const released = new Promise((resolve) => { release = resolve; });
    delivered = delivered.then(() => released);
    return release;
  });

  window.WebSocket = class extends WebSocket {
    constructor(/** @type {string | URL} */ url, /** @type {string | string[]} */ protocols = []) {
      super(url, protocols);
      if (!String(url).includes('/live')) return;
      this.addEventListener('message', (event) => {
        if (!event.isTrusted) return;
        event.stopImmediatePropagation();
        delivered = Promise.all([delivered, pause(liveUpdates)]).then(() => this.dispatchEvent(new MessageEvent('message', { data: event.data })));
      });
    }
  };

  if (!responses && !writes) return;
  const send = window.fetch;
  window.fetch = async (url, options) => {
    if (options?.method === 'POST' && !/\/(Get|List|Search|Wait)\w*$/.test(String(url))) await pause(writes);
    return send(url, options).finally(() => pause(responses));
  };
}

// Helpers for the tests of the agent's desk.
import { visit, waitVisible } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {Page | import('playwright-core').Locator} Scope */

export const region = (/** @type {Scope} */ scope, /** @type {string} */ name) => scope.getByRole('region', { name, exact: true });
export const button = (/** @type {Scope} */ scope, /** @type {string} */ name) => scope.getByRole('button', { name, exact: true });
export const waitForText = (/** @type {Scope} */ scope, /** @type {string} */ text) => waitVisible(scope.getByText(text, { exact: true }));

/** Waits until the call card lists each party with its state. @param {Page} page @param {Record<string, string>} states */
export async function waitForParties(page, states) {
  for (const [name, state] of Object.entries(states)) {
    await waitForText(region(page, 'Participants').getByRole('listitem').filter({ has: page.getByText(name, { exact: true }) }), state);
  }
}

/**
 * Logs in without depending on the language. The browser phone stays off if `isExternal`.
 * @param {import('playwright-core').Browser} browser @param {string} home @param {string} name @param {string} locale
 */
export async function openDesk(browser, home, name, locale, isExternal = false) {
  const page = await visit(browser, `${home}/#desk`, locale);
  if (isExternal) await page.evaluate((key) => localStorage.setItem(key, 'yes'), `own-phone ${name}`);
  await page.locator('[name="name"]').fill(name);
  await page.locator('[name="password"]').fill(`${name.split('@')[0]}-secret`);
  await page.keyboard.press('Enter');
  await waitVisible(page.locator('.agent-status'));
  return page;
}

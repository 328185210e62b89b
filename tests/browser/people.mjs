// Helpers that simulate users in browsers and coordinate with the Rust test, which runs the rest of the contact centre.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { open } from './chromium.mjs';
import { allowDelays } from './delays.mjs';
import { giveEars, withMicrophone } from './ears.mjs';
import { sine } from './sine.mjs';

/** @typedef {import('playwright-core').Page} Page */

/** @type {import('playwright-core').Browser[]} */
const browsers = [];
const folder = await mkdtemp(join(tmpdir(), 'cb-people-'));
/** The lines that the Rust program writes to this script. */
export const inputLines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** Asks the Rust test to perform a step and waits until it is done. @param {string} step */
export async function requestStep(step) {
  console.log(`please: ${step}`);
  if ((await inputLines.next()).done) throw new Error(`the Rust test closed its pipe before it completed the step: ${step}`);
}

/** Waits until an element is visible. @param {import('playwright-core').Locator} locator */
export const waitVisible = (locator) => locator.filter({ visible: true }).first().waitFor();

/** Launches a browser whose microphone is a tone of this frequency. @param {number} hertz @param {string[]} [extraFlags] */
export async function launchWithTone(hertz, extraFlags = []) {
  const tone = join(folder, `${hertz}.wav`);
  await writeFile(tone, sine(hertz));
  const browser = await open([...withMicrophone(tone), ...extraFlags]);
  browsers.push(browser);
  return browser;
}

/** Opens a page in an isolated browser context. @param {import('playwright-core').Browser} browser @param {string} address */
export async function visit(browser, address, locale = 'en-GB') {
  const context = await browser.newContext({ locale, permissions: ['microphone'], reducedMotion: 'reduce' });
  await giveEars(context);
  await allowDelays(context);
  const page = await context.newPage();
  page.on('pageerror', (error) => { throw error; });
  // A script that fails to load leaves an empty page, which does not say why.
  page.on('requestfailed', (request) => request.resourceType() === 'script' && console.error(`${request.url()}: ${request.failure()?.errorText}`));
  await page.goto(address);
  return page;
}

/** @param {Page} page @param {string} name */
export async function logIn(page, name, password = `${name}-secret`) {
  await page.getByLabel('Username').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
  return page;
}

/** Chooses an agent in a picker. @param {import('playwright-core').Locator | Page} within @param {string} search */
export async function pickAgent(within, search) {
  const picker = within.getByRole('combobox', { name: 'Agent', exact: true });
  await picker.fill(search);
  await within.getByRole('listbox').getByRole('option', { name: search }).click();
}

/** Runs a scenario. On failure, it prints the error, the line that failed and the text of every open page. @param {() => Promise<void>} scenario */
export async function runScenario(scenario) {
  try {
    await scenario();
  } catch (error) {
    // `make test` ends with the first lines of each failure, so the scenario's own line comes before those of its helpers.
    const [message, ...details] = String(Object(error).stack ?? error).split('\n');
    const frames = details.filter((line) => /^\s+at .*\.mjs:/.test(line) && !line.includes('node_modules'));
    // Playwright's log says why an element could not be used.
    const obstacle = details.join('\n').match(/element is not \w+|intercepts pointer events/g)?.at(-1);
    console.error([obstacle ? `${message} (${obstacle})` : message, ...frames.filter((line) => !line.includes('runScenario')).reverse()].join('\n'));
    const pages = browsers.flatMap((browser) => browser.contexts()).flatMap((context) => context.pages());
    for (const frame of pages.flatMap((page) => page.frames())) console.error(`${frame.url()}: ${(await frame.innerText('body').catch(String)).replace(/\s+/g, ' ')}`);
    throw error;
  } finally {
    await Promise.all(browsers.map((browser) => browser.close()));
    await rm(folder, { recursive: true });
    process.stdin.destroy();
  }
}

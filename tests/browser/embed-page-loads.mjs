// Measures twenty page loads of a CRM during a call: node embed-page-loads.mjs http://127.0.0.1:PORT 'CRM_PORT SSO_PORT chromium|firefox'.
// The desk is open in a second tab.
import assert from 'node:assert/strict';
import { ANNA_HZ, assertCookiesBlocked, launchStrictChromium, listenInFrame, serveCrm } from './crm.mjs';
import { launchFirefox } from './firefox-launcher.mjs';
import { requestStep, runScenario } from './people.mjs';

const [home = '', settings = ''] = process.argv.slice(2);
const [crmPort = '', , browserName] = settings.split(' ');
const PAGE_LOADS = 20;
const AUDIO_GAP_MS_MAX = 2000;
/** These preferences reject all third-party cookies, and restore the rule that audio needs a user gesture. */
const STRICT_FIREFOX = { 'network.cookie.cookieBehavior': 1, 'media.autoplay.default': 1 };

/** @param {any} within a page or a frame @param {string} text */
async function click(within, text) {
  await (await within.waitForSelector(`xpath${browserName === 'firefox' ? '/' : '='}//button[normalize-space()="${text}"]`)).click();
}

const crm = await serveCrm(home, crmPort);
/** The test uses only the methods that Playwright and Puppeteer have in common. @type {any} */
const browser = await (browserName === 'firefox' ? launchFirefox(ANNA_HZ, STRICT_FIREFOX) : launchStrictChromium());
await runScenario(async () => {
  const desk = await browser.newPage();
  await desk.goto(home);
  await desk.locator('[name="name"]').fill('anna');
  await desk.locator('[name="password"]').fill('anna-secret');
  await click(desk, 'Log in');
  await desk.goto(`${home}/#desk`);
  await desk.waitForSelector('[data-phone="ready"]');

  const page = await browser.newPage();
  if (browserName === 'firefox') await page.evaluateOnNewDocument(listenInFrame);
  await page.goto(crm.url);
  /** @param {string} condition */
  const waitForState = (condition) => page.waitForFunction(`globalThis.phone?.state?.${condition}`);
  await waitForState('agent === null');
  const frame = await (await page.$('iframe')).contentFrame();
  await assertCookiesBlocked(frame);
  // The pop-up closes by itself, because anna is logged in to the desk.
  await click(frame, 'Log in');
  await waitForState('phone === "ready"');
  await page.evaluate('phone.setStatus("ready")');

  await requestStep('a customer calls');
  await waitForState('phone === "ringing" && location.search');
  await page.evaluate('phone.answer()');
  await waitForState('calls[0]?.state === "connected"');
  const times = await crm.measurePageLoads(page, PAGE_LOADS);
  await requestStep(`report: milliseconds until audio returned in ${browserName}: ${times.toSorted((left, right) => left - right).join(' ')}`);

  assert.deepEqual(crm.callEvents.map(({ name }) => name), ['call', 'connected'], 'the call must continue, and no event may be repeated');
  assert.ok(Math.max(...times) <= AUDIO_GAP_MS_MAX, `the audio returned after ${times.join(', ')} ms`);
}).finally(() => browser.close?.());

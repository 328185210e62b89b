// Tests login and a call in Firefox: node firefox.mjs http://127.0.0.1:PORT. It expects a caller who waits in anna's queue and plays a tone.
import assert from 'node:assert/strict';
import { hears, instrumentAudio } from './ears.mjs';
import { launchFirefox } from './firefox-launcher.mjs';
import { requestStep, runScenario } from './people.mjs';

const home = process.argv[2] ?? '';
/** The frequency of each party's tone, in hertz. */
const [ANNA, CALLER] = [700, 400];

const browser = await launchFirefox(ANNA);
const page = await browser.newPage();
/** @type {unknown[]} */
const pageErrors = [];
page.on('pageerror', (error) => pageErrors.push(error));

/** Clicks the button with this text in the main part of the page. @param {string} text */
const click = (text) => page.locator(`::-p-xpath(//main//button[normalize-space()="${text}"])`).click();
/** Waits until a region shows a text. @param {string} region @param {string} text */
const waitForText = (region, text) => page.waitForSelector(`::-p-xpath(//section[starts-with(@aria-label, "${region}")][contains(., "${text}")])`);

async function assertTwoWayAudio() {
  await hears(page, CALLER);
  await requestStep('the caller hears anna');
}

await runScenario(async () => {
  try {
    await page.setViewport({ width: 1280, height: 900 });
    await page.evaluateOnNewDocument(instrumentAudio);
    await page.goto(home);
    await page.locator('[name="name"]').fill('anna');
    await page.locator('[name="password"]').fill('anna-secret');
    await click('Log in');
    await waitForText('Phone', 'Connected');
    await click('Ready');
    await waitForText('Call', '4930123');
    await click('Answer');
    await waitForText('My status', 'Talking');
    await assertTwoWayAudio();

    await click('Hold');
    await waitForText('My status', 'On hold');
    await click('Resume');
    await waitForText('My status', 'Talking');
    await page.reload();
    await assertTwoWayAudio();

    await click('Solved');
    await waitForText('Disposition', 'Saved');
    await click('Hang up');
    await waitForText('Recent calls', 'Solved');
    assert.deepEqual(pageErrors, []);
  } catch (error) {
    console.error(await page.$eval('body', (body) => body.innerText.replace(/\s+/g, ' ')).catch(String), pageErrors);
    throw error;
  } finally {
    await browser.close();
  }
});

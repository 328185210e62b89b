// Tests login and a call in Firefox: node firefox.mjs http://127.0.0.1:PORT. It expects a caller who waits in anna's queue and plays a tone.
// Playwright needs its own build of Firefox, so Puppeteer drives Debian's over WebDriver BiDi.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { launch } from 'puppeteer-core';
import { hears, instrumentAudio } from './ears.mjs';
import { requestStep, runScenario } from './people.mjs';

const home = process.argv[2] ?? '';
/** The frequency of each party's tone, in hertz. */
const [ANNA, CALLER] = [700, 400];
const PREFERENCES = {
  // The microphone is a tone, and needs no permission.
  'media.navigator.streams.fake': true,
  'media.navigator.audio.fake_frequency': ANNA,
  'media.navigator.permission.disabled': true,
  'permissions.default.microphone': 1,
  'media.autoplay.default': 0,
  // By default, Firefox does not connect to a gateway on 127.0.0.1.
  'media.peerconnection.ice.loopback': true,
  'intl.accept_languages': 'en-GB',
};

const executablePath = process.env['FIREFOX'] ?? (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, 'firefox-esr')).find(existsSync);
assert.ok(executablePath, 'Firefox is not installed; run `tests/packages.sh firefox`');

// Firefox does not start an AudioContext without an output device, so a private sound server provides a silent one.
const soundFolder = mkdtempSync(join(tmpdir(), 'cb-firefox-'));
const soundSocket = join(soundFolder, 'socket');
const soundServer = spawn('pulseaudio', [
  '-n', '--exit-idle-time=-1', '--use-pid-file=no', '--load=module-null-sink norewinds=1', `--load=module-native-protocol-unix socket=${soundSocket} auth-anonymous=1`,
], { stdio: 'ignore', env: { PATH: process.env['PATH'], HOME: soundFolder, XDG_RUNTIME_DIR: soundFolder } });
soundServer.unref();
process.on('exit', () => {
  soundServer.kill('SIGKILL');
  rmSync(soundFolder, { recursive: true });
});

const browser = await launch({ browser: 'firefox', executablePath, extraPrefsFirefox: PREFERENCES, env: { ...process.env, PULSE_SERVER: `unix:${soundSocket}` } });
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

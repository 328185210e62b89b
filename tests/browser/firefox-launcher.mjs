// Launches Firefox from FIREFOX or the PATH. Playwright needs its own build of Firefox, so Puppeteer drives Debian's over WebDriver BiDi.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { launch } from 'puppeteer-core';

const PREFERENCES = {
  // The microphone is a tone, and needs no permission.
  'media.navigator.streams.fake': true,
  'media.navigator.permission.disabled': true,
  'permissions.default.microphone': 1,
  'media.autoplay.default': 0,
  // By default, Firefox does not connect to a gateway on 127.0.0.1.
  'media.peerconnection.ice.loopback': true,
  'intl.accept_languages': 'en-GB',
};

/** @param {number} hertz the frequency of the microphone's tone @param {Record<string, unknown>} [preferences] */
export function launchFirefox(hertz, preferences = {}) {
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

  const extraPrefsFirefox = { ...PREFERENCES, 'media.navigator.audio.fake_frequency': hertz, ...preferences };
  return launch({ browser: 'firefox', executablePath, extraPrefsFirefox, env: { ...process.env, PULSE_SERVER: `unix:${soundSocket}` } });
}

// Tests that a page which stays open for days keeps renewing its session and credentials.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';

import { renewalIntervalMs, startRenewal } from '../../nodes/desk/pages/shell/session-renewal.ts';

const MINUTE_MS = 60_000;

test('the session is renewed every ten minutes, after a failure and after sleep', async ({ mock }) => {
  mock.timers.enable({ apis: ['setInterval'] });
  let [now, renewals, isServerUp] = [0, 0, true];
  mock.method(Date, 'now', () => now);
  const run = async (/** @type {number} */ ms) => {
    for (const end = now + ms; now < end;) {
      now += 5_000;
      mock.timers.tick(5_000);
      await turn();
    }
  };
  const stop = startRenewal(async () => {
    if (!isServerUp) throw new Error('unavailable');
    renewals++;
  });
  await run(48 * 60 * MINUTE_MS);
  assert.equal(renewals, 48 * 6);

  [renewals, isServerUp] = [0, false];
  await run(15 * MINUTE_MS);
  isServerUp = true;
  await run(5_000);
  assert.equal(renewals, 1, 'a failed renewal is retried within seconds');

  now += 120 * MINUTE_MS;
  await run(5_000);
  assert.equal(renewals, 2, 'the wall clock moved while the timers stood still');

  stop();
  await run(20 * MINUTE_MS);
  assert.equal(renewals, 2);
});

test('renewals become more frequent as an idle timeout approaches', () => {
  const interval = (/** @type {number} */ timeout, /** @type {number} */ minutesLeft) => renewalIntervalMs({ idle_timeout_minutes: timeout, at_ms: 0, until_ms: minutesLeft * MINUTE_MS });
  assert.deepEqual([interval(0, 1), interval(720, 720), interval(5, 5), interval(5, 1)], [600_000, 600_000, 100_000, 20_000]);
});

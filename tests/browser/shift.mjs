// Tests two agents on browser phones and a customer on a real softphone: node shift.mjs http://127.0.0.1:PORT. After each call operation,
// it checks that each party hears the right audio.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { hears } from './ears.mjs';
import { requestStep, launchWithTone, logIn, waitVisible, runScenario, visit } from './people.mjs';

/** @typedef {import('playwright-core').Page} Page */

const home = process.argv[2] ?? '';
/** The frequency of each party's microphone tone, in hertz. */
const [ANNA, BORIS, CUSTOMER] = [700, 1000, 440];
const region = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('region', { name, exact: true });
const button = (/** @type {Page} */ page, /** @type {string} */ name) => page.getByRole('button', { name, exact: true });

/** @param {string} name @param {number} hertz */
async function startShift(name, hertz) {
  const page = await logIn(await visit(await launchWithTone(hertz), home), name);
  await waitVisible(region(page, 'Phone').getByText('Connected'));
  await waitVisible(region(page, 'My status'));
  // Press the R key on a Russian keyboard layout.
  await page.locator('body').dispatchEvent('keydown', { key: 'К', code: 'KeyR', altKey: true, shiftKey: true });
  await waitVisible(page.getByRole('button', { name: 'Ready', pressed: true }));
  return page;
}

/** @param {Page} page @param {number} hertz */
async function assertTwoWayAudio(page, hertz) {
  await hears(page, CUSTOMER);
  await requestStep(`the customer hears ${hertz}`);
}

await runScenario(async () => {
  const anna = await startShift('anna', ANNA);
  await button(anna, 'Audio settings').click();
  await waitVisible(anna.locator('meter[value]:not([value="0"])'));
  await button(anna, 'Test speaker').click();
  await assertAccessible(anna, 'devices');
  await button(anna, 'Save').click();
  await anna.getByRole('dialog').waitFor({ state: 'detached' });

  // The call rings while Anna is viewing another page.
  await anna.getByRole('link', { name: 'Wallboard' }).click();
  await requestStep('the customer calls');
  await button(anna, 'Answer').click();
  await waitVisible(region(anna, 'Call').getByRole('heading', { name: '<i>Ada</i> & Co' }));
  await waitVisible(region(anna, 'Call').getByText('front: support (1)'));
  await assertTwoWayAudio(anna, ANNA);
  await anna.reload();
  await assertTwoWayAudio(anna, ANNA);
  await anna.keyboard.press('Alt+Shift+M');
  await requestStep(`the customer misses ${ANNA}`);
  await anna.keyboard.press('Alt+Shift+M');
  await requestStep('the gateway dies');
  await assertTwoWayAudio(anna, ANNA);

  const boris = await startShift('boris', BORIS);
  await anna.keyboard.press('Alt+Shift+C');
  await anna.keyboard.type('bor\n');
  await region(boris, 'Call').getByRole('button', { name: 'Answer' }).click();
  await hears(boris, ANNA);
  await requestStep(`the customer misses ${ANNA}`);
  assert.equal(await button(boris, 'Hold').or(button(boris, 'Complete transfer')).count(), 0, 'the consulted agent must not be able to hold or transfer the call');
  await assertAccessible(anna, 'consult');
  await button(anna, 'Conference').click();
  await assertTwoWayAudio(boris, BORIS);
  await anna.reload();
  await assertTwoWayAudio(anna, ANNA);
  await button(anna, 'Leave conference').click();
  await waitVisible(anna.getByRole('heading', { name: 'No active call' }));
  await assertTwoWayAudio(boris, BORIS);

  // Boris transfers the call to a queue that he does not serve. Anna picks it up during her break.
  await anna.keyboard.press('Alt+Shift+B');
  await waitVisible(anna.getByRole('button', { name: 'Break', pressed: true }));
  await boris.keyboard.press('Alt+Shift+T');
  await boris.keyboard.type('supp\n');
  await waitVisible(anna.getByRole('button', { name: 'Take next call', disabled: false }));
  await anna.keyboard.press('Alt+Shift+N');
  await waitVisible(region(anna, 'Call').getByRole('button', { name: 'Answer' }));
  await waitVisible(button(anna, 'Decline'));
  await anna.keyboard.press('Alt+Shift+A');
  await assertTwoWayAudio(anna, ANNA);
  await anna.keyboard.type('eEa');
  await assertTwoWayAudio(anna, ANNA);
  await anna.keyboard.press('Alt+Shift+E');
  await waitVisible(anna.getByRole('heading', { name: 'No active call' }));

  // Anna makes outgoing calls.
  await anna.keyboard.type('/030 999\n');
  await waitVisible(anna.getByRole('alert').getByText('030999: You do not have permission to call this number.'));
  await button(anna, 'Call: boris').click();
  await waitVisible(region(anna, 'Call').getByRole('heading', { name: 'boris' }));
  await waitVisible(region(anna, 'Call').getByText('Ringing'));
  await region(boris, 'Call').getByRole('button', { name: 'Answer' }).click();
  await hears(boris, ANNA);
  await hears(anna, BORIS);
  await button(anna, 'Hang up').click();
  await waitVisible(boris.getByRole('heading', { name: 'No active call' }));

  await requestStep('the customer leaves a message');
  await button(anna, 'Assign to me: +4930123').click();
  // The buttons move when the assignment arrives, and a click at that moment would miss.
  await waitVisible(button(anna, 'Done: +4930123'));
  await button(anna, 'Play: +4930123').click();
  await waitVisible(anna.locator('audio'));
  await assertAccessible(anna, 'voicemail');
  // Anna is not allowed to call this number, so the voicemail is not marked as called back.
  await button(anna, 'Call back: +4930123').click();
  await waitVisible(anna.getByRole('alert').getByText('+4930123: You do not have permission to call this number.'));
  await requestStep('the voicemail is taken');
  await button(anna, 'Done: +4930123').click();
  await region(anna, 'Voicemail').waitFor({ state: 'hidden' });

  // Anna's desk phone registers before the browser phone, so the browser phone would ring instead.
  await requestStep('anna has a phone of her own');
  await anna.reload();
  await waitVisible(region(anna, 'Phone').getByText('Connected'));
  await button(anna, 'Use external phone').click();
  await waitVisible(region(anna, 'Phone').getByText('Off'));
  await anna.reload();
  await waitVisible(region(anna, 'Phone').getByText('Off'));
  await button(anna, 'Ready').click();
  await requestStep('the customer calls');
  await waitVisible(region(anna, 'Call').getByText('Answer on your phone.'));
  await requestStep('her own phone answers');
  await button(anna, 'Hang up').click();
  await waitVisible(anna.getByRole('heading', { name: 'No active call' }));
  await button(anna, 'Use browser phone').click();
  await waitVisible(region(anna, 'Phone').getByText('Connected'));

  await button(boris, 'Log out').click();
  await waitVisible(button(boris, 'Log in'));
  const petra = await logIn(boris, 'petra');
  await petra.getByRole('link', { name: 'Contacts' }).click();
  await petra.getByRole('row', { name: /5000/ }).last().getByRole('link').click();
  await waitVisible(region(petra, 'Timeline').getByText('IVR front, step 1: 1'));
  await assertAccessible(petra, 'call-details');
});

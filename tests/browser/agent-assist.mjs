// Tests the live transcript, the suggested replies, a category's alert and the summary of a call.
import assert from 'node:assert/strict';
import { assertAccessible } from './accessible.mjs';
import { launchWithTone, logIn, requestStep, runScenario, visit, waitVisible } from './people.mjs';

const [home = ''] = process.argv.slice(2);
const browser = await launchWithTone(1100);
const SENTENCE = 'I want to cancel, and a refund to my card [redacted].';

await runScenario(async () => {
  const nora = await logIn(await visit(browser, home), 'nora');
  const petra = await logIn(await visit(browser, home), 'petra');
  await waitVisible(nora.getByRole('region', { name: 'Phone', exact: true }).getByText('Connected'));
  await nora.getByRole('button', { name: 'Ready' }).click();
  await requestStep('a customer calls');
  await nora.getByRole('region', { name: 'Call', exact: true }).getByRole('button', { name: 'Answer' }).click();
  await requestStep('the customer talks');

  const transcript = nora.getByRole('region', { name: 'Live transcript' });
  await waitVisible(transcript.getByText(SENTENCE).first());
  await waitVisible(transcript.getByRole('link', { name: 'More information' }));
  await assertAccessible(nora, 'live-transcript');
  await petra.getByRole('link', { name: 'nora: call in the category churn' }).click();
  await waitVisible(petra.getByRole('region', { name: 'Live transcript' }).getByText(SENTENCE).first());

  await requestStep('the engine fails');
  await waitVisible(transcript.getByText('the speech-to-text engine is failing'));
  await nora.getByLabel('Note').fill('My own words');
  await requestStep('the engine recovers');
  await transcript.getByText('The transcript is delayed').waitFor({ state: 'detached' });
  await requestStep('the customer hangs up');

  const summary = nora.getByRole('group', { name: 'Suggested summary' });
  await waitVisible(summary.getByText(SENTENCE));
  assert.equal(await summary.getByLabel('Reason').inputValue(), 'Wants a <b>refund</b>.');
  assert.equal(await nora.getByLabel('Note').inputValue(), 'My own words');
  await assertAccessible(nora, 'suggested-summary');
  await nora.getByRole('button', { name: 'Suggested disposition: Delivery' }).click();
  await summary.getByRole('button', { name: 'Confirm summary' }).click();
  await waitVisible(summary.getByText('Confirmed'));

  await petra.goto(`${home}/#reports/suggestions`);
  await waitVisible(petra.getByRole('row', { name: /support/ }).getByText(/^100/).first());
});

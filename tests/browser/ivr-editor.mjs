// Operates the IVR editor for the scripts that test it.
import { assertAccessible } from './accessible.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {import('playwright-core').Locator} Locator */

export const button = (/** @type {Page | Locator} */ within, /** @type {string} */ name) => within.getByRole('button', { name, exact: true });
export const group = (/** @type {Page | Locator} */ within, /** @type {string} */ name) => within.getByRole('group', { name, exact: true });
export const choose = (/** @type {Locator} */ within, /** @type {string} */ field, /** @type {string} */ option) => within.getByLabel(field, { exact: true }).selectOption(option);

/** Checks the page in a window that is tall enough for the sticky bars to cover nothing. @param {Page} page @param {string} label */
export async function checkPage(page, label) {
  await page.setViewportSize({ width: 1280, height: 2400 });
  await assertAccessible(page, label);
}

/** Adds a step and returns its open card. @param {Page} page @param {string} place @param {string} kind */
export async function addStep(page, place, kind) {
  await button(page, `Add step ${place}`).click();
  await button(page.locator('.menu'), kind).click();
  return page.locator('.ivr-open');
}

/** @param {Page} page @param {string} title */
export async function openStep(page, title) {
  await group(page, title).getByRole('button', { name: title }).click();
  return group(page, title);
}

/** Waits until the editor has no unsaved changes and no request in progress. @param {Page} page */
export async function waitUntilSaved(page) {
  await page.getByRole('button', { name: 'Save draft', disabled: true }).and(page.locator('[aria-busy="false"]')).waitFor();
}

/** @param {Page} page */
export async function saveDraft(page) {
  await button(page, 'Save draft').click();
  await waitUntilSaved(page);
}

/** Confirms the open dialog that asks whether to publish. @param {Page} page */
export async function confirmPublish(page) {
  await button(page.getByRole('dialog'), 'Publish').click();
  await page.getByRole('button', { name: 'Publish', exact: true, disabled: true }).and(page.locator('[aria-busy="false"]')).waitFor();
}

/** @param {Page} page */
export async function publish(page) {
  await button(page, 'Publish').click();
  await confirmPublish(page);
}

// What callers hear of a prompt, in each of its languages.
import { ask } from './api.js';
import { el, fill } from './el.js';
import { listener } from './listen.js';
import { w } from './words.js';

/** While a sound is being made. */
const AGAIN_MS = 2000;

/** It follows them for as long as it is on the page. @param {string} name */
export function sounds(name) {
  const node = el('ul', { className: 'inbox' });
  const row = (/** @type {import('../types').PromptRow} */ { language, sound, is_made, fault }) => {
    const title = `${name} ${language}`.trim();
    return el('li', {}, el('span', { className: 'name' }, title), ...is_made ? listener(title, 'Sounds/Fetch', { sound }) : [fault || w.beingMade]);
  };
  async function look() {
    const told = await ask('Sounds/ListPrompts').catch(() => undefined);
    const rows = /** @type {import('../types').PromptRow[]} */ (told?.prompts ?? []).filter((one) => one.name === name);
    fill(node, ...rows.map(row));
    if (node.isConnected && rows.some((one) => !one.is_made && !one.fault)) setTimeout(look, AGAIN_MS);
  }
  look();
  return node;
}

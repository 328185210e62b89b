// Replaces the content hashes in the names of esbuild's chunks with a placeholder, which the desk fills in when it serves them. With
// the hashes, one edit would rename every committed file that imports the changed one, directly or not.
import assert from 'node:assert/strict';
import { basename } from 'node:path';

const HASHED_NAME = /[\w-]+-[A-Z2-7]{8}\.js/g;
/** `src/static_assets.rs` has the same suffix. */
const SUFFIX = '-HASH.js';

/** Returns a function that renames the chunks in a path or a script. @param {import('esbuild').Metafile} metafile */
export function chunkRenamer(metafile) {
  /** @type {Map<string, string>} */
  const names = new Map();
  for (const [path, { entryPoint, inputs }] of Object.entries(metafile.outputs)) {
    if (!path.match(HASHED_NAME)) continue;
    // Each source is in one chunk, so a shared chunk is named after its last source. esbuild's own helpers have none.
    const source = entryPoint ? basename(entryPoint) : Object.keys(inputs).at(-1) ?? 'runtime';
    names.set(basename(path), source.replace(/^(pages|node_modules|\.\.)\/|\.\w+$/g, '').replaceAll('/', '.') + SUFFIX);
  }
  assert.equal(new Set(names.values()).size, names.size, 'two files that load on demand have the same name: rename one');
  return (/** @type {string} */ text) => text.replace(HASHED_NAME, (name) => names.get(name) ?? name);
}

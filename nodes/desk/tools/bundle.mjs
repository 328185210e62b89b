// Generates the API types and bundles the web application for embedding in the binary: node tools/bundle.mjs [--write]. Without the flag,
// it fails if a generated file is out of date.
import assert from 'node:assert/strict';
import { readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { generateApiTypes } from './api-types.mjs';
import { API_REFERENCE_OPTIONS, CHAT_WIDGET_OPTIONS, ESBUILD_OPTIONS } from './esbuild-options.mjs';
import { chunkRenamer } from './stable-names.mjs';

/** The limit of the compressed scripts and styles that an agent's first page downloads. */
const FIRST_PAGE_BYTES_MAX = 148_000;
const FIRST_PAGE_SOURCES = ['pages/app.tsx', 'pages/agent/desk-page.tsx', 'pages/phone/timer-worker.js', 'pages/style.css'];

const write = process.argv.includes('--write');
const root = ESBUILD_OPTIONS.absWorkingDir;

/** Writes a file or checks it. An empty text means that the file must not exist. @param {string} path @param {string} text */
async function update(path, text) {
  if (text === await readFile(path, 'utf8').catch(() => '')) return;
  assert.ok(write, `${path} is out of date: run \`make bundle\` to rebuild it`);
  await (text ? writeFile(path, text) : rm(path));
}

/** Returns the licences of the bundled libraries, which require that they are distributed with the code. */
async function thirdPartyLicenses() {
  const { dependencies } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  const licenses = Object.keys(dependencies).map(async (name) => `${name}\n\n${await readFile(join(root, 'node_modules', name, 'LICENSE'), 'utf8')}`);
  return (await Promise.all(licenses)).join('\n\n');
}

for (const [name, text] of Object.entries(generateApiTypes())) await update(join(root, 'pages/api', name), text);

const { outputFiles, metafile } = await build({ ...ESBUILD_OPTIONS, write: false, metafile: true });
const apiReference = await build({ ...API_REFERENCE_OPTIONS, write: false });
const chatWidget = await build({ ...CHAT_WIDGET_OPTIONS, write: false });
const rename = chunkRenamer(metafile);
const folder = join(root, ESBUILD_OPTIONS.outdir);
const files = new Map((await readdir(folder)).map((name) => [join(folder, name), '']));
for (const { path, text } of [...outputFiles, ...apiReference.outputFiles, ...chatWidget.outputFiles]) files.set(rename(path), rename(text));
files.set(join(folder, 'third-party-licenses.txt'), await thirdPartyLicenses());
for (const [path, text] of files) await update(path, text);

// A set visits the members that are added while it is iterated, so this follows all static imports.
const firstPage = new Set(Object.keys(metafile.outputs).filter((path) => FIRST_PAGE_SOURCES.includes(metafile.outputs[path]?.entryPoint ?? '')));
assert.equal(firstPage.size, FIRST_PAGE_SOURCES.length, 'an entry point of the first page is missing from the bundle');
for (const path of firstPage) metafile.outputs[path]?.imports.forEach((it) => it.kind === 'import-statement' && firstPage.add(it.path));
const bytes = [...firstPage].reduce((sum, path) => sum + gzipSync(files.get(join(folder, rename(basename(path)))) ?? '').length, 0);
console.log(`The agent's first page loads ${firstPage.size} files with ${bytes} compressed bytes.`);
assert.ok(bytes <= FIRST_PAGE_BYTES_MAX, `the limit is ${FIRST_PAGE_BYTES_MAX} bytes: move code out of the shell or the agent's desk`);

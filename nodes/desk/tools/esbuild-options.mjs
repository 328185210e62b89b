// How the web application is compiled.
import { fileURLToPath } from 'node:url';

/** @satisfies {import('esbuild').BuildOptions} */
export const ESBUILD_OPTIONS = {
  absWorkingDir: fileURLToPath(new URL('..', import.meta.url)),
  entryPoints: ['pages/app.tsx', 'pages/caller.tsx', 'pages/embed.tsx', { in: 'pages/embed/host-script.ts', out: 'cordboard-phone' }, 'pages/phone/timer-worker.js', 'pages/style.css'],
  entryNames: '[name]',
  // stable-names.mjs replaces the hash.
  chunkNames: '[name]-[hash]',
  outdir: 'bundle',
  // Chunks are named after the paths of the sources, which must not depend on where a linked node_modules folder is stored.
  preserveSymlinks: true,
  bundle: true,
  splitting: true,
  minify: true,
  format: /** @type {const} */ ('esm'),
  charset: /** @type {const} */ ('utf8'),
  jsx: /** @type {const} */ ('automatic'),
  jsxImportSource: 'preact',
};

/** The API reference shares no chunk with the other pages, so that it adds nothing to what they download. */
export const API_REFERENCE_OPTIONS = { ...ESBUILD_OPTIONS, entryPoints: ['pages/api-docs.tsx', 'pages/api-docs.css'], splitting: false };

/** The chat widget is one classic script for other websites, whose visitors may have older browsers than agents do. */
export const CHAT_WIDGET_OPTIONS = {
  ...ESBUILD_OPTIONS,
  entryPoints: [{ in: 'pages/chat/widget.ts', out: 'chat-widget' }],
  splitting: false,
  format: /** @type {const} */ ('iife'),
  target: 'es2021',
};

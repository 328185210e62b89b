import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  { files: ['**/*.mjs', '**/*.config.js'], languageOptions: { globals: globals.node } },
  // These files contain code that runs in the browser.
  { files: ['**/ears.mjs', '**/firewall.mjs'], languageOptions: { globals: globals.browser } },
  {
    files: ['**/pages/**/*.js'],
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: 'error',
      'no-var': 'error',
      'prefer-const': 'error',
      'no-restricted-properties': ['error', ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({ property, message: 'Insert user input as text, never as HTML, to prevent cross-site scripting (XSS).' }))],
    },
  },
];

// SPDX-License-Identifier: Apache-2.0
// Run from the top of the tree (tests/ui/run), so that the tests are read too.
import js from '@eslint/js';
import {defineConfig} from 'eslint/config';
import ts from 'typescript-eslint';

const AS_MARKUP = 'innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML';

export default defineConfig(
  {ignores: ['**/dist/', '**/node_modules/']},
  js.configs.recommended,
  ts.configs.strict,
  {
    files: ['gtm/ui/src/**/*.{ts,tsx}'],
    extends: [ts.configs.strictTypeCheckedOnly],
    languageOptions: {parserOptions: {projectService: true, tsconfigRootDir: import.meta.dirname}},
    rules: {
      '@typescript-eslint/explicit-function-return-type': ['error', {allowExpressions: true}],
      '@typescript-eslint/restrict-template-expressions': ['error', {allowNumber: true}],
      '@typescript-eslint/no-confusing-void-expression': ['error', {ignoreArrowShorthand: true}],
      'no-restricted-syntax': [
        'error',
        {selector: `:matches(Identifier, JSXIdentifier)[name=/^(${AS_MARKUP})$/]`, message: 'Text from outside stays text.'},
      ],
      'max-lines-per-function': ['error', 60],
    },
  },
  {
    rules: {
      'max-lines': ['error', 600],
      'one-var': ['error', {initialized: 'never'}],
      eqeqeq: ['error', 'always', {null: 'ignore'}],
    },
  },
);

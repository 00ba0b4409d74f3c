// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overriddenDenials } from './overridden-denials.ts';
import { parsePolicy } from './parse/parse-policy.ts';

const block = (namespace: string, path: string, capability: string): string =>
  `namespace "${namespace}" {\nvariables {\npath "${path}" { capabilities = ["${capability}"] }\n}\n}\n`;
const warnings = (...blocks: string[]): string[] =>
  overriddenDenials([parsePolicy(blocks.join(''), { name: 'p' })]);

test('a denial of variables that a closer namespace overrides gets a warning', () => {
  const denial = block('*', 'keys/*', 'deny');
  assert.match(
    warnings(denial, block('production', '*', 'read')).join(),
    /"keys\/\*" has no effect in namespace "production"/,
  );
  assert.deepEqual(warnings(denial, block('production', 'app/*', 'read')), []);
  assert.deepEqual(warnings(denial, block('qa', '*', 'read')), [], 'the denial is closer');
});

// maxComparedRules
test('at most 50 denials are compared', () => {
  const paths = Array.from({ length: 51 }, (_, n) => `path "keys/${n}" { capabilities = ["deny"] }`);
  const denials = `namespace "*" {\nvariables {\n${paths.join('\n')}\n}\n}\n`;
  assert.equal(warnings(denials, block('production', '*', 'read')).length, 50);
});

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { AppError } from '#base';
import type { ParsedPolicy } from '../policy.ts';
import { parsePolicy } from './parse-policy.ts';

const parse = (text: string): ParsedPolicy => parsePolicy(text, { name: 'p' });
const shown = (policy: ParsedPolicy): string[] =>
  policy.rules.map((rule) => `${rule.line} ${rule.block}: ${[...rule.grants].join(' ')}`);

/** Returns the first line of each error. */
function mistakes(text: string): string[] {
  try {
    parse(text);
  } catch (error) {
    assert.ok(error instanceof AppError && error.code === 'invalid', String(error));
    return error.message.split('\n').filter((line) => line.startsWith('p:'));
  }
  return [];
}

test('HCL and JSON policies are equivalent', () => {
  const hcl = parse(`
namespace "default" {
  capabilities = ["submit-job"]
  variables {
    path "app/*" {
      capabilities = ["read"]
    }
  }
}
node_pool "gpu*" { policy = "read" }
agent { policy = "write" }`);
  assert.deepEqual(shown(hcl), [
    '2 namespace "default": submit-job',
    '5 variable path "app/*" of namespace "default": read list',
    '10 node_pool "gpu*": read',
    '11 agent: read write',
  ]);
  const json = parse(`{
    "namespace": {"default": {
      "capabilities": ["submit-job"], "variables": {"path": {"app/*": {"capabilities": ["read"]}}}
    }},
    "node_pool": {"gpu*": {"policy": "read"}},
    "agent": {"policy": "write"}
  }`);
  const rules = (policy: ParsedPolicy): unknown => policy.rules.map((rule) => ({ ...rule, line: 0 }));
  assert.deepEqual(rules(json), rules(hcl));
  assert.deepEqual(parse('  \n'), { name: 'p', rules: [], warnings: [] });
});

const wrong: readonly (readonly [text: string, ...errors: RegExp[]])[] = [
  ['namespaces "a" {\n policy = "read"\n}', /^p:1,1-11: Unsupported block type.*Did you mean "namespace"/],
  ['namespace "a" {\n polcy = "read"\n}', /^p:2,2-7: Unsupported argument.*Did you mean "policy"/],
  ['node_prefix "" {\n policy = "write"\n}', /^p:1,1-12: Consul policy; The block node_prefix belongs in/],
  ['path "sys/*" {\n capabilities = ["update"]\n}', /^p:1,1-5: Vault policy/],
  ['namespace {\n policy = "read"\n}', /^p:1,1-10: Missing name for namespace/],
  ['agent "x" {\n policy = "read"\n}', /^p:1,7-10: Extraneous label for agent/],
  ['namespace "a b" {\n policy = "read"\n}', /^p:1,11-16: Invalid namespace name/],
  [
    'namespace "a" {}\nagent {\n policy = "read"\n}\nnamespace "a" {}',
    /^p:5,1-14: Duplicate block; .*p:1,1-14/,
  ],
  [
    'agent {\n policy = "read"\n}\nagent {\n policy = "deny"\n}',
    /^p:4,1-6: Duplicate block; agent was already/,
  ],
  ['agent {\n policy = "deny"\n policy = "write"\n}', /^p:3,2-8: Attribute redefined/],
  ['{"agent": {"policy": "deny", "policy": "write"}}', /^p:1,30-38: Duplicate/],
  [
    'agent {}',
    /^p:1,1-6: Missing required argument; The block agent needs a policy: "deny", "read", "write"/,
  ],
  ['agent {\n policy = "list"\n}', /^p:2,11-17: Invalid agent policy; "list" is not one of/],
  ['agent {\n policy = "constructor"\n}', /^p:2,11-24: Invalid agent policy/],
  [
    'namespace "a" {\n capabilities = ["submit-jobs"]\n}',
    /Invalid namespace capability.*Did you mean "submit-job"/,
  ],
  ['operator {\n capabilities = ["snapshot-restore"]\n}', /Invalid operator capability/],
  ['namespace "a" {\n capabilities = "submit-job"\n}', /^p:2,17-29: Incorrect attribute value type/],
  [
    'namespace "a" {\n variables {}\n}',
    /^p:2,2-11: Invalid variable policy; no variable paths in namespace "a"/,
  ],
  [
    'namespace "a" {\n variables {\n path "x" {}\n}\n}',
    /^p:3,2-10: Missing required argument; The path "x" needs/,
  ],
  [
    'namespace "a" {\n variables {\n path "" { capabilities = ["read"] }\n}\n}',
    /^p:3,7-9: Invalid variable path/,
  ],
  [
    'namespace "a" {\n variables {\n path "/x" { capabilities = ["read"] }\n}\n}',
    /^p:3,7-11: .*can never match/,
  ],
  ['# nothing', /^p:1,1-10: Invalid policy; It has no rules/],
  ['namespace "a" {', /^p:1/],
  ['{"agent": 5}', /JSON object is required/, /^p:1,2-9: Missing required argument/],
];

test('policy errors include their source position', () => {
  for (const [text, ...errors] of wrong) {
    const found = mistakes(text);
    assert.equal(found.length, errors.length, `${text}\n${found.join('\n')}`);
    errors.forEach((error, index) => {
      assert.match(found[index] ?? '', error, text);
    });
  }
});

test('the size of a policy is limited', () => {
  assert.match(mistakes(`# ${'x'.repeat(100 * 1024)}`).join(), /File too large/);
  assert.notDeepEqual(mistakes('{"a":'.repeat(10_000)), []);
});

const examples = new URL('../../../../../examples/acl/', import.meta.url);
const example = (name: string): ParsedPolicy =>
  parsePolicy(readFileSync(fileURLToPath(new URL(name, examples)), 'utf8'), { name });

test("the guides' policies load, with warnings for nonstandard syntax", () => {
  assert.deepEqual(example('read-only-policy.hcl').warnings, []);
  const deployer = example('deployer-policy.hcl');
  assert.deepEqual(
    deployer.warnings.map((each) => each.replace(/;.*?(?=This|$)/, ' ')),
    [
      'deployer-policy.hcl:15,12-18: Unusual policy ',
      'deployer-policy.hcl:18,12-18: Unusual policy ',
      'deployer-policy.hcl:21,12-18: Unusual policy ',
      'deployer-policy.hcl:23,1-9: Unusual block This block applies only to "default".',
    ],
  );
  assert.deepEqual(shown(deployer).slice(4), [
    '14 keyring: deny',
    '17 operator: deny',
    '20 sentinel: deny',
    '23 variable path "*" of namespace "default": read list',
  ]);
  assert.equal(example('team-alpha-policy.hcl').warnings.length, 2);
});

test('a variable block outside a namespace grants only in the default namespace, but denies in all', () => {
  const variables = (text: string): string[] =>
    shown(parse(text)).flatMap((line) => /path .*/.exec(line)?.[0] ?? []);
  const of = (...names: string[]): string =>
    names.map((name) => `namespace "${name}" { policy = "read" }`).join('\n');
  const read = '\nvariable { path = "*"\n capabilities = ["read"] }';
  const denied = read.replace('"read"', '"deny"');
  const title = (name: string, words: string): string => `path "*" of namespace "${name}": ${words}`;
  assert.deepEqual(variables(read), [title('default', 'read list')]);
  assert.deepEqual(variables(of('production') + read), []);
  assert.deepEqual(variables(of('production', 'default') + read), [title('default', 'read list')]);
  assert.deepEqual(variables(of('a', 'b') + read), []);
  assert.deepEqual(variables(of('a', 'b') + denied), [title('a', 'deny'), title('b', 'deny')]);
});

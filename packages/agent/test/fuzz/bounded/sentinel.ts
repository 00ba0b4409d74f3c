// SPDX-License-Identifier: MPL-2.0
// Sentinel policies that build large values cheaply, then apply an operation to them in a loop and keep the results.

import assert from 'node:assert/strict';
import fc from 'fast-check';
import { formatTrace, maxPolicyOutput, Policy } from '#sentinel';

const imports = [
  'base64',
  'collection',
  'collection/lists',
  'collection/maps',
  'decimal',
  'json',
  'sockaddr',
  'strings',
  'time',
  'version',
]
  .map((path) => `import "${path}" as ${path.split('/').at(-1)}`)
  .join('\n');

/** Statements that set `$`, by the type of the value. */
export const builders = {
  string: [
    '$ = "a"\nfor range(18) as i { $ += $ }',
    '$ = "1"\nfor range(17) as i { $ += $ }\n$ += "x"',
    '$ = "a"\nfor range(15) as i { $ += $ }\n$ = $ + "b" + $',
    '$ = "[1],"\nfor range(14) as i { $ += $ }\n$ = "[" + $ + "1]"',
    '$ = "(a?){999}"',
    '$ = "a.*"',
    '$ = ""',
  ],
  list: [
    '$ = [1]\nfor range(40) as i { $ = [$, $] }',
    '$ = range(50000)',
    '$ = "a"\nfor range(18) as i { $ += $ }\n$ = [$]\nfor range(14) as i { $ += $ }',
    '$ = []\nappend($, $)',
  ],
  map: [
    '$ = {"a": 1}\nfor range(40) as i { $ = {"a": $, "b": $} }',
    '$ = {}\nfor range(20000) as i { $[string(i)] = i }\n$["a"] = $',
  ],
} as const;

type Kind = keyof typeof builders;

/** Expressions over `a` and `b`, by the types that they take. */
export const operations: readonly (readonly [Kind, Kind, readonly string[]])[] = [
  [
    'string',
    'string',
    [
      'a == b',
      'a < b',
      'a + b',
      'a contains b',
      'a matches b',
      'a[1:]',
      'length(a)',
      'int(a)',
      'float(a)',
      '{a: b}',
      'print(a, b)',
      'strings.trim(a, b)',
      'strings.split(a, b)',
      'strings.replace(a, "a", b)',
      'strings.to_upper(a)',
      'base64.encode(a)',
      'json.unmarshal(a)',
      'json.marshal(a)',
      'decimal.new(a)',
      'decimal.new(2).power(1.5).ln()',
      'version.new("1.2.3")',
      'time.load(n)',
      'time.now.month_name',
      'sockaddr.is_ipv4(a)',
    ],
  ],
  [
    'list',
    'list',
    [
      'a == b',
      'a contains b',
      'a + b',
      'a[1:]',
      'map a as x { x }',
      'all a as x { true }',
      'filter a as x { true }',
      'print(a, b)',
      'rule { a is not b }',
      'json.marshal(a)',
      'lists.union(a, b)',
      'lists.concat(a, b)',
      'lists.difference(a, b)',
      'lists.sort(a, compare)',
      'collection.filter(a, print)',
      'collection.matches(a, b)',
      'maps.set({"a": a}, "a.*.*.*", b)',
      'func() { for a as x { }\nreturn 1 }()',
      'func() { case a { when b: return 1 }\nreturn 2 }()',
      'func() { a += [1]\nreturn 1 }()',
    ],
  ],
  ['list', 'string', ['strings.join(a, b)', 'a contains b']],
  [
    'map',
    'map',
    [
      'a == b',
      'keys(a)',
      'print(a)',
      'json.marshal(a)',
      'any a as k, v { true }',
      'collection.matches([a], b)',
      'maps.set(a, "a.a.a", b)',
      'maps.omit(a, ["a.a", "a.b"])',
      'maps.pick(a, ["a", "a"])',
    ],
  ],
];

export function policyText(parts: { a: string; b: string; operation: string; main: string }): string {
  const { a, b, operation, main } = parts;
  const loop = `for range(300) as m { for range(1000) as n { append(kept, ${operation}) } }`;
  const values = `${a.replaceAll('$', 'a')}\n${b.replaceAll('$', 'b')}\nkept = []`;
  return `${imports}\n${values}\nrun = func() { ${loop}\nreturn false }\nmain = rule { ${main} }`;
}

const policies = fc
  .constantFrom(...operations.flatMap(([a, b, list]) => list.map((operation) => ({ a, b, operation }))))
  .chain(({ a, b, operation }) =>
    fc.record({
      a: fc.constantFrom<string>(...builders[a]),
      b: fc.constantFrom<string>(...builders[b]),
      operation: fc.constant(operation),
      main: fc.constantFrom('run()', 'run()', 'run()', 'a', operation),
    }),
  )
  .map(policyText);

export function staysBounded(text: string): void {
  const policy = new Policy('p', text);
  const { output, rules } = policy.explain({ globals: {}, nowMs: 0 });
  assert.ok(output.length <= maxPolicyOutput + 2);
  assert.ok(formatTrace(policy, rules).join('\n').length < 1_000_000);
}

export async function check(options: Pick<fc.Parameters, 'seed' | 'numRuns'>): Promise<void> {
  fc.assert(fc.property(policies, staysBounded), options);
}

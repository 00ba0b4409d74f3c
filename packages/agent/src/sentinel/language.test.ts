// SPDX-License-Identifier: MPL-2.0
// Tests the language by evaluating small policies.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Policy } from './policy.ts';
import { formatPolicyValue } from './value/format.ts';
import { fromJson } from './value/json.ts';

const nowMs = Date.parse('2026-01-02T10:00:00Z');

function resultOf(text: string): string {
  const { value, message } = new Policy('p', text).run({
    globals: { given: fromJson({ list: [1, 2], none: null, deep: { a: 1 } }) },
    nowMs,
  });
  return value === null && message !== '' ? `error: ${message}` : formatPolicyValue(value);
}

/** Expressions and their values. */
const expressions: Readonly<Record<string, readonly (readonly [string, string])[]>> = {
  'numbers are integers of 64 bits or floats': [
    ['0600', '384'],
    ['0xFF + 1', '256'],
    ['-5 / 3', '-1'],
    ['-5 % 3', '-2'],
    ['9223372036854775807 + 1', '-9223372036854775808'],
    ['1 + 0.5', '1.5'],
    ['.25 * 4', '1'],
    ['072.40', '72.4'],
    ['1E3 is 1000', 'true'],
    ['7 / 0', 'error: division by zero'],
    ['1 + "a"', 'error: "+" can\'t take int and string: convert one of them'],
  ],
  'texts are bytes, and patterns look anywhere': [
    ['"a" + "b"', '"ab"'],
    ['length("日")', '3'],
    ['"\\xe6\\x97\\xa5" is "日"', 'true'],
    ['"\\u65e5\\t\\101"', '"日\\tA"'],
    ['`raw \\n`', '"raw \\\\n"'],
    ['"${meta.x}"', '"${meta.x}"'],
    ['"nomad"[1:3]', '"om"'],
    ['"nomad"[1]', 'error: string has no elements'],
    ['"abc" matches "^b"', 'false'],
    ['"abc" matches "B"', 'false'],
    ['"abc" matches "(?i)B"', 'true'],
    ['"abc" not matches "x"', 'true'],
    ['"abc" contains "bc"', 'true'],
    ['"Z" < "a"', 'true'],
  ],
  'else binds more than comparisons, and they more than and': [
    ['undefined else 1 is 1', 'true'],
    ['given.x else "a" is "b"', 'false'],
    ['(given.none else 1) is null', 'true'],
    ['not (1 is 2) and 3 is 3 or false', 'true'],
    ['true xor true', 'false'],
    ['1 is "1"', 'false'],
    ['1 is 1.0', 'true'],
    ['null is null', 'true'],
    ['[1, [2]] is [1, [2.0]]', 'true'],
    ['{"a": 1} is {"a": 1}', 'true'],
    ['5 < "a"', 'undefined'],
  ],
  'what is undefined stays so, unless an or is true': [
    ['undefined or true', 'true'],
    ['undefined or false', 'undefined'],
    ['undefined and false', 'undefined'],
    ['false and undefined', 'false'],
    ['not undefined', 'undefined'],
    ['given.x.y.z', 'undefined'],
    ['given.none.y', 'undefined'],
    ['given.x is undefined', 'undefined'],
    ['given.x is defined', 'false'],
    ['given.x is not defined', 'true'],
    ['length(given.x)', 'undefined'],
    ['all [true, undefined, false] as x { x }', 'undefined'],
    ['all [false, undefined] as x { x }', 'false'],
    ['any [undefined, true] as x { x }', 'true'],
    ['filter [1, 2] as x { undefined }', 'undefined'],
  ],
  'lists and maps': [
    ['[1, 2, 3][-1]', '3'],
    ['[1][5]', 'undefined'],
    ['[1, 2, 3][1:]', '[2, 3]'],
    ['[1] + [2]', '[1, 2]'],
    ['{"a": 1}.a', '1'],
    ['{1: "x"}[1.0]', '"x"'],
    ['"a" in {"a": 1}', 'true'],
    ['1 in {"a": 1}', 'false'],
    ['3 not in [1, 2]', 'true'],
    ['[] is empty', 'true'],
    ['{"a": 1} is not empty', 'true'],
    ['given.list.0', 'syntax'],
    ['{"rule": 1}.rule', '1'],
  ],
  'all, any, filter and map, over values, keys or both': [
    ['all [] as x { false }', 'true'],
    ['any [] as x { true }', 'false'],
    ['any {"a": 7} as k { k is "a" }', 'true'],
    ['any {"a": 7} as _, v { v is 7 }', 'true'],
    ['filter [1, 2, 3] as i, x { i > 0 and x < 3 }', '[2]'],
    ['filter {"a": 1, "b": 2} as k, v { v > 1 }', '{"b": 2}'],
    ['map [1, 2] as x { x * 2 }', '[2, 4]'],
    [
      'all null as x { true }',
      'error: "all" can\'t iterate over null: write "… else []" where it may be missing',
    ],
  ],
  'functions that are always there': [
    ['int("010")', '8'],
    ['int("1.9")', '1'],
    ['int("x")', 'undefined'],
    ['string(1.5)', '"1.500000"'],
    ['bool("t")', 'true'],
    ['float("2.5")', '2.5'],
    ['keys({"a": 1})', '["a"]'],
    ['values({"a": 1})', '[1]'],
    ['range(3)', '[0, 1, 2]'],
    ['range(5, 0, -2)', '[5, 3, 1]'],
    ['compare("b", "a")', '1'],
    ['print("x") and true', 'true'],
    ['error("no", 1)', 'error: no 1'],
    ['length(1, 2)', 'error: length takes 1 arguments, not 2'],
  ],
};

for (const [name, cases] of Object.entries(expressions)) {
  test(name, () => {
    for (const [text, expected] of cases) {
      const policy = `main = rule { ${text} }`;
      if (expected === 'syntax') assert.throws(() => new Policy('p', policy), /p:1:/, text);
      else assert.equal(resultOf(policy), expected, text);
    }
  });
}

/** Complete policies and the value of their `main` rule. */
const policies: readonly (readonly [name: string, text: string, value: string])[] = [
  ['rules see what names stand for at their first use', 'm = 1\nr = rule { m }\nm = 5\nmain = r', '5'],
  ['and keep that value', 'm = 1\nr = rule { m }\nprint(r)\nm = 5\nmain = r', '1'],
  ['main may stand first', 'main = rule { ok }\nok = rule { true }', 'true'],
  ['a rule that does not apply is true', 'main = rule when false { error("never") }', 'true'],
  [
    'nor passes one of which nobody can say whether it applies',
    'main = rule when undefined { true }',
    'undefined',
  ],
  ['a rule that needs itself', 'main = rule { main }', 'error: this rule depends on itself'],
  [
    'blocks have no scope, functions change outer names',
    'n = 0\nadd = func(x) { n = n + x\nreturn n }\nif true { y = 2 }\nadd(y)\nadd(3)\nmain = n',
    '5',
  ],
  [
    'functions by name may call themselves',
    'func f(n) { if n < 2 { return 1 }\nreturn n * f(n - 1) }\nmain = f(5)',
    '120',
  ],
  ['a function that ends without return', 'f = func() { x = 1 }\nmain = f() else "none"', '"none"'],
  [
    'loops, break and continue',
    's = 0\nfor [1, 2, 3, 4, 5] as x { if x is 2 { continue }\nif x is 4 { break }\ns += x }\nmain = s',
    '4',
  ],
  ['return leaves a loop', 'f = func() { for {"a": 1} as k, v { return k } }\nmain = f()', '"a"'],
  [
    'case takes the first that is equal',
    'x = 2\ncase x {\nwhen 1, 2:\ny = "low"\nwhen 3:\ny = "three"\nelse:\ny = "high"\n}\nmain = y',
    '"low"',
  ],
  ['lists grow in place', 'a = [1]\nb = a\nappend(b, 2)\nb += [3]\nmain = a', '[1, 2, 3]'],
  [
    'elements are set and deleted',
    'm = {"a": 1}\nm["b"] = 2\nm["a"] += 5\ndelete(m, "b")\nmain = m',
    '{"a": 6}',
  ],
  [
    'closures keep their scope',
    'make = func(n) { return func() { return n } }\nf = make(7)\nmain = f()',
    '7',
  ],
  ['lines may end behind operators', 'main = rule {\n  true and\n  // why\n  1 is\n  1\n}\n', 'true'],
  ['brackets may have lines of their own', 'x = [\n  1,\n  2\n]\nmain = length(\n  x,\n)', '2'],
  ['windows and comments', '\uFEFF# a\r\nx = 1 /* b\r\n */ y = 2\r\nmain = x + y\r\n', '3'],
  ['parameters have defaults', 'param limit default 10\nmain = limit', '10'],
];

for (const [name, text, value] of policies) test(name, () => assert.equal(resultOf(text), value));

/** Policies that are rejected before they run, and the error with its position. */
const refused: readonly (readonly [string, RegExp])[] = [
  ['x = 1', /no "main"/],
  ['main = rule {\n  true\n  and false\n}', /p:3:3: a line can't begin with "and"/],
  ['main = true && false', /p:1:13: "&" has no meaning here: write "and"/],
  ['main = a not defined', /write "is not"/],
  ['main = 08', /leading 0 means octal/],
  ['main = "a', /unterminated string/],
  ['main = "\\q"', /is not a valid escape sequence/],
  ['import "http"\nmain = true', /p:1:1: policies cannot access the network/],
  ['import "tfplan/v2"\nmain = true', /needs an alias/],
  ['import "foo"\nmain = true', /unknown import "foo"; available imports: base64/],
  ['import "time"\nx = time\nmain = true', /p:2:5: time is an import, not a value/],
  ['main = true\nimport "time"', /imports must come first/],
  ['l = []\nl = append(l, 1)\nmain = true', /p:2:5: this changes its list/],
  ['a = {}\na.b = 1\nmain = true', /a field can't be set: write \["b"\]/],
  ['break\nmain = true', /outside of a loop/],
  ['return 1\nmain = true', /outside of a function/],
  ['map = 1\nmain = true', /expected a value/],
  [`main = ${'('.repeat(300)}1${')'.repeat(300)}`, /nested more than 200/],
  ['main = rule { true', /but found the end of the policy/],
];

test('an invalid policy is reported with line and column', () => {
  for (const [text, message] of refused) assert.throws(() => new Policy('p', text), message, text);
});

// maxPolicyCalls, maxPolicyText
test('limits on depth, steps and string size terminate a runaway policy', () => {
  const endless = 'f = func(n) { return f(n + 1) }\nmain = f(0)';
  assert.match(resultOf(endless), /calls are nested more than 500/);
  const busy = 'x = 0\nfor range(100000) as a { for range(100000) as b { x += 1 } }\nmain = x';
  assert.match(resultOf(busy), /more than 1000000 steps/);
  const huge = 's = "0123456789"\nfor range(100) as i { s += s }\nmain = length(s)';
  assert.match(resultOf(huge), /a string of more than/);
  // Whether the depth limit or the end of the stack comes first depends on how V8 has compiled the interpreter.
  assert.match(resultOf(`main = ${'1 + '.repeat(5000)}1`), /levels deep|nested too deeply/);
  const wide = `x = 1\nfor range(1000) as i { y = [${'x, '.repeat(5000)}] }\nmain = true`;
  assert.match(resultOf(wide), /more than 1000000 steps/);
});

test('operations are charged for the values that they walk or produce', () => {
  const tree = 'a = [1]\nb = [1]\nfor range(40) as i { a = [a, a]\nb = [b, b] }';
  const text = 's = "a"\nfor range(18) as i { s += s }';
  const policies = [
    `${tree}\nmain = a == b`,
    `${tree}\nmain = [a] contains b`,
    `${tree}\ncase a { when b: x = 1 }\nmain = true`,
    `import "collection/lists" as lists\n${tree}\nmain = lists.union([a], [b])`,
    `${tree}\nmain = a`,
    'l = range(2000)\nfor l as i { for l as k { } }\nmain = true',
    'l = range(2000)\nmain = length(map l as i { map l as k { 1 } })',
    `import "json"\n${text}\nmain = length(json.marshal(map range(100) as i { s }))`,
    `${text}\nmain = s matches "(a?){999}b"`,
  ];
  for (const policy of policies) assert.match(resultOf(policy), /more than 1000000 steps/, policy);
  assert.match(resultOf(`main = "a" matches "(${'a?'.repeat(490)}){1000}"`), /too large/);
});

test('a policy can mutate its inputs without affecting the next run', () => {
  const globals = { job: fromJson({ tags: ['a'], meta: { x: '1' } }) };
  const beforeMutation = new Policy(
    'p',
    'append(job.tags, "b")\njob.meta["x"] = "2"\nmain = [job.tags, job.meta]',
  );
  const before = formatPolicyValue(globals.job);
  for (let i = 0; i < 2; i++)
    assert.equal(formatPolicyValue(beforeMutation.run({ globals, nowMs }).value), '[["a", "b"], {"x": "2"}]');
  assert.equal(formatPolicyValue(globals.job), before);
});

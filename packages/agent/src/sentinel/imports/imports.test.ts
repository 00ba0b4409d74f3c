// SPDX-License-Identifier: MPL-2.0
// Tests the standard imports, including the examples from Sentinel's documentation.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Policy } from '../policy.ts';
import { formatPolicyValue } from '../value/format.ts';

const nowMs = Date.parse('2026-01-02T10:20:30.5Z');

function resultOf(imported: string, expression: string): string {
  const policy = new Policy('p', `import ${JSON.stringify(imported)} as i\nmain = ${expression}`);
  const { value, message } = policy.run({ globals: {}, nowMs });
  return value === null ? `error: ${message}` : formatPolicyValue(value);
}

const cases: Readonly<Record<string, readonly (readonly [string, string])[]>> = {
  strings: [
    ['i.has_prefix("nomad", "no")', 'true'],
    ['i.trim_prefix("nomad", "no")', '"mad"'],
    ['i.trim("xxaxx", "x")', '"a"'],
    ['i.trim_left("日日a", "日")', '"a"'],
    ['i.replace("aaa", "a", "b", 2)', '"bba"'],
    ['i.replace("aaa", "a", "b", 0)', '"aaa"'],
    ['i.split("a:b", ":")', '["a", "b"]'],
    ['i.split("ab", "")', '["a", "b"]'],
    ['i.join([1, ["b", 1.01]], "-")', '"1-b-1.01"'],
    ['i.to_upper("ß")', '"SS"'],
    ['i.has_prefix(undefined, "a")', 'undefined'],
    ['i.has_prefix(1, "a")', 'error: strings.has_prefix needs a string, not int'],
    ['i.nothing', 'undefined'],
  ],
  types: [
    [
      'map [1, 1.5, "", true, null, [], {}] as v { i.type_of(v) }',
      '["int", "float", "string", "bool", "null", "list", "map"]',
    ],
    ['i.type_of(undefined)', '"undefined"'],
  ],
  json: [
    ['i.unmarshal("{\\"a\\": [1, 2.5]}").a', '[1, 2.5]'],
    ['i.marshal({"a": [1, null], "b": undefined})', '"{\\"a\\":[1,null]}"'],
    ['i.valid("{")', 'false'],
  ],
  base64: [
    ['i.encode("hé?>")', '"aMOpPz4="'],
    ['i.urlencode("hé?>")', '"aMOpPz4="'],
    ['i.decode(i.encode("hé"))', '"hé"'],
    ['i.decode("%")', 'error: invalid base64'],
  ],
  units: [['i.gigabyte', '1073741824']],
  sockaddr: [
    ['i.is_contained("10.0.0.0/8", "10.1.2.3")', 'true'],
    ['i.is_contained("10.1.0.0/16", "10.0.0.0/8")', 'false'],
    ['i.is_contained("fd00::/8", "fd01::1")', 'true'],
    ['i.is_equal("10.0.0.1", "10.0.0.1/32")', 'true'],
    ['i.is_ipv6("::1")', 'true'],
    ['i.is_equal("x", "10.0.0.1")', 'error: "x" is not an IP address: write 10.0.0.1 or 10.0.0.0/8'],
  ],
  time: [
    ['[i.now.hour, i.now.weekday, i.now.weekday_name, i.now.month_name]', '[10, 5, "Friday", "January"]'],
    ['i.hour', '3600000000000'],
    ['i.now.unix', '1767349230'],
    ['i.load("2026-01-02T11:20:30+01:00").before(i.now)', 'true'],
    ['i.now.sub(i.load(1767349230))', '500000000'],
    ['i.now.add(2 * i.hour).hour', '12'],
    [
      'i.load("2026-13-01T00:00:00Z")',
      'error: "2026-13-01T00:00:00Z" is not a time: write 2006-01-02T15:04:05Z',
    ],
  ],
  version: [
    ['i.new("1.2.3-rc1+b").prerelease', '"rc1"'],
    ['i.new("1.2.3").gt("1.2")', 'true'],
    ['i.new("1.2.3").satisfies("~> 1.2, != 1.2.4")', 'true'],
    ['i.new("2.0.0-beta").sat(">= 1.0")', 'false'],
    ['i.new("x")', 'error: "x" is not a version: write 1.2.3'],
  ],
  decimal: [
    ['i.new("0.1").add("0.2").is("0.3")', 'true'],
    ['i.new(2).pow(100).string', '"1267650600228229401496703205376"'],
    ['i.new(10).div(4).int', '2'],
    ['i.new(-1).sqrt().string', '"NaN"'],
    ['i.is_infinite(i.infinity(-1))', 'true'],
    ['[i.new("-1.50").sign, i.new("-1.5").coefficient, i.new("-1.5").exponent]', '[-1, "15", -1]'],
    ['i.new("x")', 'error: "x" is not a number'],
  ],
  collection: [
    ['i.filter([2, 3, 4], func(el) { return el % 2 is 0 })', '[2, 4]'],
    ['i.find({"foo": 2, "bar": 4}, func(el, key) { return key is "bar" })', '4'],
    ['i.reduce([1, 2, 3], func(acc, el) { return acc + el }, 0)', '6'],
    ['i.reject([1, 2], func(el) { return el is 1 })', '[2]'],
    ['i.matches([{"a": {"b": 1}, "c": 2}, {"a": 1}], {"a": {"b": 1}})', '[{"a": {"b": 1}, "c": 2}]'],
  ],
  'collection/lists': [
    ['i.concat([1, 2], [10], [100])', '[1, 2, 10, 100]'],
    ['i.difference([1, 2, 3, 4, 5], [2, 5], [1])', '[3, 4]'],
    ['i.intersection([1, 2], [2, 3], [3, 2])', '[2]'],
    ['i.union([1, 3], [2, 3, 5], [6, 2, 1])', '[1, 3, 2, 5, 6]'],
    ['i.sum([2, 5, 10, 500])', '517'],
    ['i.sort(["z", "a"], func(x, y) { return compare(x, y) })', '["a", "z"]'],
  ],
  'collection/maps': [
    ['i.get({"foo": [{"bar": 4}, {"bar": 8}]}, "foo.*.bar")', '[4, 8]'],
    ['i.get({}, "foo", "bar")', '"bar"'],
    ['i.has({"foo": null}, "foo")', 'true'],
    [
      'i.omit({"foo": "bar", "baz": [{"qux": 4}, {"qux": 10}], "nit": {"nat": "pak"}}, ["baz.1.qux", "nit.nat"])',
      '{"baz": [{"qux": 4}], "foo": "bar"}',
    ],
    [
      'i.pick({"foo": 1, "baz": [{"qux": 4}, {"qux": 10}], "nit": {"nat": "pak"}}, ["baz.1.qux", "nit.nat"])',
      '{"baz": [{"qux": 10}], "nit": {"nat": "pak"}}',
    ],
    ['i.set({}, "foo.bar.baz", 10)', '{"foo": {"bar": {"baz": 10}}}'],
    ['i.set({"foo": [2, 5]}, "foo.0", 10)', '{"foo": [10, 5]}'],
    ['i.unset({"foo": [{"bar": true}]}, "foo.*", true)', '{"foo": []}'],
  ],
};

for (const [name, expressions] of Object.entries(cases)) {
  test(name, () => {
    for (const [text, expected] of expressions) assert.equal(resultOf(name, text), expected, text);
  });
}

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError } from '#base';
import { type AccessLevel, allowAll, allows, denyAll } from './authorizer.ts';
import { compileAuthorizer } from './compile-permissions.ts';
import { nodeIdentity, serviceIdentity } from './identities.ts';
import { parseRules } from './parse-rules.ts';
import { namedResources, type Rule } from './rule.ts';

const permissions = (...texts: string[]) =>
  compileAuthorizer(texts.map((text, i) => parseRules(text, `p${i}`)));

test('each access level includes the lower ones, and listing keys needs more than read', () => {
  const levels: readonly AccessLevel[] = ['deny', 'read', 'list', 'write'];
  const held = levels.map((has) =>
    (['read', 'list', 'write'] as const).filter((needed) => allows(has, needed)),
  );
  assert.deepEqual(held, [[], ['read'], ['read', 'list'], ['read', 'list', 'write']]);
});

test('HCL and JSON rules are equivalent', () => {
  const hcl = parseRules(
    `node_prefix "" { policy = "read" }
     service "web" { policy = "write" intentions = "read" }
     key_prefix "a/" { policy = "list" }
     operator = "read"`,
    'p',
  );
  const json = parseRules(
    '{"node_prefix":{"":{"policy":"read"}},"service":{"web":{"policy":"write","intentions":"read"}},"key_prefix":{"a/":{"policy":"list"}},"operator":"read"}',
    'p',
  );
  const plain = ({ rules }: { rules: readonly Rule[] }) => rules.map(({ line: _, ...rest }) => rest);
  assert.deepEqual(plain(json), plain(hcl));
  assert.deepEqual([...hcl.warnings, ...json.warnings], []);
  assert.equal(hcl.rules.length, 4);
});

test('an exact name wins over prefixes, and a longer prefix over a shorter one', () => {
  const acl = permissions(`
    service_prefix "" { policy = "read" }
    service_prefix "web" { policy = "deny" }
    service_prefix "web-a" { policy = "write" }
    service "web-a" { policy = "deny" }
    service "web" { policy = "write" }`);
  const names = ['db', 'web', 'web-b', 'web-a', 'web-ab'];
  assert.deepEqual(names.map(acl.service), ['read', 'write', 'deny', 'deny', 'write']);
  assert.equal(acl.node('db'), 'deny');
});

test('for the same rule in several policies, the precedence is deny, write, list, read', () => {
  const level = (...words: string[]) =>
    permissions(...words.map((word) => `key "a/b" { policy = "${word}" }`)).key('a/b');
  assert.equal(level('read', 'list'), 'list');
  assert.equal(level('list', 'write', 'read'), 'write');
  assert.equal(level('write', 'deny', 'write'), 'deny');
});

test('a key prefix has the most restrictive access of any key below it', () => {
  const acl = permissions(
    'key_prefix "a/" { policy = "write" } key_prefix "a/b/" { policy = "read" } key "a/c" { policy = "write" }',
  );
  assert.deepEqual(['a/', 'a/c', 'a/b/x', ''].map(acl.keyPrefix), ['read', 'write', 'read', 'deny']);
});

test('the default applies when no rule matches', () => {
  const policy = parseRules('node "x" { policy = "deny" }', 'p');
  const open = compileAuthorizer([policy], allowAll);
  assert.deepEqual(
    [open.node('x'), open.node('y'), open.acl(), open.keyPrefix('')],
    ['deny', 'write', 'write', 'write'],
  );
  assert.equal(compileAuthorizer([policy], denyAll).acl(), 'deny');
  assert.equal(compileAuthorizer([]).operator(), 'deny');
});

test("the guides' rules apply literally, with warnings about what they match and the likely intent", () => {
  const { warnings, rules } = parseRules(
    `key "traefik" { policy = "write" }
session "" { policy = "write" }
service_prefix "" { policy = "read" }
node_prefix "" { policy = "write" }`,
    'traefik',
  );
  assert.equal(rules.length, 4);
  assert.equal(warnings.length, 2);
  assert.match(warnings[0] ?? '', /key "traefik" matches that one key .* use key_prefix "traefik"/);
  assert.match(warnings[1] ?? '', /session "" matches nothing.* use session_prefix ""/);
  const acl = compileAuthorizer([{ name: 'traefik', rules }]);
  assert.deepEqual([acl.key('traefik/a'), acl.session('n')], ['deny', 'deny'], 'a slip opens nothing');
});

const warned: readonly (readonly [string, RegExp])[] = [
  ['nodde_prefix "" { policy = "write" }', /nodde_prefix grants nothing.* Did you mean "node_prefix"/],
  ['service "web-*" { policy = "read" }', /"\*" is not a wildcard.* service_prefix "web-"/],
  ['namespace "default" { policy = "read" }', /only in Consul Enterprise\. If this is a Nomad policy/],
  ['key_prefix "a/b" { policy = "read" sentinel { code = "x" } }', /Sentinel rules for keys/],
  ['service "web" { policy = "read" intention = "read" }', /intention has no effect.* "intentions"/],
];
for (const [text, message] of warned) {
  test(`warns about ${text}`, () => {
    const { warnings } = parseRules(text, 'p');
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] ?? '', message);
  });
}

const rejected: readonly (readonly [string, RegExp])[] = [
  [
    'node_prefix "" { policy = "wrte" }',
    /^Invalid node_prefix policy: "wrte" in line 1 .* Did you mean "write"/,
  ],
  ['service "a" { policy = "list" }', /^Invalid service policy: "list"/],
  ['acl = "none"', /^Invalid acl policy: "none"/],
  ['service "a" { }', /^Invalid service policy: .* has no policy/],
  ['node_prefix "" { policy = "write"', /^Failed to parse ACL rules: /],
];
for (const [text, message] of rejected) {
  test(`rejected as in Consul: ${text}`, () => {
    assert.throws(
      () => parseRules(text, 'p'),
      (error) => error instanceof AppError && error.status === 500 && message.test(error.message),
    );
  });
}

test('an empty policy grants nothing', () => {
  assert.deepEqual(parseRules('', 'p'), { name: 'p', rules: [], warnings: [] });
});

test('service and node identities grant what an instance and an agent need', () => {
  const web = compileAuthorizer([serviceIdentity('web')]);
  assert.deepEqual(['web', 'web-sidecar-proxy', 'db'].map(web.service), ['write', 'write', 'read']);
  assert.deepEqual([web.node('n'), web.key('a'), web.acl()], ['read', 'deny', 'deny']);
  const node = compileAuthorizer([nodeIdentity('n1')]);
  assert.deepEqual([node.node('n1'), node.node('n2'), node.service('x')], ['write', 'deny', 'read']);
});

test('an explanation names the rule and its policy', () => {
  const acl = permissions('node "a" { policy = "read" }', '\nnode_prefix "" { policy = "write" }');
  const { level, rule } = acl.decide('node', 'b');
  assert.deepEqual([level, rule?.policy, rule?.block, rule?.line], ['write', 'p1', 'node_prefix ""', 2]);
  assert.deepEqual(acl.decide('key', 'b'), { level: 'deny' });
});

test('rule matching agrees with a linear scan for the closest rule', () => {
  const name = fc.constantFrom('', 'a', 'ab', 'abc', 'b', 'a/b');
  const level = fc.constantFrom<AccessLevel>('deny', 'read', 'write');
  const rule = fc.record({
    on: fc.constantFrom(...namedResources.slice(0, 2)),
    name,
    isPrefix: fc.boolean(),
    level,
  });
  const precedence = ['read', 'list', 'write', 'deny'];
  fc.assert(
    fc.property(fc.array(rule, { maxLength: 8 }), name, (rules, asked) => {
      const acl = compileAuthorizer(
        rules.map((each, i) => ({ name: `${i}`, rules: [{ ...each, block: '', line: 0 }] })),
      );
      const fits = rules.filter(
        (each) =>
          each.on === 'service' && (each.isPrefix ? asked.startsWith(each.name) : asked === each.name),
      );
      const near = (each: (typeof fits)[number]) => (each.isPrefix ? each.name.length : 100);
      const best = Math.max(-1, ...fits.map(near));
      const words = fits.filter((each) => near(each) === best).map((each) => precedence.indexOf(each.level));
      assert.equal(acl.service(asked), words.length === 0 ? 'deny' : precedence[Math.max(...words)]);
    }),
  );
});

// SPDX-License-Identifier: MPL-2.0
// Compares ACL decisions for random policies with a simple reference implementation, and checks properties that hold
// for all policies.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import {
  type Action,
  compileAcl,
  describeAction,
  generatePolicy,
  type ParsedPolicy,
  type PolicyRule,
  parseAction,
  parsePolicy,
  workloadAcl,
} from '#acl';
import { allActions, anyAction, names, policyList, policyText } from './arbitrary-policy.ts';

const runs = { numRuns: 300 };
const actionText = (action: Action): string => describeAction(action);

function matches(pattern: string, name: string): boolean {
  return new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name);
}

/** Collapses consecutive wildcards into one. */
const single = (pattern: string): string => pattern.replace(/\*+/g, '*');
const stars = (pattern: string): number => pattern.split('*').length - 1;

/** Returns the rules of the closest matching pattern. The more characters `*` matches, the greater the distance. */
function nearest(rules: readonly PolicyRule[], name: string, path: string): readonly PolicyRule[] {
  const fitting = rules.filter((rule) => matches(rule.name, name) && matches(rule.path, path));
  const exact = fitting.filter((rule) => stars(rule.name) + stars(rule.path) === 0);
  if (exact.length > 0) return exact;
  const distance = (rule: PolicyRule): number =>
    name.length + path.length - (rule.name.length + rule.path.length) + stars(rule.name) + stars(rule.path);
  const best = Math.min(...fitting.map(distance));
  const ties = fitting.filter((rule) => distance(rule) === best);
  // Among equally close patterns, one that denies wins. Otherwise, the first in sort order does.
  const keys = [...new Set(ties.map((rule) => `${rule.name}\0${rule.path}`))].sort();
  const groups = keys.map((key) => ties.filter((rule) => `${rule.name}\0${rule.path}` === key));
  return groups.find((group) => group.some((rule) => rule.grants.has('deny'))) ?? groups[0] ?? [];
}

/** Returns the closest rules for a variable, unless those of the longest path pattern deny it. */
function variableRules(rules: readonly PolicyRule[], name: string, path: string): readonly PolicyRule[] {
  const literals = (rule: PolicyRule): number => rule.path.length - stars(rule.path);
  const closest = nearest(rules, name, path);
  const fitting = rules.filter((rule) => matches(rule.name, name) && matches(rule.path, path));
  const longest = Math.max(...fitting.map(literals));
  if (closest.some((rule) => literals(rule) === longest)) return closest;
  const narrowest = nearest(
    fitting.filter((rule) => literals(rule) === longest),
    name,
    path,
  );
  return narrowest.some((rule) => rule.grants.has('deny')) ? narrowest : closest;
}

function granted(rules: readonly PolicyRule[], word: string): boolean {
  return !rules.some((rule) => rule.grants.has('deny')) && rules.some((rule) => rule.grants.has(word));
}

/**
 * Returns the expected decision, using a slow but simple implementation. Returns undefined for cases that it doesn't
 * cover.
 */
function expected(policies: readonly ParsedPolicy[], action: Action): boolean | undefined {
  const of = (on: PolicyRule['on']): PolicyRule[] =>
    policies.flatMap((policy) =>
      policy.rules
        .filter((rule) => rule.on === on)
        .map((rule) => ({ ...rule, name: single(rule.name), path: single(rule.path) })),
    );
  switch (action.on) {
    case 'namespace':
      if (action.namespace === '*') return undefined;
      return granted(nearest(of('namespace'), action.namespace, ''), action.capability);
    case 'variable': {
      if (action.namespace === '*' || action.path === '*') return undefined;
      const namespace = nearest(of('namespace'), action.namespace, '');
      if (namespace.some((rule) => rule.grants.has('deny'))) return false;
      return granted(variableRules(of('variable'), action.namespace, action.path), action.capability);
    }
    case 'node-pool':
    case 'host-volume':
      return granted(nearest(of(action.on), action.name, ''), action.capability);
    case 'management':
      return false;
    case 'any-of-namespace':
    case 'keyring':
      return undefined;
    default:
      return granted(of(action.on), action.access);
  }
}

test('every decision matches evaluating the rules one by one', () => {
  fc.assert(
    fc.property(policyList, (policies) => {
      const acl = compileAcl(policies);
      for (const action of allActions) {
        const wanted = expected(policies, action);
        if (wanted !== undefined) assert.equal(acl.allows(action), wanted, actionText(action));
      }
    }),
    runs,
  );
});

test('decisions are repeatable and independent of policy order', () => {
  fc.assert(
    fc.property(policyList, anyAction, (policies, action) => {
      const acl = compileAcl(policies);
      const allowed = acl.allows(action);
      assert.equal(compileAcl([...policies].reverse()).allows(action), allowed);
      assert.equal(acl.allows(action), allowed);
      assert.equal(acl.explain(action).allowed, allowed);
    }),
    runs,
  );
});

test('a wildcard check succeeds when any one namespace or path is allowed', () => {
  fc.assert(
    fc.property(policyList, (policies) => {
      const acl = compileAcl(policies);
      for (const action of allActions) {
        if (!('namespace' in action) || !acl.allows(action)) continue;
        assert.equal(acl.allows({ ...action, namespace: '*' }), true, actionText(action));
        if (action.on === 'variable') assert.equal(acl.allows({ ...action, path: '*' }), true);
      }
    }),
    runs,
  );
});

test('the fix that an explanation proposes allows the action and removes no permission', () => {
  fc.assert(
    fc.property(policyList, anyAction, (policies, action) => {
      const acl = compileAcl(policies);
      const { allowed, remedy } = acl.explain(action);
      if (allowed || action.on === 'management') return assert.equal(remedy, '');
      if (remedy.startsWith('#')) return;
      const better = compileAcl([...policies, parsePolicy(remedy, { name: 'remedy' })]);
      assert.equal(better.allows(action), true, `${actionText(action)}\n${remedy}`);
      // A rule for any name is a pattern, which may be a closer match than an existing rule.
      if (describeAction(action).includes(' any ')) return;
      for (const each of allActions) {
        if (acl.allows(each)) assert.equal(better.allows(each), true, `lost ${actionText(each)}\n${remedy}`);
      }
    }),
    runs,
  );
});

test('an explanation lacks a remedy only when a deny rule exists', () => {
  fc.assert(
    fc.property(policyList, anyAction, (policies, action) => {
      const { remedy } = compileAcl(policies).explain(action);
      const denies = policies.some((policy) => policy.rules.some((rule) => rule.grants.has('deny')));
      if (remedy.startsWith('#')) assert.ok(denies);
    }),
    runs,
  );
});

test('a workload identity cannot access the variables of jobs whose names share its prefix', () => {
  fc.assert(
    fc.property(fc.constantFrom(...names), fc.constantFrom(...names), (own, other) => {
      const acl = workloadAcl({ namespace: 'default', jobId: own }, []);
      for (const capability of ['list', 'read'] as const) {
        const action: Action = {
          on: 'variable',
          namespace: 'default',
          path: `nomad/jobs/${other}`,
          capability,
        };
        assert.equal(acl.allows(action), own === other);
      }
    }),
  );
});

test('an action round-trips through its string form', () => {
  const text = fc.string({ minLength: 1, unit: 'grapheme' }).filter((each) => each !== '*');
  fc.assert(
    fc.property(anyAction, text, text, (action, name, path) => {
      const odd = {
        ...action,
        ...('name' in action ? { name } : {}),
        ...('path' in action ? { path } : {}),
      } as Action;
      assert.deepEqual(parseAction(describeAction(odd)), odd);
    }),
    runs,
  );
});

test('a deny rule grants no other capability', () => {
  fc.assert(
    fc.property(policyText, (text) => {
      const { rules } = parsePolicy(text, { name: 'p' });
      assert.ok(rules.length > 0);
      for (const rule of rules) assert.ok(!rule.grants.has('deny') || rule.grants.size === 1);
    }),
    runs,
  );
});

test('a generated policy allows the used actions and is minimal', () => {
  const used = fc.uniqueArray(anyAction, { maxLength: 12, selector: describeAction });
  fc.assert(
    fc.property(used, (actions) => {
      // The only real action on all variables is `list`, never read or write.
      const isReal = (each: Action): boolean =>
        each.on !== 'variable' || each.path !== '*' || each.capability === 'list';
      const wanted = actions.filter((each) => each.on !== 'management' && isReal(each));
      const text = generatePolicy(wanted);
      const { rules } = parsePolicy(text, { name: 'p' });
      const allows = (some: readonly PolicyRule[]): boolean => {
        const acl = compileAcl([{ name: 'p', rules: some, warnings: [] }]);
        return wanted.every((each) => acl.allows(each));
      };
      assert.ok(allows(rules), text);
      for (const rule of rules) {
        if (rule.on === 'keyring' || (rule.on === 'namespace' && rule.grants.size === 0)) continue;
        assert.ok(!allows(rules.filter((each) => each !== rule)), `${rule.block} is not needed in\n${text}`);
      }
    }),
    runs,
  );
});

// SPDX-License-Identifier: MPL-2.0
// Checks ACL policies against the expectations in a policy test file.

import { deny, vocabularies } from '../capabilities.ts';
import { compileAcl } from '../compile/compile-acl.ts';
import type { Decision } from '../contract.ts';
import type { ParsedPolicy } from '../policy.ts';
import { workloadAcl } from '../workload.ts';
import type { Expectation, ExpectationFile, PolicyTest } from './parse-expectations.ts';

/**
 * A failed assertion in an ACL policy test file: the action expected to be allowed or denied, and the actual decision.
 */
export interface FailedExpectation {
  readonly test: string;
  readonly expectation: Expectation;
  readonly decision: Decision;
}

/**
 * Runs an ACL policy test file and returns its allow or deny assertions that fail. `policyOf` loads a policy that a
 * test names.
 */
export function failedExpectations(
  file: ExpectationFile,
  policyOf: (path: string) => ParsedPolicy,
): readonly FailedExpectation[] {
  return file.tests.flatMap((test) => brokenOf(test, test.policies.map(policyOf)));
}

function brokenOf(test: PolicyTest, policies: readonly ParsedPolicy[]): FailedExpectation[] {
  const acl = test.workload ? workloadAcl(test.workload, policies) : compileAcl(policies);
  return test.expectations
    .filter((each) => acl.allows(each.action) !== each.allowed)
    .map((expectation) => ({
      test: test.name,
      expectation,
      decision: acl.explain(expectation.action),
    }));
}

/**
 * Formats a failed assertion of an ACL policy test: the expected result, the actual result and the rule that decided.
 */
export function formatFailedExpectation(broken: FailedExpectation, fileName: string): string {
  const { expectation, decision } = broken;
  const word = (allowed: boolean): string => (allowed ? 'allow' : 'deny');
  const lines = [
    `${fileName}:${expectation.line}: ${broken.test}: ${decision.needed}`,
    `  - ${word(expectation.allowed)}`,
    `  + ${word(decision.allowed)}: ${reasonOf(decision)}`,
  ];
  if (decision.remedy !== '') lines.push('', indent(decision.remedy));
  return lines.join('\n');
}

/** Describes which rule made an ACL decision, as a sentence without a final period. */
export function reasonOf(decision: Decision): string {
  const { rule } = decision;
  if (!rule) return decision.allowed ? 'management tokens may do everything' : 'no rule matches';
  const target = rule.line > 0 ? `${rule.policy}, line ${rule.line}` : rule.policy;
  return `${rule.block} (${target}) ${grantsText(rule.grants)}`;
}

/** Formats capabilities, abbreviating them to a `policy` value where possible. */
function grantsText(grants: readonly string[]): string {
  if (grants.includes(deny)) return 'denies everything';
  if (grants.length === 0) return 'grants nothing';
  const coarse = Object.entries(vocabularies.namespace.policies)
    .filter(([, words]) => words.every((word) => grants.includes(word)))
    .sort(([, a], [, b]) => b.length - a.length)[0];
  if (!coarse) return `grants ${grants.join(', ')}`;
  const rest = grants.filter((each) => !coarse[1].includes(each));
  return `grants ${[`policy "${coarse[0]}"`, ...rest].join(', ')}`;
}

function indent(text: string): string {
  return text.trimEnd().replace(/^/gm, '    ');
}

// SPDX-License-Identifier: MPL-2.0
// Parses policy test files, which state what policies must allow and deny:
//
//   test "a deployer" {
//     policies = ["deployer-policy.hcl"]
//     allow    = ["submit-job on namespace default"]
//     deny     = ["submit-job on namespace production", "write on node"]
//   }

import { AppError } from '#base';
import {
  type Attribute,
  type Block,
  Body,
  type Content,
  Diagnostics,
  inlineLimits,
  parseHcl,
  Scope,
  schemaOf,
} from '#hcl';
import { parseAction } from '../action-text.ts';
import type { Action } from '../contract.ts';
import type { WorkloadClaims } from '../workload.ts';

/** A parsed ACL policy test file. */
export interface ExpectationFile {
  readonly name: string;
  readonly tests: readonly PolicyTest[];
}

/** One `test` block of an ACL policy test file. */
export interface PolicyTest {
  readonly name: string;
  /** Paths of the policy files, relative to the test file. */
  readonly policies: readonly string[];
  /** The workload that the policies are attached to. Its identity's implicit permissions apply too. */
  readonly workload: WorkloadClaims | undefined;
  readonly expectations: readonly Expectation[];
}

/** An assertion in an ACL policy test file that an action is allowed or denied. */
export interface Expectation {
  readonly allowed: boolean;
  readonly action: Action;
  /** From 1. */
  readonly line: number;
}

const fileSchema = schemaOf([], { test: ['name'] });
const testSchema = schemaOf(['policies', 'allow', 'deny'], { workload: [] });
const workloadSchema = schemaOf(['namespace', 'job', 'group', 'task']);

/** Parses a policy test file. @throws AppError `invalid` that lists all errors */
export function parseExpectations(text: string, source: { readonly name: string }): ExpectationFile {
  const diagnostics = new Diagnostics();
  const file = parseHcl({ name: source.name, text }, { diagnostics, limits: inlineLimits });
  diagnostics.throwIfErrors();
  const body = new Body(file.body, Scope.root({ diagnostics, limits: inlineLimits }));
  const blocks = body.content(fileSchema).blocks;
  if (blocks.length === 0 && !diagnostics.hasErrors()) {
    diagnostics.error('No tests', 'Write test "…" { policies = […] allow = […] deny = […] }.', body.range);
  }
  const tests = blocks.map(readTest);
  diagnostics.throwIfErrors();
  return { name: source.name, tests };
}

function readTest(block: Block): PolicyTest {
  const content = block.body.content(testSchema);
  const workload = content.block('workload');
  const expectations = [...readActions(content, 'allow'), ...readActions(content, 'deny')];
  if (expectations.length === 0) {
    const detail = 'The test has no expectations. Add allow = […] or deny = […].';
    block.body.scope.diagnostics.error('Empty test', detail, block.headRange);
  }
  return {
    name: block.labels[0]?.text ?? '',
    policies: content.attribute('policies')?.strings() ?? [],
    workload: workload && readWorkload(workload),
    expectations,
  };
}

function readWorkload(block: Block): WorkloadClaims {
  const content = block.body.content(workloadSchema);
  const text = (name: string): string | undefined => content.attribute(name)?.string() ?? undefined;
  const jobId = text('job');
  const group = text('group');
  const task = text('task');
  if (jobId === undefined) {
    const detail = 'A workload needs the id of its job: job = "…".';
    block.body.scope.diagnostics.error('Missing required argument', detail, block.headRange);
  }
  return {
    namespace: text('namespace') ?? 'default',
    jobId: jobId ?? '',
    ...(group === undefined ? {} : { group }),
    ...(task === undefined ? {} : { task }),
  };
}

function readActions(content: Content, name: 'allow' | 'deny'): Expectation[] {
  const attribute = content.attribute(name);
  if (!attribute) return [];
  return (attribute.strings() ?? []).flatMap((text, index) => {
    const action = readAction(attribute, text, index);
    return action ? [{ allowed: name === 'allow', ...action }] : [];
  });
}

function readAction(
  attribute: Attribute,
  text: string,
  index: number,
): { readonly action: Action; readonly line: number } | undefined {
  const { expression } = attribute;
  const range =
    (expression.kind === 'tuple' ? expression.items[index]?.range : undefined) ?? expression.range;
  try {
    return { action: parseAction(text), line: range.startPosition.line };
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    attribute.scope.diagnostics.error('Invalid action', error.message, range);
    return undefined;
  }
}

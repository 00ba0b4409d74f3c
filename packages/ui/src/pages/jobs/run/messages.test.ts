// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocMetric, DesiredUpdates, JobPlanResult, make } from '@serai/api';
import {
  containsSecret,
  describePlacementFailure,
  jsonSyntaxErrors,
  parseJobErrors,
  parsePolicyFailures,
  summarizePlan,
  unsetSensitiveVariables,
} from './messages.ts';

test('sensitive variables without a value in the editor are named', () => {
  const source = `variable "plain" { default = "a" }
variable "key" {
  default   = ""
  sensitive = true
}
variable token { sensitive = true }
job "web" {}`;
  const unset = (variables: string, flags: Record<string, string> | null = null): string[] =>
    unsetSensitiveVariables({ source, variables, flags });
  assert.deepEqual(unset(''), ['key', 'token']);
  assert.deepEqual(unset('key = "x"\n# token = "y"'), ['token']);
  assert.deepEqual(unset('{"plain": "b", "token": "x"}', { key: 'x' }), []);
});

test('job file errors have a source location', () => {
  const summary =
    'Failed to parse job: job:4,5-10: Invalid expression; Expected the value.\n\n  4 |     count = \n    |     ^^^^^';
  assert.deepEqual(parseJobErrors(summary).source, [
    { line: 4, column: 5, message: 'Invalid expression; Expected the value.' },
  ]);
  assert.equal(parseJobErrors('variables:2,1-2: Undefined variable; A "w" …').variables[0]?.line, 2);
  assert.match(
    parseJobErrors('job:1,1-15: Unset variable "key"; Use -var.').source[0]?.message ?? '',
    /^Unset variable "key"\. Enter its value under “Variable values”/,
  );
  assert.equal(parseJobErrors('no cluster leader\n').other, 'no cluster leader');
});

test("JSON syntax errors are located from each browser's message format", () => {
  const at = (message: string): unknown => {
    const [mark] = jsonSyntaxErrors('{\n  "a": x\n}', message).source;
    return [mark?.line, mark?.column];
  };
  assert.deepEqual(at('Unexpected token x in JSON at position 9'), [2, 8]);
  assert.deepEqual(at('JSON.parse: unexpected character at line 2 column 8 of the JSON data'), [2, 8]);
  assert.deepEqual(at('Unexpected end'), [3, 2]);
});

test('a plan is summarized in plain language', () => {
  const updates = make(DesiredUpdates, { Place: 3, DestructiveUpdate: 2 });
  const plan = make(JobPlanResult, {
    Annotations: {
      DesiredTGUpdates: { web: updates, idle: make(DesiredUpdates, { Ignore: 2 }) },
      PreemptedAllocs: null,
    },
  });
  assert.deepEqual(summarizePlan(plan), [
    ['web', '3 to create, 2 to replace'],
    ['idle', 'no allocation changes'],
  ]);
  const metric = make(AllocMetric, {
    NodesEvaluated: 21,
    DimensionExhausted: { memory: 12 },
    ConstraintFiltered: { '${node.class} = gpu': 9 },
  });
  assert.equal(
    describePlacementFailure(metric),
    '12 nodes: memory exhausted; 9 nodes: excluded by ${node.class} = gpu',
  );
  assert.equal(describePlacementFailure(make(AllocMetric, {})), 'no eligible nodes');
});

test('literal secrets in the source are detected, and references are not', () => {
  assert.equal(containsSecret('password = "hunter2hunter2"'), true);
  assert.equal(containsSecret('password = "${var.password}"'), false);
  assert.equal(containsSecret('token = "{{ with secret }}"'), false);
  assert.equal(containsSecret('APP_KEY = "hunter2hunter2"'), true);
  assert.equal(containsSecret('image = "nginx:1.27"'), false);
});

test("a policy's description and output are separated from its trace", () => {
  const trace = 'FALSE - docker-only:2:1 - Rule "main"\n  FALSE - docker-only:3:5 - t.driver is "docker"';
  const report = [
    '* docker-only : Result: false',
    'Description: Tasks run in containers',
    '"main" is false',
    'Print messages:\nUse the docker driver.\n\nAsk the platform team.',
    trace,
  ];
  assert.deepEqual(parsePolicyFailures(report.join('\n\n')).failures, [
    {
      policy: 'docker-only',
      line: 3,
      description: 'Tasks run in containers',
      message: '"main" is false',
      output: 'Use the docker driver.\n\nAsk the platform team.',
      trace,
    },
  ]);
});

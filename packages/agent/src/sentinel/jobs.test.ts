// SPDX-License-Identifier: MPL-2.0
// Tests realistic policies and their verdicts on a job.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Policy, type PolicyOutcome } from './policy.ts';
import { formatTrace } from './report.ts';
import { fromJson } from './value/json.ts';

const task = (name: string, driver: string, config: object, memory_mb: number): object => ({
  name,
  driver,
  config,
  resources: { memory_mb },
});
const input = {
  globals: {
    job: fromJson({
      id: 'web',
      type: 'service',
      priority: 50,
      datacenters: ['dc1'],
      meta: { tier: 'gold' },
      task_groups: [
        {
          name: 'app',
          count: 2,
          tasks: [
            task('nginx', 'docker', { image: 'nginx:1.25' }, 256),
            task('agent', 'exec', { command: '/bin/agent' }, 64),
          ],
        },
      ],
    }),
    existing_job: null,
    job_exists: false,
  },
  nowMs: Date.parse('2026-01-02T10:00:00Z'),
};

const judge = (text: string): PolicyOutcome => new Policy('web.sentinel', text).run(input);
const tasks = (condition: string): string =>
  `main = rule { all job.task_groups as g { all g.tasks as t { ${condition} } } }`;

/** Each verdict is true (passes), false (fails) or undefined. */
const verdicts: readonly (readonly [string, boolean | undefined])[] = [
  [tasks('t.config.privileged is not true'), undefined],
  [tasks('(t.config.privileged else false) is not true'), true],
  ['main = rule { job.meta.owner is "ops" else true }', undefined],
  ['main = rule { (job.meta.owner is "ops") else true }', true],
  ['main = rule { filter job.task_groups as g { g.count > 1 } }', false],
  ['main = rule { filter job.task_groups as g { g.count > 10 } }', true],
  ['main = rule { not (job.meta.owner is "x" and job.type is "batch") }', undefined],
  ['max = 1; small = rule { job.task_groups[0].count <= max }; max = 5; main = rule { small }', true],
  ['main = rule { any job.meta as v { v is "gold" } }', false],
  ['main = rule { any job.meta as _, v { v is "gold" } }', true],
  ['main = rule { job.datacenters[0] in "dc10,dc11" }', true],
  ['main = rule { job.datacenters[0] in ["dc10", "dc11"] }', false],
  [tasks('t.driver is not "docker" or t.config.image matches "nginx:[0-9]"'), true],
  ['main = rule { job.priority <= existing_job.priority }', undefined],
  ['main = rule when job_exists { job.priority <= existing_job.priority }', true],
  ['import "time"; main = rule { time.hour < 16 }', false],
  ['import "time"; main = rule { time.now.hour < 16 }', true],
  [
    `ok = true; see = func(t) { if t.driver is not "docker" { ok = false }; return true }; ${tasks('see(t)').replace('rule {', 'rule { ok and')}`,
    true,
  ],
  [
    'import "units"; sum = 0; for job.task_groups as g { for g.tasks as t { sum += t.resources.memory_mb } }; main = rule { sum < units.gigabyte }',
    true,
  ],
];

test('small policies pass, fail or are undefined as the language specifies', () => {
  for (const [text, expected] of verdicts) {
    const { passed, position, message } = judge(text);
    assert.equal(passed, expected === true, text);
    assert.equal(position !== undefined, expected === undefined, `${text}: ${message}`);
  }
});

test('a failure caused by an undefined value reports its position', () => {
  const { message, position } = judge('# no root\nmain = rule {\n  job.meta.owner is "ops"\n}');
  assert.match(message, /"main" is undefined/);
  assert.deepEqual(position, { line: 3, column: 3 });
});

test('a report shows the failed rule, its position and the values that it evaluated', () => {
  const text = `allowed = ["exec", "java"]
main = rule { drivers and small }
drivers = rule {
  all job.task_groups as g {
    all g.tasks as t { t.driver in allowed }
  }
}
small = rule { job.task_groups[0].count < 5 }
`;
  const policy = new Policy('drivers.sentinel', text);
  const { passed, rules } = policy.explain(input);
  assert.equal(passed, false);
  assert.deepEqual(formatTrace(policy, rules), [
    'FALSE - drivers.sentinel:2:8 - Rule "main"',
    '  FALSE - drivers.sentinel:2:15 - drivers and small',
    'FALSE - drivers.sentinel:3:11 - Rule "drivers"',
    '  FALSE - drivers.sentinel:4:3 - all job.task_groups as g { all g.tasks as t { t.driver in allowed } }',
    '    FALSE - drivers.sentinel:5:5 - all g.tasks as t { t.driver in allowed }',
    '      FALSE - drivers.sentinel:5:24 - t.driver in allowed (t.driver is "docker", allowed is ["exec", "java"])',
  ]);
});

test("a policy's printed output is captured up to a limit", () => {
  assert.equal(judge('print("a", 1, [2, "b"])\nmain = true').output, 'a 1 [2, "b"]\n');
  const { output } = judge('for range(20000) as i { print("0123456789") }\nmain = true');
  assert.ok(output.length < 65 * 1024 && output.endsWith('…\n'));
});

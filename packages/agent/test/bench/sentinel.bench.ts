// SPDX-License-Identifier: MPL-2.0
// Measures the cost of evaluating 100 Sentinel policies against a job with 100 tasks, as job registration does.

import { Job, make } from '@serai/api';
import { Policy, submissionGlobals } from '#sentinel';
import { mockTask, mockTaskGroup } from '#testing';

const policyCount = 100;
const rounds = 50;

const each = (condition: string): string =>
  `main = rule { all job.task_groups as g { all g.tasks as t { ${condition} } } }`;
const texts = [
  each('(t.config.privileged else false) is not true'),
  each('t.driver is not "docker" or t.config.image matches "^web:[0-9.]+$"'),
  each('t.driver in ["docker", "exec"] and t.resources.memory_mb < 1000'),
];
const policies = Array.from(
  { length: policyCount },
  (_, i) => new Policy(`p${i}`, texts[i % texts.length] ?? ''),
);

const tasks = Array.from({ length: 10 }, (_, i) =>
  mockTask({ Name: `t${i}`, Driver: 'docker', Config: { image: `web:1.${i}`, ports: ['http'] } }),
);
const groups = Array.from({ length: 10 }, (_, i) => mockTaskGroup({ Name: `g${i}`, Tasks: tasks }));
const job = make(Job, { ID: 'web', Namespace: 'default', TaskGroups: groups });

const times: number[] = [];
for (let round = 0; round < rounds; round++) {
  const start = performance.now();
  const globals = submissionGlobals({ job, existing: undefined, namespace: undefined, token: undefined });
  const failed = policies.filter((policy) => !policy.run({ globals, nowMs: 0 }).passed);
  if (failed.length > 0) throw new Error(`${failed[0]?.name} refused the job`);
  times.push(performance.now() - start);
}
times.sort((a, b) => a - b);
console.log(
  `${policyCount} policies, ${groups.length * tasks.length} tasks: median ${times[rounds >> 1]?.toFixed(1)} ms, slowest ${times.at(-1)?.toFixed(1)} ms`,
);

// SPDX-License-Identifier: MPL-2.0
// Measures how long one user's request blocks others: the longest turns of a server's event loop while it serves large
// or expensive requests. Uses the thread's CPU time, so that other processes on the machine don't count. Target: at
// most 50 ms.

import { Worker } from 'node:worker_threads';
import { type Job, Job_Register, make, Node_Register } from '@serai/api';
import { noAuditor } from '#audit';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { HttpServer, nomadApi, openAuthenticator } from '#http';
import { FakeAgentInfo, memoryServer, memoryServerOptions, mockJob, mockNode } from '#testing';
import { jobParser } from '../../src/agent/parse-job.ts';

const hourMs = 3_600_000;
// The nodes have no clients and send no heartbeats, so a short TTL would mark them down during the run.
const heartbeat = { ...memoryServerOptions.heartbeat, minTtlMs: hourMs };
const server = memoryServer({ options: { heartbeat } });
await server.start();
const rpc = server.localCaller();
const http = new HttpServer({ addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global' }, nomadApi, {
  rpc,
  agent: new FakeAgentInfo(),
  parseJob: jobParser({ random: systemRandom, clock: systemClock, region: 'global' }),
  clock: systemClock,
  log: nullLogger,
  metrics: nullMetrics,
  authenticator: openAuthenticator,
  auditor: noAuditor,
});
await http.start();
const port = http.addresses()[0]?.port ?? 0;

for (let i = 0; i < 50; i++)
  await rpc.call(Node_Register, make(Node_Register.request, { Region: 'global', Node: mockNode() }));

/** The simulated user, which runs on its own thread. */
const user = new Worker(
  `const { parentPort, workerData } = require('node:worker_threads');
  parentPort.on('message', async ({ method, path, body }) => {
    const answer = await fetch('http://127.0.0.1:' + workerData + path, { method, body }).catch((error) => ({ status: String(error), text: () => '' }));
    const text = await answer.text();
    parentPort.postMessage({ status: answer.status, length: text.length, said: text.slice(0, 160) });
  });`,
  { eval: true, workerData: port },
);

interface Asked {
  readonly method?: 'PUT';
  readonly path: string;
  readonly body?: unknown;
}

async function longestTurn(name: string, { method, path, body }: Asked): Promise<void> {
  let over = false;
  let longestMs = 0;
  const text = body === undefined ? undefined : JSON.stringify(body);
  const answered = new Promise<{ status: number; length: number; said: string }>((resolve) =>
    user.once('message', (answer) => {
      over = true;
      resolve(answer);
    }),
  );
  const cpuMs = (): number => {
    const { user: own, system } = process.threadCpuUsage();
    return (own + system) / 1_000;
  };
  user.postMessage({ method: method ?? 'GET', path, body: text });
  const startMs = cpuMs();
  while (!over) {
    const beganMs = cpuMs();
    await new Promise<void>((resolve) => setImmediate(resolve));
    longestMs = Math.max(longestMs, cpuMs() - beganMs);
  }
  const { status, length, said } = await answered;
  const shown = status >= 400 ? `${status}: ${said}` : `${status}, ${(length / 1e6).toFixed(1)} MB`;
  const all = `${Math.round(cpuMs() - startMs)} ms in all`;
  console.log(`${name.padEnd(44)} ${longestMs.toFixed(0).padStart(6)} ms (${all}) ${shown}`);
}

/**
 * Waits until all registered jobs are placed. With no disk to wait for, placement would otherwise share an event loop
 * turn with what follows.
 */
async function quiet(): Promise<void> {
  const busyMs = 1;
  for (let idle = 0; idle < 100; idle++) {
    const { user: own, system } = process.threadCpuUsage();
    await new Promise<void>((resolve) => setTimeout(resolve, 1));
    const now = process.threadCpuUsage();
    if (now.user + now.system - own - system > busyMs * 1_000) idle = 0;
  }
}

/** Returns a job with `groups` groups of `tasks` tasks each. */
function large(id: string, groups: number, tasks: number, version = '1'): Job {
  const job = mockJob({ ID: id, Name: id });
  const [group] = job.TaskGroups ?? [];
  const [task] = group?.Tasks ?? [];
  if (!group || !task) throw new Error('the example job is empty');
  return {
    ...job,
    TaskGroups: Array.from({ length: groups }, (_, g) => ({
      ...group,
      Name: `g${g}`,
      Count: 1,
      Networks: null,
      Tasks: Array.from({ length: tasks }, (_t, t) => ({
        ...task,
        Name: `t${t}`,
        Env: { VERSION: version },
      })),
    })),
  };
}
const bare = (groups: number): unknown => ({
  ID: 'wide',
  Name: 'wide',
  TaskGroups: Array.from({ length: groups }, (_, i) => ({
    Name: `g${i}`,
    Tasks: [{ Name: 't', Driver: 'raw_exec', Config: { command: 'true' } }],
  })),
});

const plan = (id: string, job: unknown, Diff = true): Asked => ({
  method: 'PUT',
  path: `/v1/job/${id}/plan`,
  body: { Job: job, Diff },
});

await longestTurn('(the first one warms up)', plan('warm', large('warm', 100, 3)));
await longestTurn('plan: 10,000 groups', plan('wide', bare(10_000)));
await longestTurn('register: 10,000 groups', {
  method: 'PUT',
  path: '/v1/jobs',
  body: { Job: bare(10_000) },
});
await longestTurn('validate: 10,000 groups', {
  method: 'PUT',
  path: '/v1/validate/job',
  body: { Job: bare(10_000) },
});
await longestTurn('plan: 1,000 groups of 20 tasks', plan('large', large('large', 1_000, 20)));
await longestTurn('plan: 1,000 groups of 3 tasks', plan('large', large('large', 1_000, 3)));
await longestTurn('register: 1,000 groups of 3 tasks', {
  method: 'PUT',
  path: '/v1/jobs',
  body: { Job: large('large', 1_000, 3) },
});
await longestTurn('plan: the same with another value', plan('large', large('large', 1_000, 3, '2')));
await longestTurn('read it', { path: '/v1/job/large' });
await longestTurn('its versions with differences', { path: '/v1/job/large/versions?diffs=true' });

for (let i = 0; i < 5_000; i++) {
  const job = mockJob({ ID: `job-${i}`, Name: `job-${i}`, Periodic: null });
  await rpc.call(Job_Register, make(Job_Register.request, { Region: 'global', Job: job }));
}
await quiet();
const filter = (text: string): string => encodeURIComponent(text);
await longestTurn('list: 5,000 jobs', { path: '/v1/jobs' });
await longestTurn('list: evaluations', { path: '/v1/evaluations' });
await longestTurn('list: allocations', { path: '/v1/allocations' });
await longestTurn('filter: regex', { path: `/v1/jobs?filter=${filter('ID matches "(j+o*b*)+-9$"')}` });
await longestTurn('filter: hard regex', {
  path: `/v1/jobs?filter=${filter('ID matches "^(([a-z0-9-]+)+)+$X"')}`,
});
await longestTurn('search: text', {
  method: 'PUT',
  path: '/v1/search/fuzzy',
  body: { Text: 'zzz', Context: 'all', Namespace: '*' },
});

const rules = Array.from({ length: 4_000 }, (_, i) => `namespace "team-${i}-*" {\n  policy = "read"\n}`).join(
  '\n',
);
await longestTurn('ACL policy with 4,000 rules', {
  method: 'PUT',
  path: '/v1/acl/policy/large',
  body: { Name: 'large', Rules: rules },
});
const Items = Object.fromEntries(Array.from({ length: 2_000 }, (_, i) => [`k${i}`, 'v'.repeat(20)]));
await longestTurn('variable with 2,000 items', {
  method: 'PUT',
  path: '/v1/var/large',
  body: { Namespace: 'default', Path: 'large', Items },
});
const hcl = (groups: number): string =>
  `job "parsed" {\n${Array.from({ length: groups }, (_, i) => `group "g${i}" {\n task "t" {\n driver = "raw_exec"\n config {\n command = "true"\n }\n }\n}`).join('\n')}\n}`;
for (const groups of [100, 1_000])
  await longestTurn(`parse HCL: ${groups} groups`, {
    method: 'PUT',
    path: '/v1/jobs/parse',
    body: { JobHCL: hcl(groups), Canonicalize: true },
  });

await user.terminate();
await http.stop();
await rpc.stop();
await server.stop();

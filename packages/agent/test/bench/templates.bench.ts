// SPDX-License-Identifier: MPL-2.0
// Measures a task with 100 templates that read 1,000 variables: the time from job registration until it runs, and from
// writing one variable until the new file is on disk. The server and client run in separate processes and communicate
// over RPC.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { childrenOf } from '../e2e/machines/stage/machine.ts';
import { type AllocFacts, Stage, type TestAgent } from '../e2e/stage/stage.ts';
import { recordFigure } from './figures.ts';

const templates = 100;
const perTemplate = 10;
const changes = 100;

const block = (i: number): string => {
  const reads = Array.from(
    { length: perTemplate },
    (_, j) => `{{ with nomadVar "nomad/jobs/many/${i}/${j}" }}{{ .value }}{{ end }}`,
  );
  return `template {
        data        = ${JSON.stringify(reads.join('\n'))}
        destination = "local/${i}.conf"
        change_mode = "noop"
        wait {
          min = "0s"
        }
      }`;
};

const jobFile = (id: string, blocks: number): string => `job "${id}" {
  group "g" {
    task "t" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["100000"]
      }
      ${Array.from({ length: blocks }, (_, i) => block(i)).join('\n      ')}
    }
  }
}
`;

/** Returns the CPU time of a process and its live descendants, such as template evaluators, in milliseconds. */
function cpuMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  const own = (Number(fields[11]) + Number(fields[12])) * 10;
  return childrenOf(pid).reduce((sum, child) => sum + cpuMs(child), own);
}

/** Registers a job, prints how long its task takes to start, and returns the ID of its allocation. */
async function timeStart(
  id: string,
  blocks: number,
  agents: readonly [TestAgent, TestAgent],
): Promise<string> {
  const [server] = agents;
  const api = `http://${server.address}:4646/v1`;
  const body = await server.ok(['job', 'run', '-output', stage.file('job.nomad.hcl', jobFile(id, blocks))]);
  const before = agents.map(({ running }) => cpuMs(running.pid));
  const registered = performance.now();
  await fetch(`${api}/jobs`, { method: 'PUT', body });
  for (let index = '0'; ; ) {
    const response = await fetch(`${api}/job/${id}/allocations?index=${index}`);
    index = response.headers.get('x-nomad-index') ?? '0';
    const [alloc] = (await response.json()) as AllocFacts[];
    if (alloc?.ClientStatus === 'failed') throw new Error(`${id} failed`);
    if (alloc?.ClientStatus !== 'running') continue;
    const [onServer, onClient] = agents.map(({ running }, i) => cpuMs(running.pid) - (before[i] ?? 0));
    const ms = Math.round(performance.now() - registered);
    console.log(
      `${blocks} templates, ${blocks * perTemplate} variables: running after ${ms} ms; CPU: server ${onServer} ms, client ${onClient} ms`,
    );
    if (blocks > 0)
      recordFigure({
        what: `Start of a task with ${blocks} templates over ${(blocks * perTemplate).toLocaleString('en-US')} variables`,
        value: ms / 1_000,
        unit: 's',
      });
    return alloc.ID;
  }
}

const ends: (() => unknown)[] = [];
const stage = new Stage({ after: (end) => ends.push(end as () => unknown) });
try {
  const server = await stage.agent({ name: 'server', flags: ['-server', '-bootstrap-expect=1'] });
  const put = async (i: number, j: number, value: string): Promise<void> => {
    const path = `nomad/jobs/many/${i}/${j}`;
    const answer = await fetch(`http://${server.address}:4646/v1/var/${path}`, {
      method: 'PUT',
      body: JSON.stringify({ Path: path, Items: { value } }),
    });
    if (!answer.ok) throw new Error(await answer.text());
  };
  const client = await stage.agent({
    name: 'client',
    flags: ['-client', `-servers=${server.address}:4647`],
    hcl: 'client {\n  network_interface = "lo"\n}\nplugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}',
  });
  await server.ready();
  for (let i = 0; i < templates; i++)
    await Promise.all(Array.from({ length: perTemplate }, (_, j) => put(i, j, 'first')));

  await timeStart('plain', 0, [server, client]);
  const id = await timeStart('many', templates, [server, client]);

  const took: number[] = [];
  for (let change = 0; change < changes; change++) {
    const i = change % templates;
    const j = change % perTemplate;
    const path = join(stage.directory, 'client', 'alloc', id, 't', 'local', `${i}.conf`);
    const start = performance.now();
    await put(i, j, `value-${change}`);
    while (!readFileSync(path, 'utf8').split('\n').includes(`value-${change}`)) await sleep(1);
    took.push(performance.now() - start);
  }
  took.sort((a, b) => a - b);
  const at = (share: number): string => `${Math.round(took[Math.floor(took.length * share)] ?? 0)} ms`;
  console.log(`one variable changed, file on the disk: median ${at(0.5)}, p99 ${at(0.99)}`);
  for (const job of ['plain', 'many']) await server.ok(`job stop ${job}`);
} finally {
  for (const end of ends) await end();
}

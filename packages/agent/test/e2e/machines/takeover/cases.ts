// SPDX-License-Identifier: MPL-2.0
// Runs inside the namespaces of takeover.test.ts.

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeRoot } from '../../../integration/docker/docker-box.ts';
import { eventually, Stop } from '../../stage/program.ts';
import { clientBlocks, NomadCluster, serverBlock, taskPids, waitTimeoutMs } from './nomad-cluster.ts';

/** HTTP ports of the Nomad server and of the Serai server. */
const ports = { old: 4646, own: 34646 };

const jobText = (of: {
  id: string;
  count: number;
  memory?: number;
  group?: string;
  driver?: 'exec';
  task: string;
}): string => `
job "${of.id}" {
  update {
    max_parallel     = 2
    min_healthy_time = "1s"
  }
  group "g" {
    count = ${of.count}
    ${of.group ?? ''}
    task "t" {
      driver = "${of.driver ?? 'raw_exec'}"
      ${of.task}
      resources {
        cpu    = 20
        memory = ${of.memory ?? 32}
      }
    }
  }
}
`;

const web = (memory: number): string =>
  jobText({
    id: 'web',
    count: 4,
    memory,
    group: `network {
      port "http" {}
    }
    service {
      name     = "web"
      port     = "http"
      provider = "nomad"
      check {
        type     = "tcp"
        interval = "2s"
        timeout  = "1s"
      }
    }`,
    task: `config {
        command = "/usr/bin/python3"
        args    = ["-m", "http.server", "\${NOMAD_PORT_http}", "--bind", "127.0.0.1"]
      }`,
  });
const sleeps = (seconds: number): string => `config {
        command = "/bin/sleep"
        args    = ["${seconds}"]
      }`;

/**
 * Creates a minimal chroot for `exec` tasks and returns its `chroot_env` block. By default, all of the machine's
 * binaries would be copied.
 */
function smallRoot(path: string): string {
  makeRoot(path);
  writeFileSync(join(path, 'etc/passwd'), 'nobody:x:65534:65534::/:/bin/sh\n');
  return `chroot_env {\n    "${path}/bin" = "/bin"\n    "${path}/etc" = "/etc"\n  }`;
}

export async function takeOver(nomad: string, directory: string): Promise<void> {
  const cluster = new NomadCluster(nomad, directory);
  try {
    await takeOverAll(cluster);
  } finally {
    await cluster.end();
  }
}

async function takeOverAll(cluster: NomadCluster): Promise<void> {
  cluster.start('old', 'nomad', ['agent', `-config=${cluster.configure('old', 0, serverBlock)}`]);
  const root = smallRoot(join(cluster.directory, 'root'));
  const c1 = cluster.configure('c1', 1, clientBlocks(4647, root));
  const c2 = cluster.configure('c2', 2, clientBlocks(4647, root));
  cluster.start('c1', 'nomad', ['agent', `-config=${c1}`]);
  cluster.start('c2', 'nomad', ['agent', `-config=${c2}`]);
  cluster.start('own', 'serai', ['agent', `-config=${cluster.configure('own', 3, serverBlock)}`]);
  const jobs = {
    web: web(32),
    named: jobText({ id: 'named', count: 3, task: `identity {\n env = true\n }\n${sleeps(100_001)}` }),
    plain: jobText({ id: 'plain', count: 3, driver: 'exec', task: sleeps(100_002) }),
    contained: jobText({
      id: 'contained',
      count: 1,
      group: `constraint {\n attribute = "\${node.unique.name}"\n value = "c2"\n }`,
      driver: 'exec',
      task: sleeps(100_003),
    }),
  };
  await eventually(
    'both clients are ready',
    waitTimeoutMs,
    async () =>
      cluster.run('nomad', ports.old, 'node', 'status').output.match(/ ready$/gm)?.length === 2 || undefined,
  );
  for (const [name, text] of Object.entries(jobs)) {
    writeFileSync(join(cluster.directory, `${name}.hcl`), text);
    const { code, output } = cluster.run('nomad', ports.old, 'job', 'run', '-detach', `${name}.hcl`);
    assert.equal(code, 0, output);
  }
  await cluster.untilRunning(ports.old, 11);
  const before = await eventually('all tasks have begun', waitTimeoutMs, () => {
    const pids = taskPids();
    return pids.length === 11 ? pids : undefined;
  });

  await eventually('our server has a leader', waitTimeoutMs, () =>
    cluster.run('serai', ports.own, 'node', 'status').code === 0 ? true : undefined,
  );

  await test('new servers take over without disturbing any task', async () => {
    const addresses = [`-address=http://127.0.0.1:${ports.old}`, `-to=http://127.0.0.1:${ports.own}`];
    const { code, output } = cluster.run(
      'serai',
      ports.own,
      ...['import', 'nomad', ...addresses, `-keystore=${join(cluster.directory, 'old/server/keystore')}`],
    );
    assert.equal(code, 0, output);
    await cluster.stop('old');
    await cluster.untilRunning(ports.own, 11);
    assert.deepEqual(taskPids(), before);
    for (const name of Object.keys(jobs))
      cluster.run('serai', ports.own, 'job', 'run', '-detach', `${name}.hcl`);
    assert.deepEqual(taskPids(), before, 'the same job files replace nothing');
  });

  const clientFile = (): string => `-config=${cluster.configure('c2', 2, clientBlocks(34_647, root))}`;
  const start = async (program: 'nomad' | 'serai', ...args: readonly string[]): Promise<void> => {
    const { length } = cluster.log('c2');
    cluster.start('c2', program, [...args, clientFile()]);
    await eventually('the node is back', waitTimeoutMs, () => {
      const log = cluster.log('c2').slice(length);
      if (cluster.hasEnded('c2')) throw new Stop(log.slice(-2000));
      return log.includes('node registration complete') || undefined;
    });
    await cluster.untilRunning(ports.own, 11);
  };

  await test('a Serai agent adopts the tasks of a Nomad client, and -undo returns them to Nomad', async () => {
    await cluster.stop('c2');
    await start('serai', 'import', 'client');
    assert.deepEqual(taskPids(), before);
    const back = (): { code: number; output: string } =>
      cluster.run('serai', ports.own, 'import', 'client', '-undo', clientFile());
    assert.match(back().output, /in use by the process with pid \d+: stop that agent/);
    await cluster.stop('c2');
    const { code, output } = back();
    assert.equal(code, 0, output);
    await start('nomad', 'agent');
    assert.deepEqual(taskPids(), before);
    await cluster.stop('c2');
    await start('serai', 'import', 'client');
    assert.deepEqual(taskPids(), before);
  });

  await test('a task in a Nomad container becomes a native task after a restart, and leaves nothing behind', async () => {
    const alloc = (await cluster.running(ports.own)).find(({ JobID }) => JobID === 'contained');
    const id = alloc?.ID ?? '';
    const directory = join(cluster.directory, 'c2/alloc', id);
    assert.ok(existsSync(join(directory, 't/alloc/logs')), 'it has what its group shares');
    const beside = (): string =>
      cluster.run('serai', ports.own, 'alloc', 'exec', id, '/bin/id', '-un').output;
    // The agent recovers its tasks while it registers.
    await eventually(
      'it is recovered',
      waitTimeoutMs,
      () => !beside().includes('is not running') || undefined,
    );
    assert.match(beside(), /migrated from Nomad.+serai alloc restart"$/m);
    const restarted = cluster.run('serai', ports.own, 'alloc', 'restart', id);
    assert.equal(restarted.code, 0, restarted.output);
    await eventually('it runs again', waitTimeoutMs, () => beside() === 'nobody\n' || undefined);
    const stopped = cluster.run('serai', ports.own, 'job', 'stop', '-purge', 'contained');
    assert.equal(stopped.code, 0, stopped.output);
    await eventually('its directory is removed', waitTimeoutMs, async () => {
      await fetch(`http://127.0.0.1:${ports.own}/v1/system/gc`, { method: 'PUT' });
      return !existsSync(directory) || undefined;
    });
    assert.deepEqual(
      taskPids(),
      before.filter((each) => !each.includes('sleep 100003')),
    );
  });

  await test('a rolling update spans Nomad and Serai clients', async () => {
    writeFileSync(join(cluster.directory, 'web.hcl'), web(33));
    const { code, output } = cluster.run('serai', ports.own, 'job', 'run', 'web.hcl');
    assert.equal(code, 0, output);
    const running = await cluster.untilRunning(ports.own, 10);
    const updated = running.filter(({ JobID }) => JobID === 'web');
    assert.deepEqual([...new Set(updated.map(({ JobVersion }) => JobVersion))], [1]);
    assert.deepEqual([...new Set(updated.map(({ NodeName }) => NodeName))].sort(), ['c1', 'c2']);
    const others = (pids: readonly string[]): string[] => pids.filter((each) => /sleep 10000[12]/.test(each));
    assert.deepEqual(others(taskPids()), others(before));
  });
}

// SPDX-License-Identifier: MPL-2.0
// End-to-end tests of CSI volumes, with real agents, the plugin as a task, and a container that writes to a volume.
// They work with any plugin whose volumes are directories on this machine.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, waitTimeoutMs } from '../../e2e/stage/program.ts';
import { Stage, type TestAgent } from '../../e2e/stage/stage.ts';
import { noContainers } from '../drivers/shell-tasks.ts';

export interface PluginUnderTest {
  readonly name: string;
  /**
   * Returns the shell command that starts the plugin. `folder` is the same for all nodes. The plugin reads its socket
   * address from CSI_ENDPOINT.
   */
  readonly command: (folder: string) => string;
  /** Whether a volume can move to another node. */
  readonly reachesAll: boolean;
}

const secret = 'canary-of-a-volume';
const mountsBelow = (folder: string): string[] =>
  readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .flatMap((line) => line.split(' ')[4] ?? [])
    .filter((path) => path.startsWith(`${folder}/`) && path.includes('/csi/mounts/'));

const pluginJob = (command: string): string => `job "plugin" {
  type = "system"
  group "g" {
    task "plugin" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(`umask 0; exec ${command}`)}]
      }
      csi_plugin {
        id   = "storage"
        type = "monolith"
      }
    }
  }
}
`;

const userJob = (name: string, script: string): string => `job "${name}" {
  group "g" {
    volume "data" {
      type            = "csi"
      source          = "db"
      access_mode     = "single-node-writer"
      attachment_mode = "file-system"
    }
    task "t" {
      driver = "exec"
      config {
        command = "/bin/sh"
        args    = ["-c", ${JSON.stringify(script)}]
      }
      volume_mount {
        volume      = "data"
        destination = "/data"
      }
      resources {
        memory = 20
      }
    }
  }
}
`;

const volume = (fields: string): string => `type = "csi"
id = "db"
plugin_id = "storage"
capacity_min = "1MiB"
capacity_max = "10MiB"
capability {
  access_mode     = "single-node-writer"
  attachment_mode = "file-system"
}
secrets {
  password = "${secret}"
}
${fields}`;

/** A minimal plugin that conforms to the CSI specification. */
export const smallPlugin: PluginUnderTest = {
  name: 'a small plugin',
  // Each node has a unique name.
  command: (folder) =>
    `${process.execPath} --disable-warning=ExperimentalWarning ${join(import.meta.dirname, 'small-plugin.ts')} ${folder} $NOMAD_ALLOC_ID`,
  reachesAll: true,
};

const waits = 'trap "exit 0" INT; while :; do sleep 0.1; done';

export function csiSuite(plugin: PluginUnderTest): void {
  test(`volumes of ${plugin.name}: created, used, preserved across a crash${plugin.reachesAll ? ', moved from a lost node' : ', kept for a lost node'}`, {
    skip: noContainers,
  }, async (t) => {
    const stage = new Stage(t);
    const folder = join(stage.directory, 'storage');
    mkdirSync(folder);
    const server = await stage.agent({
      name: 'server',
      flags: ['-server', '-bootstrap-expect=1'],
      // A killed agent must be back within the grace period, also on a busy machine.
      hcl: 'server {\n  heartbeat_grace = "30s"\n  min_heartbeat_ttl = "1s"\n}',
    });
    const setup = (name: string) => ({
      name,
      address: stage.address(),
      flags: ['-client', `-servers=${server.address}:4647`],
      hcl: 'client {\n  network_interface = "lo"\n}\nplugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}',
    });
    const first = setup('a');
    let a = await stage.agent(first);
    await server.ready(1);
    const run = (name: string, text: string): Promise<string> =>
      server.ok(['job', 'run', '-detach', stage.file(`${name}.nomad.hcl`, text)]);
    const healthy = (count: number): Promise<unknown> =>
      eventually(`${count} healthy plugins`, waitTimeoutMs, async () => {
        const [known] = await server.json<{ NodesHealthy: number }[]>('plugin status -json');
        return known?.NodesHealthy === count ? true : undefined;
      });

    await run('plugin', pluginJob(plugin.command(folder)));
    await healthy(1);
    const files = {
      db: stage.file('db.hcl', volume('')),
      big: stage.file('big.hcl', volume('').replace(/"1.*iB"/gm, '"9999TiB"')),
    };
    const refused = await server.serai(['volume', 'create', files.big]);
    assert.notEqual(refused.code, 0);
    assert.match(refused.stderr, /CSI plugin "storage": CreateVolume failed/);
    assert.match(await server.ok(['volume', 'create', files.db]), /Created external volume \S+ with ID db/);
    assert.match(await server.ok('volume status db'), /Capacity += 1.0 MiB[\s\S]*Schedulable += true/);

    await run('web', userJob('web', `echo first >> /data/seen; ${waits}`));
    const { ID: id, NodeID: nodeId } = await server.alloc('web', 'running');
    const seen = async (of: string, text: string): Promise<void> => {
      await eventually(text, waitTimeoutMs, async () => {
        const { stdout, stderr } = await server.serai([
          'alloc',
          'exec',
          '-i=false',
          '-t=false',
          of,
          'cat',
          '/data/seen',
        ]);
        assert.equal(stdout, text, stdout + stderr);
        return true;
      });
    };
    await seen(id, 'first\n');
    const mounts = mountsBelow(stage.directory);
    await run('other', userJob('other', waits));
    await eventually('the second writer waits', waitTimeoutMs, async () =>
      /exhausted its available writer claims/.test(await server.ok('job status other')) ? true : undefined,
    );
    await server.ok('job stop -purge -detach other');
    assert.notEqual((await server.serai('volume deregister db')).code, 0, 'it is in use');

    await a.running.stop('SIGKILL');
    a = await stage.agent(first);
    await healthy(1);
    await seen(id, 'first\n');
    assert.deepEqual(mountsBelow(stage.directory), mounts, 'nothing is mounted twice');
    assert.equal((await server.alloc('web', 'running')).ID, id, 'the task goes on');

    const move = async (): Promise<TestAgent> => {
      const b = await stage.agent(setup('b'));
      await healthy(2);
      await a.running.stop('SIGKILL');
      const moved = await eventually('the job is elsewhere', waitTimeoutMs, async () =>
        (await server.allocs('web')).find((each) => each.ID !== id && each.ClientStatus === 'running'),
      ).catch(async (error: Error) => {
        throw new Error(`${error.message}\n${await describeCluster(server, b)}`);
      });
      await seen(moved.ID, 'first\nfirst\n');
      // When the lost node returns, it unmounts the volume.
      a = await stage.agent(first);
      await eventually('one node has it mounted', waitTimeoutMs, async () =>
        mountsBelow(join(stage.directory, 'a')).length === 0 ? true : undefined,
      );
      return b;
    };
    /** Checks that the job waits for the lost node, which has the only copy of its data. */
    const wait = async (): Promise<TestAgent> => {
      const b = await stage.agent(setup('b'));
      await healthy(2);
      await a.running.stop('SIGKILL');
      await eventually('the job waits', waitTimeoutMs, async () =>
        /^g +1 +0 +0 /m.test(await server.ok('job status web')) ? true : undefined,
      );
      const elsewhere = (await server.allocs('web')).filter(({ NodeID }) => NodeID !== nodeId);
      assert.deepEqual(elsewhere, [], 'nothing of it is on the other node');
      a = await stage.agent(first);
      // The previous allocation may still be reported as running.
      const back = await eventually('the job is back', waitTimeoutMs, async () =>
        (await server.allocs('web')).find((each) => each.ID !== id && each.ClientStatus === 'running'),
      );
      assert.equal(back.NodeID, nodeId);
      await seen(back.ID, 'first\nfirst\n');
      // Otherwise this node's controller would also get requests, and it does not know the other node's volumes.
      await b.ok('node drain -self -enable -yes -deadline=5s');
      await healthy(1);
      return b;
    };
    const larger = (least: string): string =>
      stage.file('larger.hcl', volume('').replace('"1MiB"', `"${least}"`));
    assert.match(await server.ok(['volume', 'create', larger('2MiB')]), /with ID db/);
    assert.match(await server.ok('volume status db'), /Capacity += 2.0 MiB/);
    const smaller = stage.file('smaller.hcl', volume('').replace('"10MiB"', '"1MiB"'));
    assert.match((await server.serai(['volume', 'create', smaller])).stderr, /cannot shrink/);
    const others = [await (plugin.reachesAll ? move() : wait())];
    await snapshots(server);
    await server.ok('job stop -purge -detach web');
    await eventually('nothing is mounted', waitTimeoutMs, async () =>
      mountsBelow(stage.directory).length === 0 ? true : undefined,
    );
    await eventually('it can be deleted', waitTimeoutMs, async () =>
      (await server.serai('volume delete db')).code === 0 ? true : undefined,
    );
    await server.ok('job stop -purge -detach plugin');
    await eventually('no plugin is left', waitTimeoutMs, async () =>
      (await server.ok('plugin status')).includes('No CSI plugins') ? true : undefined,
    );
    for (const { running } of [server, a, ...others])
      assert.ok(!`${running.stdout}${running.stderr}`.includes(secret), 'the secret is in a log');
  });
}

/** Returns diagnostics for a job that does not run: the cluster state and the last lines of the agents' logs. */
async function describeCluster(server: TestAgent, client: TestAgent): Promise<string> {
  const [newest] = await server.allocs('web');
  const commands = [
    'node status',
    'job status -evals web',
    `alloc status -short ${newest?.ID}`,
    'volume status db',
  ];
  const outputs = await Promise.all(commands.map(async (line) => (await server.serai(line)).stdout));
  const logs = [server, client].map(({ running }) => `${running.stdout}${running.stderr}`.slice(-2_000));
  return [...outputs, JSON.stringify(newest?.TaskStates), ...logs].join('\n');
}

async function snapshots(server: TestAgent): Promise<void> {
  const made = await server.ok('volume snapshot create db before');
  const [, id = ''] = /\n(\S+)/.exec(made) ?? [];
  assert.match(await server.ok('volume snapshot list'), new RegExp(id));
  await server.ok(`volume snapshot delete storage ${id}`);
  assert.match(await server.ok('volume snapshot list'), /No snapshots/);
}

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Allocations_Signal,
  ClientAllocations_PullImage,
  featureAttribute,
  Job_Register,
  make,
  Node_UpdateStatus,
  Operator_SchedulerSetConfiguration,
  Project_Env,
  Project_Release,
} from '@serai/api';
import { groupRelease } from '#model';
import { jobVersionOf } from '#state';
import {
  FakeRpc,
  FakeTerminal,
  healthyOutcome,
  mockNode,
  seraiAttributes,
  TestCluster,
  testHttp,
} from '#testing';
import { apiFlags } from '../../api-flags.ts';
import { parseFlags } from '../../flags.ts';
import { kill, restart, rm, start, stop } from './control.ts';
import { command as down } from './down.ts';
import { pull } from './images.ts';
import { command as ps } from './ps.ts';
import { command as run } from './run.ts';
import { command as scale } from './scale.ts';
import { command as up } from './up.ts';
import { command as version } from './version.ts';

const commands = { up, ps, pull, kill, restart, rm, start, stop, down, run, scale, version };

async function scene(t: TestContext, keys = '', attributes = {}) {
  const cluster = await TestCluster.start(t);
  const own = {
    'driver.docker': '1',
    'driver.docker.volumes.enabled': 'true',
    ...seraiAttributes,
    ...attributes,
  };
  const node = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, ...own, 'unique.hostname': 'm1' },
  });
  node.outcome = () => healthyOutcome;
  const signals: string[] = [];
  const reverse = new FakeRpc()
    .on(ClientAllocations_PullImage, ({ Config }) => ({
      References: [`sha256:${'1'.repeat(64)}`],
      Volumes: null,
      Error: Config?.['image'] === 'app:nope' ? 'manifest unknown' : '',
    }))
    .on(Allocations_Signal, ({ Signal }) => {
      signals.push(Signal);
      return { Index: 0 };
    });
  const caller = cluster.server.localCaller({ reverse });
  t.after(() => caller.stop());
  await caller.call(
    Node_UpdateStatus,
    make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' }),
  );
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const compose = async (
    line: string,
    tag = '1',
    defaults = '',
    ask?: () => Promise<string>,
  ): Promise<string> => {
    const [verb, ...words] = line.split(' ');
    const command = commands[verb as keyof typeof commands];
    const { flags, args } = parseFlags({ ...apiFlags, ...command.flags }, ['-file=-', ...words]);
    const ui = new FakeTerminal();
    // The cluster's time passes as fast as it can, which must not time requests out.
    const clock = {
      monotonicMs: () => cluster.clock.monotonicMs(),
      sleep: async () => {},
      after: () => ({ cancel: () => {} }),
    };
    const readInput = async () =>
      `{ name: shop, services: { web: { image: "app:${tag}", network_mode: none, ${keys} } } }`;
    const env = {
      NOMAD_ADDR: `http://127.0.0.1:${port}`,
      SERAI_COMPOSE_DEFAULTS: defaults,
      PATH: '/nonexistent',
      DOCKER_HOST: 'unix:///nonexistent',
    };
    let result: string | undefined;
    void command
      .run(
        { ui, cwd: import.meta.dirname, clock, signal: t.signal, env, readInput, ask } as never,
        flags as never,
        args,
      )
      .catch((error: Error) => `1 ${error.message}`)
      .then((code) => {
        result = `${code} ${ui.all}`;
      });
    while (result === undefined) {
      await cluster.advance(50);
      await new Promise(setImmediate);
    }
    return result;
  };
  return { cluster, node, signals, compose };
}

test('a deploy script stops at a missing image, and otherwise goes on with the new instances', async (t) => {
  const { cluster, node, signals, compose } = await scene(t);
  assert.match(await compose('version --short'), /^0 \d/);
  assert.match(await compose('pull'), /^0 /);
  assert.match(await compose('up -d --scale web=2'), /^0 .*Released/s);
  assert.match(await compose('kill -s HUP web'), /^0 /);
  assert.deepEqual(signals, ['SIGHUP', 'SIGHUP']);
  assert.match(await compose('pull', 'nope'), /^1 .*manifest unknown/);
  assert.match(await compose('up -d --no-build'), /^0 .*Nothing has changed/s);
  assert.match(await compose('up -d', 'nope'), /^1 .*manifest unknown/s);
  assert.match(await compose('rm -f -s'), /^0 /);
  assert.deepEqual(cluster.live('shop'), []);
  node.outcome = () => ({ status: 'running' });
  assert.match(await compose('up --wait-timeout 2'), /^1 .*has not ended after 2s/s);
  assert.match(await compose('up --wait=false'), /^0 .*not known yet/s);
});

test('stop and restart ask first only if a container is not kept, and a script needs -yes', async (t) => {
  const keeps = featureAttribute('keptContainers');
  const declines = async (): Promise<string> => 'n';
  const kept = await scene(t, '', keeps);
  for (const line of ['up', 'restart', 'stop'])
    assert.match(await kept.compose(line, '1', '', declines), /^0 /);

  const unkept = [
    await scene(t),
    await scene(t, 'deploy: { mode: global }', keeps),
    await scene(t, '', { ...keeps, ...featureAttribute('dockerNamespaces') }),
  ];
  for (const { cluster, compose } of unkept) {
    assert.match(await compose('up'), /^0 /);
    const { Version, Release } = cluster.job('shop');
    for (const line of Release ? ['restart', 'stop web'] : ['stop web']) {
      assert.match(await compose(line, '1', '', declines), /^1 Canceled/);
      assert.match(await compose(line), /^1 .*pass -yes/s);
    }
    assert.equal(cluster.job('shop').Version, Version);
    assert.match(await compose('stop -yes'), /^0 .*removes the containers of web, and deletes the files/s);
    assert.match(await compose('start', '1', '', declines), /^0 /);
    assert.match(await compose('stop -yes', '1', '', declines), /^0 /);
  }
});

test('ps -all lists one instance for each replica', async (t) => {
  const { compose } = await scene(t, '', featureAttribute('keptContainers'));
  const count = async (): Promise<number> => (await compose('ps -all')).match(/^web /gm)?.length ?? 0;
  for (const [line, expected] of [
    ['up --scale web=2', 2],
    ['restart', 2],
    ['scale web=1', 1],
    ['stop', 1],
    ['down', 0],
  ] as const) {
    assert.match(await compose(line), /^0 /);
    assert.equal(await count(), expected, line);
  }
});

test('only a release starts a project that is down and writes to a host path', async (t) => {
  const { compose } = await scene(t, 'volumes: ["/srv/data:/data"]');
  assert.match(await compose('up -hostname=m1'), /^0 /);
  assert.match(await compose('down'), /^0 /);
  assert.match(await compose('start web'), /^1 .*it is down/s);
});

test('up --scale names a second writer of a volume, also before the first release', async (t) => {
  const { compose } = await scene(t, 'volumes: ["./data:/data"]');
  assert.match(await compose('up --dry-run --scale web=2'), /will write to the same volume/);
  assert.doesNotMatch(await compose('up --dry-run --scale web=1'), /same volume/);
});

test('up -d prints the ID of its operation, whether or not it waits', async (t) => {
  const { cluster, compose } = await scene(t);
  for (const [line, tag, end] of [
    ['up -d', '1', /Released/],
    ['up -d -wait=false', '2', /not known yet/],
  ] as const) {
    const output = await compose(line, tag);
    const [, id = ''] = /^(?:0 )?Operation ID: (\S+)$/m.exec(output) ?? [];
    assert.equal(cluster.state.get('operations', id)?.Kind, 'project-release');
    assert.match(output, end);
  }
});

test('the defaults of 0.4.0 are refused with the upgrade steps, and those of 0.5.0 change nothing', async (t) => {
  const { cluster, compose } = await scene(t);
  const steps = /can no longer be selected.*-wait=false.*-interactive=false.*disable: true.*:ro.*"name"/s;
  assert.match(await compose('up', '1', '0.4.0'), steps);
  assert.match(await compose('run web', '1', '0.4.0'), steps);
  assert.equal(cluster.state.job('default', 'shop'), undefined);
  assert.match(await compose('up'), /^0 /);
  assert.match(await compose('up', '1', '0.5.0'), /^0 .*Nothing has changed/s);

  const configure = (ComposeDefaults: string) =>
    cluster.call(Operator_SchedulerSetConfiguration, {
      Config: { ...cluster.state.schedulerConfig(), ComposeDefaults },
    });
  await assert.rejects(configure('0.4.0'), steps);
  await cluster.server.context.writes.write('as 0.6.0 stored it', (tx) =>
    tx.put('schedulerConfig', { ...tx.schedulerConfig(), ComposeDefaults: '0.4.0' }),
  );
  assert.match(await compose('up', '2'), /^1 .*set-config -compose-defaults=".*-wait=false/s);
  for (const value of ['0.5.0', '']) await configure(value);

  // As the CLI of 0.6.0 sends its variable.
  const job = cluster.job('shop');
  const selecting = (compose_defaults: string) => ({
    Job: { ...job, Meta: { ...job.Meta, compose_defaults } },
  });
  for (const method of [Job_Register, Project_Release]) {
    await assert.rejects(cluster.call(method, selecting('0.4.0')), steps);
    await cluster.call(method, selecting('0.5.0'));
    await cluster.advance(5_000);
  }
  assert.deepEqual([cluster.job('shop').Version, cluster.job('shop').Meta], [job.Version, job.Meta]);
});

test("a release that tolerated its image's failing check does so when it is scaled, edited or rolled back to", async (t) => {
  const { cluster, node, compose } = await scene(t, 'environment: { KEY: one }');
  const checksImages = () => cluster.job('shop').Release?.ChecksImages;
  assert.match(await compose('up'), /^0 /);
  assert.equal(checksImages(), true);
  await cluster.server.context.writes.write('as 0.4.0 left it', (tx) => {
    const { Release, ...rest } = cluster.job('shop');
    const job = { ...rest, Release: { StartVersion: 0, Groups: Release?.Groups ?? {} } };
    tx.put('jobs', job);
    tx.put('jobVersions', jobVersionOf(job, { stable: true, tag: null }));
  });

  assert.match(await compose('scale web=2'), /^0 /);
  assert.equal(checksImages(), false);
  const scaled = cluster.job('shop').Version;
  await cluster.call(Project_Env, { JobID: 'shop', Items: { KEY: 'two' } });
  await cluster.advance(30_000, 1_000);
  assert.deepEqual([cluster.job('shop').Version, checksImages()], [scaled + 1, false]);
  node.outcome = ({ Job }) =>
    Job?.Release?.ChecksImages ? { status: 'running', healthy: false } : healthyOutcome;
  assert.match(await compose('up', '2'), /^1 /);
  assert.equal(checksImages(), false);
  node.outcome = () => healthyOutcome;
  assert.match(await compose('up', '3'), /^0 /);
  assert.equal(checksImages(), true);
});

test('a release shows a failing check, and may fail early only if the service last started in time', async (t) => {
  const { cluster, node, compose } = await scene(t);
  const failsEarly = () => groupRelease(cluster.job('shop'), 'web')?.StartsInTime;
  node.outcome = () => ({ status: 'running', check: { Status: 'critical', Output: 'no\ntable' } });
  assert.match(await compose('up --wait-timeout 10'), /web: has not passed .*disable: true.*"no table"/);
  assert.equal(failsEarly(), false);

  node.outcome = () => healthyOutcome;
  await cluster.advance(1_000);
  const results = [];
  for (const [index, InTime] of [true, null, false, null].entries()) {
    node.outcome = () => ({ ...healthyOutcome, check: { Status: 'passing', InTime } });
    assert.match(await compose('up', `2.${index}`), /^0 /);
    results.push(failsEarly());
  }
  assert.deepEqual(results, [false, true, true, false]);
});

test('the start of a stopped project has its whole deadline', async (t) => {
  const { cluster, node, compose } = await scene(t);
  node.outcome = () => ({ ...healthyOutcome, check: { Status: 'passing', InTime: true } });
  assert.match(await compose('up'), /^0 /);
  await cluster.stopJob('shop');
  assert.match(await compose('up'), /^0 /);
  assert.equal(groupRelease(cluster.job('shop'), 'web')?.StartsInTime, false);
});

test("another service's missing image does not stop a named release", async (t) => {
  const { cluster, compose } = await scene(t, '}, mail: { image: "app:nope", network_mode: none');
  assert.match(await compose('up'), /^1 /);
  assert.match(await compose('up web'), /^0 .*mail: is not running/s);
  assert.deepEqual(
    cluster.live('shop').map(({ TaskGroup }) => TaskGroup),
    ['web'],
  );
});

test('a dry run says that a service without replicas would get one', async (t) => {
  const { compose } = await scene(t);
  await compose('up');
  assert.match(await compose('scale web=0'), /^0 /);
  assert.match(await compose('up -dry-run'), /web: would be scaled from 0 to 1/);
  assert.match(await compose('up'), /web: healthy/);
});

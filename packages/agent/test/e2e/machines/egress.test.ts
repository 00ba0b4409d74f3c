// SPDX-License-Identifier: MPL-2.0
// Outbound rules: a matrix of drivers, network modes and destinations gives the result that the networks guide documents.

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutMachines } from './stage/machine.ts';
import { holds, meshTenant, shellTask } from './stage/mesh.ts';
import {
  type Caller,
  callerGroup,
  expectReached,
  podman,
  roundsOf,
  scriptGroup,
  shell,
  standIns,
  startOutboundStage,
} from './stage/outbound.ts';

const isFull = process.env['SERAI_TEST_FULL'] === '1';
const missing = ['nft', 'dockerd', ...(isFull ? ['podman'] : [])].find((name) =>
  ['/usr/bin', '/usr/sbin'].every((path) => !existsSync(join(path, name))),
);
const skip = skipWithoutMachines() || (missing !== undefined && `needs ${missing}`);

const onHost = { driver: 'exec', mode: 'default' };
const onEngine = { driver: 'docker', mode: 'default' };
const callers: readonly Caller[] = isFull
  ? ['raw_exec', 'exec', 'docker', 'podman'].flatMap((driver) =>
      ['default', 'bridge', 'cluster'].map((mode) => ({ driver, mode })),
    )
  : [onHost, onEngine, { driver: 'exec', mode: 'bridge' }, { driver: 'exec', mode: 'cluster' }];

const isOnHost = ({ driver, mode }: Caller): boolean => mode === 'default' && driver.endsWith('exec');
const hasIpv6 = ({ driver, mode }: Caller): boolean =>
  mode === 'bridge' || (mode === 'default' && driver !== 'podman');

/** Returns the targets that a caller reaches with these open. Whatever the rules, each mode lacks some routes. */
const reaching =
  (...open: string[]) =>
  (caller: Caller): string[] =>
    [
      'own-port',
      'own-static',
      'own-published',
      'own-loopback',
      'own-published-loopback',
      'own-container',
      ...open,
    ].filter((name) => {
      if (name.includes('loopback')) return isOnHost(caller);
      if (name === 'own-container') return caller.mode !== 'cluster';
      return !name.endsWith('6') || hasIpv6(caller);
    });

const internet = ['internet', 'internet6'];

async function startCluster(t: TestContext) {
  const node = await startOutboundStage(t, { withPodman: isFull });
  const [red, blue] = await Promise.all([meshTenant(node, 'red'), meshTenant(node, 'blue')]);
  if (isFull) await node.ok(['namespace', 'apply', '-enabled-task-drivers=*,raw_exec', 'red']);
  const submit = (tenant: typeof red, job: string, groups: readonly string[]): Promise<string> => {
    const file = join(node.home, `${job}.hcl`);
    writeFileSync(file, `job "${job}" {\nupdate { min_healthy_time = "0s" }\n${groups.join('\n')}\n}`);
    return tenant.ok('job', 'run', '-detach', file);
  };
  const serve = async (tenant: typeof red, name: string, port: number) => {
    const httpd = (at: string): string => `busybox httpd -h $NOMAD_TASK_DIR -p ${at};`;
    const page = 'echo ok >$NOMAD_TASK_DIR/index.html;';
    const onNode = `${page} ${['$NOMAD_ADDR_web', `10.77.0.1:${port}`, `127.0.0.1:${port + 1}`].map(httpd).join(' ')}`;
    // Naming the port of the operator's server must not open it.
    const claim = name === 'own' ? 'port "claimed" { static = 8081 }' : '';
    await submit(tenant, name, [
      scriptGroup(
        'host',
        onHost,
        `${onNode} exec busybox sleep 1d`,
        `port "web" {}\nport "fixed" { static = ${port} }\n${claim}`,
      ),
      scriptGroup(
        'box',
        onEngine,
        `${page} ${httpd('80')} exec busybox sleep 1d`,
        `port "web" {\nstatic = ${port + 2}\nto = 80\n}`,
      ),
      scriptGroup(
        'bridged',
        { driver: 'exec', mode: 'bridge' },
        `${page} ${httpd('8000')} exec busybox sleep 1d`,
        `port "web" {\nstatic = ${port + 3}\nto = 8000\n}`,
      ),
    ]);
    const targets: Record<string, string> = {};
    await holds(`${name} runs`, async () => {
      const allocs: { ID: string; TaskGroup: string }[] = JSON.parse(
        await tenant.ok('job', 'allocs', '-json', name),
      );
      const [host, box] = ['host', 'box'].map(
        (group) => allocs.find(({ TaskGroup }) => TaskGroup === group)?.ID ?? assert.fail(),
      );
      const inspect = `docker inspect -f '{{.NetworkSettings.IPAddress}}' $(docker ps -qf name=${box})`;
      targets[`${name}-container`] = (await shell(node, inspect)).trim();
      const { Ports } = JSON.parse(await tenant.ok('alloc', 'status', '-json', host ?? '')).AllocatedResources
        .Shared;
      targets[`${name}-port`] =
        `10.77.0.1:${Ports.find(({ Label }: { Label: string }) => Label === 'web').Value}`;
    });
    const fixed = {
      static: `10.77.0.1:${port}`,
      loopback: `127.0.0.1:${port + 1}`,
      published: `10.77.0.1:${port + 2}`,
      'published-loopback': `127.0.0.1:${port + 3}`,
    };
    for (const [kind, target] of Object.entries(fixed)) targets[`${name}-${kind}`] = target;
    return targets;
  };
  const [own, other] = await Promise.all([serve(red, 'own', 9000), serve(blue, 'other', 9010)]);
  const targets = { ...standIns, ...own, ...other };
  await submit(
    red,
    'app',
    callers.map((caller) => callerGroup(caller, targets)),
  );
  const egress = (...flags: string[]): Promise<string> => node.ok(['namespace', 'egress', ...flags, 'red']);
  return { node, red, submit, egress };
}

type Cluster = Awaited<ReturnType<typeof startCluster>>;

async function findAndAllow({ node, red, egress }: Cluster): Promise<void> {
  const command = 'serai namespace egress -allow=10.77.0.9:5432 red';
  const explain = ['network', 'explain', '-job', '-group=docker-default', 'app'];
  await holds('the denial is reported', async () =>
    assert.match(
      (await red.serai(...explain)).stdout,
      new RegExp(`10.77.0.9:5432/tcp +[1-9].* ${command}\n`),
    ),
  );
  const { code, stdout } = await red.serai(...explain, '10.77.0.9:5432');
  assert.deepEqual([code, /BLOCKED .*: (serai .*)/.exec(stdout)?.[1]], [2, command]);
  assert.match(
    (await red.serai('attention')).stdout,
    /from group "docker-default" to \S+ are denied.*serai namespace egress/s,
  );
  assert.equal((await red.serai(...command.split(' ').slice(1))).code, 1, 'a tenant cannot allow it');
  await egress('-allow=10.77.0.9:5432');
  await expectReached(node, callers, reaching(...internet, 'private'));
  await holds('the denial is gone', async () =>
    assert.doesNotMatch((await red.serai(...explain)).stdout, /10.77.0.9:5432/),
  );
}

async function checkAgentsConnections({ red, submit }: Cluster): Promise<void> {
  const target = standIns['private-other'];
  const check = 'check {\n type = "tcp"\n interval = "1s"\n timeout = "1s"\n}';
  const service = `service {\n name = "probe"\n provider = "nomad"\n address = "10.77.0.9"\n port = "6379"\n ${check}\n}`;
  await submit(red, 'probe', [
    `group "check" {\n${service}\n${shellTask('t', 'exec busybox sleep 1d', 'kill_timeout = "100ms"')}\n}`,
    `group "fetch" {\n${shellTask('t', 'true', `artifact { source = "http://${target}/file" }`)}\n}`,
  ]);
  await holds('the check and the download are denied', async () => {
    const allocs: { ID: string }[] = JSON.parse(await red.ok('job', 'allocs', '-json', 'probe'));
    const fix = `An operator can allow it: serai namespace egress -allow=${target} red`;
    assert.match(JSON.stringify(allocs), new RegExp(`outbound rules deny. ${fix}`));
    const checks = await Promise.all(allocs.map(({ ID }) => red.serai('alloc', 'checks', '-json', ID)));
    assert.match(checks.map(({ stdout }) => stdout).join(), new RegExp(`deny ${target}. ${fix}`));
  });
  await red.ok('job', 'stop', '-detach', 'probe');
}

async function checkOperatorsJob({ node, egress }: Cluster): Promise<void> {
  const caller = { driver: 'docker', mode: 'host' };
  const file = join(node.home, 'operator.hcl');
  const { internet: site, metadata } = standIns;
  writeFileSync(file, `job "operator" {\n${callerGroup(caller, { internet: site, metadata })}\n}`);
  await node.ok(['job', 'run', '-detach', '-namespace=red', file]);
  await expectReached(node, [caller], () => ['internet', 'metadata']);
  await egress('-internet=false', '-revoke=private', '-revoke=nodes');
  await Promise.all([
    expectReached(node, [caller], () => []),
    expectReached(node, callers, reaching('private')),
  ]);
}

test('a task reaches only what its namespace is allowed to', { skip, timeout: 900_000 }, async (t) => {
  const cluster = await startCluster(t);
  const { node, red, egress } = cluster;
  await t.test('by default, that is the internet and its own namespace, even as it starts', async () => {
    await expectReached(node, callers, reaching(...internet));
    for (const caller of callers)
      for (const [, reached] of roundsOf(node, caller))
        assert.doesNotMatch(
          reached.join(' '),
          /(^| )(private|metadata|node|loopback|other)/,
          JSON.stringify(caller),
        );
  });
  await t.test('checks and artifacts obey the rules', () => checkAgentsConnections(cluster));
  await t.test('a denied connection is found and allowed', () => findAndAllow(cluster));
  await t.test('private and nodes open neither metadata nor the containers of others', async () => {
    await egress('-allow=private', '-allow=nodes');
    const open = ['private', 'private-other', 'private6', 'node', 'node6', 'loopback', 'loopback6'];
    const others = ['other-static', 'other-published', 'other-loopback', 'other-published-loopback'];
    await expectReached(node, callers, (caller) =>
      reaching(...internet, ...open, ...others, ...(caller.mode === 'cluster' ? [] : ['other-port']))(caller),
    );
  });
  await t.test("without the internet, an operator's running job obeys too", () => checkOperatorsJob(cluster));
  await t.test('the rules outlive the agent, which restores flushed ones and restarts no task', async () => {
    const table = (await shell(node, 'nft list tables | grep serai_egress')).trim();
    node.killAgent();
    await expectReached(node, callers, reaching('private'));
    if (isFull) await shell(node, `nft delete ${table}`);
    await node.ok(['up', `-data-dir=${node.data}`]);
    if (isFull) await expectReached(node, callers, reaching('private'));
    await shell(node, `nft flush ${table}`);
    await expectReached(node, callers, reaching('private'));
    assert.doesNotMatch(await red.ok('job', 'allocs', '-json', 'app'), /"Restarts": [1-9]/);
  });
  if (!isFull) return;
  // The cgroups of running containers would outlive their machine.
  await red.ok('job', 'stop', '-detach', 'app');
  await holds('the containers have stopped', async () => (await shell(node, `${podman(node)} ps -q`)) === '');
});

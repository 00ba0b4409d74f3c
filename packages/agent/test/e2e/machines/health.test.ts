// SPDX-License-Identifier: MPL-2.0
// After `serai up` and `serai join`, with two tenants: rebalancing, an agent's condition, a ping, and a lost agent.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { AllocListStub, Attention } from '@serai/api';
import { curlOn, publishedGroup, startOn } from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds, meshTenant, shellTask } from './stage/mesh.ts';
import { startReceiver } from './stage/receiver.ts';

const pair = `group "pair" {
  count = 2
  update {
    max_parallel     = 2
    min_healthy_time = "1s"
  }
  migrate { min_healthy_time = "1s" }
  ${shellTask('pair', 'exec busybox sleep 1000')}
}`;

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/** Returns a function that runs a subtest, and prints the agents' logs if it fails. */
const stepsOf =
  (t: TestContext, agents: readonly MachineUser[]) => (name: string, run: () => Promise<unknown>) =>
    t.test(name, async (step) => {
      await run().catch((error: unknown) => {
        for (const { name: agent, data } of agents)
          step.diagnostic(`${agent}:\n${textOf(join(data, 'log/serai.log')).slice(-8_000)}`);
        throw error;
      });
    });

test('a cluster reports its problems, spreads its jobs and outlasts an agent', {
  skip: skipWithoutMachines(),
  timeout: 900_000,
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  const client = await boot('client', '10.77.0.11');
  const step = stepsOf(t, [server, client]);
  const dropIns = join(server.data, 'serai.hcl.d');
  mkdirSync(dropIns, { recursive: true });
  writeFileSync(join(dropIns, 'heartbeats.hcl'), 'server { min_heartbeat_ttl = "1s" }\n');
  const requests = startReceiver(server);
  await server.ok(['up', '-ingress', ...server.place()]);
  const [red, blue] = await Promise.all([
    meshTenant(server, 'red'),
    meshTenant(server, 'blue', 'blue.internal'),
  ]);
  const issues = async (kind: string) => {
    const { Items }: Attention = JSON.parse(await server.ok(['attention', '-json']));
    return (Items ?? []).filter(({ Kind }) => Kind === kind);
  };
  const concentrated = async (): Promise<string[]> =>
    (await issues('job-concentrated')).map(({ Namespace }) => Namespace).sort();

  await step("an operator rebalances the jobs of its own namespace, and a tenant can't", async () => {
    await Promise.all([red.run([pair]), blue.run([pair])]);
    const policy = join(server.home, 'operator.hcl');
    writeFileSync(policy, 'node { policy = "write" }\nnamespace "red" { capabilities = ["read-job"] }');
    await server.ok(['acl', 'policy', 'apply', 'operator', policy]);
    const secret = await server.ok(['acl', 'token', 'create', '-policy=operator', '-t', '{{.SecretID}}']);
    const token = /serai-1-client-\S+/.exec(await server.ok(['join-token', 'create', '-role=client']))?.[0];
    await client.ok(['join', ...client.place(), `${token}@${server.address}`]);
    await holds('both jobs are listed', async () => assert.deepEqual(await concentrated(), ['blue', 'red']));
    assert.match((await red.serai('operator', 'rebalance')).stderr, /403/);
    const { code, stdout, stderr } = await server.serai(['operator', 'rebalance'], {
      NOMAD_TOKEN: secret.trim(),
    });
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /^Moving red\/app\.pair\[1\] from server to client\nMoved 1 allocation$/m);
    assert.doesNotMatch(stdout, /blue/);
    assert.deepEqual(await concentrated(), ['blue']);
  });

  await step('a monitor is pinged, and a mistyped drop-in file is an alert until it is gone', async () => {
    await Promise.all([
      blue.run([publishedGroup({ tags: ['host=blue.internal', 'tls=off'] })]),
      server.ok(['notify', 'create', '-name=ops', '-url=http://127.0.0.1:8099/alerts']),
      server.ok(['notify', 'create', '-name=monitor', '-format=ping', '-url=http://127.0.0.1:8099/ping']),
    ]);
    const reload = (): void =>
      startOn(server, ['/bin/sh', '-c', 'kill -HUP $(head -n 1 "$0")', join(server.data, 'serai.pid')]);
    writeFileSync(join(dropIns, 'typo.hcl'), 'log_level = "debug\n');
    reload();
    await holds('the monitor is pinged', () => /^GET \/ping $/m.test(requests()));
    await holds('the alert arrives', () => /^POST \/alerts .*config-reload.*kill -HUP/m.test(requests()));
    rmSync(join(dropIns, 'typo.hcl'));
    reload();
    await holds(
      'the condition is cleared',
      async () => !/config-reload/.test(await server.ok(['attention'])),
    );
  });

  await step('the only instance of a site still gets requests after its agent is killed', async () => {
    const page = () => curlOn(server, ['--connect-to', `::${server.address}:`, 'http://blue.internal']);
    await holds('the site is served', async () => assert.equal(await page(), 'blue-v1\n'));
    client.killAgent();
    await holds('the node is down', async () => (await issues('node-down')).length > 0);
    assert.equal((await issues('node-down'))[0]?.Command, 'serai up');
    assert.equal(await page(), 'blue-v1\n');
  });

  await step('that instance continues, with its service, when the agent returns', async () => {
    const allocs = async (): Promise<AllocListStub[]> =>
      JSON.parse(await blue.ok('job', 'allocs', '-json', 'app'));
    const lost = async () => (await allocs()).find(({ ClientStatus }) => ClientStatus === 'lost');
    await holds('it is lost', async () => (await lost()) !== undefined);
    const { ID, TaskStates } = (await lost()) ?? assert.fail();
    const starts = (states: AllocListStub['TaskStates']) =>
      Object.values(states ?? {}).map(({ StartedAt }) => StartedAt);
    await client.ok(['up', ...client.place()]);
    await holds('it runs', async () => {
      const wanted = (await allocs()).filter(({ DesiredStatus }) => DesiredStatus === 'run');
      assert.deepEqual(
        wanted.map((each) => [each.ID, each.ClientStatus, starts(each.TaskStates)]),
        [[ID, 'running', starts(TaskStates)]],
      );
    });
    await holds('it is registered', async () =>
      assert.match(await blue.ok('service', 'list'), /blue\.internal/),
    );
  });
});

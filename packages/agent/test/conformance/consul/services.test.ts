// SPDX-License-Identifier: MPL-2.0
// Tests job services in a real Consul: they are registered with their checks, discoverable while healthy, and
// deregistered when their tasks stop.

import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { make, Service, ServiceCheck } from '@serai/api';
import { nullLogger, Secret, systemClock } from '#base';
import { mockAlloc, mockNode } from '#testing';
import { ConsulAgent } from '../../../src/client/consul/consul-agent.ts';
import { ConsulServices } from '../../../src/client/consul/consul-services.ts';
import { type PlannedService, planServices } from '../../../src/client/services/service-plan.ts';
import { ConsulProgram } from '../../e2e/stage/consul-program.ts';
import { peerProgram } from '../../e2e/stage/peers.ts';

const program = peerProgram('consul');

async function listening(t: TestContext): Promise<number> {
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  return (server.address() as { port: number }).port;
}

function planned(port: number): { readonly allocId: string; readonly services: PlannedService[] } {
  const alloc = mockAlloc();
  const { Job: job } = alloc;
  const group = job?.TaskGroups?.[0];
  assert.ok(job && group);
  const second = 1e9;
  const check = make(ServiceCheck, { Name: 'up', Type: 'tcp', Interval: second, Timeout: second });
  const script = make(ServiceCheck, { ...check, Name: 'inside', Type: 'script', Command: 'true' });
  const service = make(Service, {
    Name: 'web',
    Provider: 'consul',
    Address: '127.0.0.1',
    AddressMode: 'auto',
    PortLabel: String(port),
    Tags: ['v1'],
    Meta: { team: 'a' },
    Checks: [check, script],
  });
  const services = planServices({
    region: 'global',
    node: mockNode(),
    alloc,
    job,
    group: {
      ...group,
      Services: [service],
      Tasks: (group.Tasks ?? []).map((task) => ({ ...task, Services: null })),
    },
    paths: () => ({ allocDir: '', taskDir: '', secretsDir: '' }),
    driverNetwork: () => undefined,
    consul: true,
  });
  return { allocId: alloc.ID, services };
}

async function until<T>(look: () => Promise<T | undefined | false>): Promise<T> {
  for (let i = 0; i < 200; i++) {
    const found = await look();
    if (found) return found;
    await systemClock.sleep(50);
  }
  throw new Error('it does not become so');
}

test('services in a real Consul', {
  skip: program === undefined && 'Consul is not installed here',
}, async (t) => {
  const consul = await ConsulProgram.start(t, program ?? '', { acl: true });
  const server = {
    what: 'consul',
    address: consul.address,
    namespace: '',
    tls: { serverName: '', skipVerify: false },
  };
  const agentOf = (token: () => string): ConsulAgent =>
    new ConsulAgent(() => ({ server, token: new Secret(token()), auth: null, timeoutMs: 5_000 }), {
      clock: systemClock,
    });
  const first = (await consul.put('acl/token', { ServiceIdentities: [{ ServiceName: 'web' }] })) as {
    readonly AccessorID: string;
    readonly SecretID: string;
  };
  let token = first.SecretID;
  const agent = agentOf(() => token);
  const services = new ConsulServices(agent, {
    clock: systemClock,
    log: nullLogger,
    logins: { login: async () => ({}) },
  });
  t.after(async () => {
    await services.stop();
    agent.close();
  });
  interface Instance {
    readonly Service: { readonly Tags: readonly string[]; readonly Port: number; readonly Meta: object };
    readonly Checks: readonly { readonly Name: string; readonly Status: string }[];
  }
  const passing = async (): Promise<readonly Instance[]> =>
    (await consul.get('health/service/web?passing')) as readonly Instance[];
  const { allocId, services: offered } = planned(await listening(t));
  await services.start();
  services.set(allocId, offered);
  const checks = offered[0]?.checks ?? [];
  const [up, inside] = checks;
  assert.ok(up && inside);

  await t.test("are discoverable once both Consul's and Serai's checks pass", async () => {
    // The outcome is unknown until the check is registered.
    await until(async () => (await services.outcome(up).catch(() => undefined))?.status === 'passing');
    assert.deepEqual(await passing(), [], 'the script has not said anything yet');
    await services.report(inside, { status: 'passing', output: 'fine' });
    const [found] = await until(async () => (await passing()).length > 0 && (await passing()));
    assert.deepEqual(found?.Service.Tags, ['v1']);
    assert.deepEqual(found?.Service.Meta, { team: 'a', 'external-source': 'nomad' });
    assert.deepEqual(found?.Checks.map(({ Name }) => Name).sort(), ['Serf Health Status', 'inside', 'up']);
  });

  await t.test('are not discoverable while unhealthy', async () => {
    await services.report(inside, { status: 'critical', output: 'ill' });
    await until(async () => (await passing()).length === 0);
  });

  await t.test("keep reporting their health after the agent's token is replaced", async () => {
    token = consul.token;
    await consul.put(`acl/token/${first.AccessorID}`, { ServiceIdentities: [] });
    // Starts the next comparison early.
    services.set(allocId, offered);
    await until(async () => {
      await services.report(inside, { status: 'passing', output: 'fine' });
      return (await passing()).length > 0;
    });
  });

  await t.test('are deregistered when the allocation no longer provides them', async () => {
    services.set(allocId, []);
    await services.untilRemoved(allocId, new AbortController().signal);
    assert.deepEqual(await consul.get('agent/services'), {});
  });

  await t.test('a denied registration names the missing permission', async () => {
    const other = agentOf(() => '');
    t.after(() => other.close());
    await assert.rejects(other.call('PUT', 'agent/service/register', { Name: 'x' }), /service:write/);
  });
});

// SPDX-License-Identifier: MPL-2.0
// Tests a Nomad region and a Serai region with one server each. The first region is authoritative for policies, global
// tokens and namespaces.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { eventually } from '../../stage/program.ts';
import { gossipKey } from '../../stage/two-servers.ts';
import { NomadCluster, portOf, waitTimeoutMs } from '../takeover/nomad-cluster.ts';
import { AgentApi } from './agent-api.ts';
import { managed, managementSecret, type Scene } from './clients.ts';

const slots = { first: 0, second: 1 } as const;

const blocks = (region: keyof typeof slots, more: { server?: string; acl?: string } = {}): string => `
region = "${region}"
server {
  enabled              = true
  bootstrap_expect     = 1
  authoritative_region = "first"
  encrypt              = "${gossipKey}"
  ${more.server ?? ''}
}
acl {
  enabled = true
  ${more.acl ?? ''}
}
`;

export async function sharedAcls(t: TestContext, { nomad, directory, kind }: Scene): Promise<void> {
  const agents = new NomadCluster(nomad, directory);
  t.after(() => agents.end());
  const start = (name: keyof typeof slots, program: Scene['kind'], text: string): void =>
    agents.start(name, program, ['agent', `-config=${agents.configure(name, slots[name], text)}`]);
  // Nomad's servers look up tokens by their secrets.
  start('first', kind, blocks('first', kind === 'serai' ? { acl: 'token_secrets_readable = true' } : {}));
  const first = await managed(portOf(slots.first, 'http'));
  await first.put('/v1/namespace/shared', { Name: 'shared', Description: 'of all regions' });
  await first.put('/v1/acl/policy/readers', {
    Name: 'readers',
    Rules: 'namespace "*" {\n policy = "read"\n}',
  });
  const { SecretID: secret, AccessorID: id } = await first.put<Record<'SecretID' | 'AccessorID', string>>(
    '/v1/acl/token',
    { Name: 'reader', Type: 'client', Global: true, Policies: ['readers'] },
  );
  const join = `server_join {\n    retry_join = ["127.0.0.1:${portOf(slots.first, 'serf')}"]\n  }`;
  const follower = kind === 'nomad' ? 'serai' : 'nomad';
  start(
    'second',
    follower,
    blocks('second', { server: join, acl: `replication_token = "${managementSecret}"` }),
  );
  const port = portOf(slots.second, 'http');
  const [second, reader] = [managementSecret, secret].map((token) => new AgentApi(port, token));
  assert.ok(second && reader);

  await t.test(
    "the authoritative region's tokens, policies and namespaces apply in the other region",
    async () => {
      const policies = await eventually('the token has come', waitTimeoutMs, async () => {
        const { Policies } = await reader.get<{ readonly Policies: readonly string[] }>('/v1/acl/token/self');
        return (await reader.statusOf('/v1/jobs')) === 200 ? Policies : undefined;
      });
      assert.deepEqual(policies, ['readers']);
      assert.equal(await reader.statusOf('/v1/nodes'), 403);
      const { Description } = await eventually('the namespace has come', waitTimeoutMs, () =>
        second.get<{ readonly Description: string }>('/v1/namespace/shared'),
      );
      assert.equal(Description, 'of all regions');
    },
  );

  await t.test('ACL writes to the other region are forwarded to the authoritative region', async () => {
    await second.put('/v1/acl/policy/late', { Name: 'late', Rules: 'node {\n policy = "read"\n}' });
    assert.equal(await first.statusOf('/v1/acl/policy/late'), 200);
    await eventually('it has come back', waitTimeoutMs, () => second.get('/v1/acl/policy/late'));
  });

  await t.test('a deleted token stops working in every region', async () => {
    await first.delete(`/v1/acl/token/${id}`);
    await eventually(
      'it is refused',
      waitTimeoutMs,
      async () => (await reader.statusOf('/v1/jobs')) === 403 || undefined,
    );
  });
}

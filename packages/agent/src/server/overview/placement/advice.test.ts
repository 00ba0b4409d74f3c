// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { newBackupSource, updateBackupSource } from '#state';
import { mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { dataAdvice } from './advice.ts';

const room = { free: 0, ways: [], obstacles: [] };
const up = 'serai compose -namespace=default -p shop up';
const spare = mockNode({ Name: 'spare' });

/** A service's data: a Docker volume with the ID of its node, a host path, or nothing. */
type Data = { readonly volume?: string; readonly on?: string; readonly path?: string };

/** Explains the first of a project's services, which are all tied to one node. */
async function explain(
  t: TestContext,
  services: readonly Data[],
  { tiedTo = 'gone', showsNodes = true, isRestored = true } = {},
) {
  const cluster = await TestCluster.start(t);
  const TaskGroups = services.map(({ volume, path }, at) => {
    const mount = volume ? [{ type: 'volume', source: volume, target: '/data' }] : [];
    const Config = { image: 'db', mount, volumes: path ? [`${path}:/files:ro`] : [] };
    return mockTaskGroup({
      Name: `service-${at}`,
      Count: 1,
      Meta: { compose_host: 'old' },
      Constraints: [{ LTarget: '${node.unique.id}', Operand: '=', RTarget: tiedTo }],
      Tasks: [mockTask({ Driver: 'docker', Config })],
    });
  });
  const job = mockJob({ ID: 'shop', Meta: { compose_project: 'shop' }, TaskGroups });
  await cluster.server.context.writes.write('test', (tx) => {
    tx.put('nodes', spare);
    tx.put('jobs', job);
    for (const { volume: Name, on: NodeID } of services)
      if (Name && NodeID) {
        const row = newBackupSource({ ID: Name, Kind: 'docker', Namespace: 'default', Name, NodeID });
        updateBackupSource(tx, row, () => ({ Generation: isRestored ? 1 : 0 }));
      }
  });
  return dataAdvice({ state: cluster.state, job, group: TaskGroups[0] ?? assert.fail() }, room, showsNodes);
}

const restored = { volume: 'rows', on: spare.ID };

test("a service whose node has left is sent to the node with its project's volumes", async (t) => {
  for (const services of [[restored], [{}, restored], [restored, { path: 'secrets/password' }]])
    assert.equal((await explain(t, services))?.command, `${up} -hostname=spare`);
});

for (const [what, data] of [
  ['a volume on the node that has left', { volume: 'uploads', on: 'gone' }],
  ['a volume that the servers have no record of', { volume: 'uploads' }],
  ['a read-only host path', { path: '/srv/uploads' }],
] as const)
  test(`no node is suggested while another service has ${what}`, async (t) => {
    const advice = await explain(t, [restored, data]);
    assert.equal(advice?.command, `${up} -hostname=<host name>`);
    assert.match(advice.next, /a node that has rows, \S*uploads, /);
  });

test('no node is suggested for a copy that the project left behind', async (t) => {
  const advice = await explain(t, [restored], { isRestored: false });
  assert.equal(advice?.command, `${up} -hostname=<host name>`);
});

test('a project without data may go to any node', async (t) => {
  const services = [
    {},
    { path: '/var/run/docker.sock' },
    { path: '/usr/share/zoneinfo' },
    { path: 'local/a.conf' },
  ];
  assert.match((await explain(t, services))?.next ?? '', /^choose another node/);
});

test('the advice names at most ten volumes (maxNamedSources)', async (t) => {
  const services = Array.from({ length: 12 }, (_, at) => ({ volume: `v${at}` }));
  assert.match((await explain(t, services))?.next ?? '', /v9 and 2 more, /);
});

test("a token that can't read nodes is not told where the volumes are", async (t) => {
  const advice = await explain(t, [restored], { showsNodes: false });
  assert.match(advice?.why ?? '', /has left the cluster/);
  assert.doesNotMatch(JSON.stringify(advice), /spare/);
});

test('a service whose node is still in the cluster gets no such advice', async (t) => {
  assert.equal(await explain(t, [restored], { tiedTo: spare.ID }), undefined);
});

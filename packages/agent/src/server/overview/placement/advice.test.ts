// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { newBackupSource, updateBackupSource } from '#state';
import { mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { dataAdvice } from './advice.ts';

const room = { free: 0, ways: [], obstacles: [] };
const up = 'serai compose -namespace=default -p shop up';
const spare = mockNode({ Name: 'spare' });

/** Explains a project's service that is tied to one node, and whose Docker volume is on another or the same. */
async function explain(t: TestContext, { tiedTo = 'gone', volumeOn = 'gone', showsNodes = true }) {
  const cluster = await TestCluster.start(t);
  const Config = { image: 'db', mount: [{ type: 'volume', source: 'rows', target: '/data' }] };
  const group = mockTaskGroup({
    Count: 1,
    Meta: { compose_host: 'old' },
    Constraints: [{ LTarget: '${node.unique.id}', Operand: '=', RTarget: tiedTo }],
    Tasks: [mockTask({ Driver: 'docker', Config })],
  });
  const job = mockJob({ ID: 'shop', Meta: { compose_project: 'shop' }, TaskGroups: [group] });
  const row = newBackupSource({
    ID: 'v',
    Kind: 'docker',
    Namespace: 'default',
    Name: 'rows',
    NodeID: volumeOn,
  });
  await cluster.server.context.writes.write('test', (tx) => {
    tx.put('nodes', spare);
    tx.put('jobs', job);
    updateBackupSource(tx, row, () => ({}));
  });
  return dataAdvice({ state: cluster.state, job, group }, room, showsNodes);
}

test('a service whose node has left is sent to the node with its volumes', async (t) => {
  assert.equal((await explain(t, { volumeOn: spare.ID }))?.command, `${up} -hostname=spare`);
});

test('no node is suggested while the volumes are on the one that has left', async (t) => {
  const advice = await explain(t, {});
  assert.equal(advice?.command, `${up} -hostname=<node>`);
  assert.match(advice.next, /restore or copy/);
});

test("a token that can't read nodes is not told where the volumes are", async (t) => {
  const advice = await explain(t, { volumeOn: spare.ID, showsNodes: false });
  assert.match(advice?.why ?? '', /has left the cluster/);
  assert.doesNotMatch(JSON.stringify(advice), /spare/);
});

test('a service whose node is still in the cluster gets no such advice', async (t) => {
  assert.equal(await explain(t, { tiedTo: spare.ID, volumeOn: spare.ID }), undefined);
});

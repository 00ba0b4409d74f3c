// SPDX-License-Identifier: MPL-2.0
// Tests the commands that change the cluster network against a server.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Mesh_ApplyIntentions,
  MeshIntention,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Network_Join,
  NetworkResource,
  Node_UpdateStatus,
} from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal, mockJob, mockService, mockTask, mockTaskGroup, TestCluster, testHttp } from '#testing';
import { dispatch } from '../run.ts';

/** Starts a server. `warningsOf` runs a command that must have an exit code, and returns its standard error. */
async function start(t: TestContext) {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const warningsOf = async (line: string, expected = 0): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(line.split(' '), {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
      cwd: '/',
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: async () => '',
      readBytes: async () => Buffer.alloc(0),
      stdinIsPiped: false,
    });
    assert.equal(code, expected, `${line}: ${ui.err}`);
    return ui.err;
  };
  return { cluster, warningsOf };
}

test('a denial that would not be enforced is rejected with the reason', async (t) => {
  const { cluster, warningsOf } = await start(t);
  const Namespaces = ['staging', 'prod'].map((Name) => make(Namespace, { Name }));
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces });
  const register = (namespace: string, names: string[], Networks: string[] = []) => {
    const group = mockTaskGroup({
      Networks: [make(NetworkResource, { Mode: 'cluster', Networks })],
      Services: names.map((Name) => mockService({ Name, PortLabel: '80', Checks: null })),
      Tasks: [mockTask({ Services: null })],
    });
    return cluster.register(mockJob({ ID: names.join('-'), Namespace: namespace, TaskGroups: [group] }));
  };
  await register('staging', ['web', 'web-metrics']);
  await register('staging', ['worker']);
  await register('prod', ['db']);
  await register('prod', ['cache', 'cache-metrics']);
  await register('prod', ['admin'], ['office']);

  assert.equal(await warningsOf('mesh allow staging/* prod/*'), '');
  assert.equal(await warningsOf('mesh deny staging/worker prod/db'), '');
  assert.match(
    await warningsOf('mesh deny staging/web prod/db', 1),
    /staging\/web still reaches prod\/db.*staging\/web-metrics => prod\/db is allowed/,
  );
  assert.match(
    await warningsOf('mesh deny staging/* prod/cache', 1),
    /staging\/worker still reaches prod\/cache.*staging\/worker => prod\/cache-metrics is allowed/,
  );
  assert.match(
    await warningsOf('mesh deny prod/cache prod/db', 1),
    /prod\/cache still reaches prod\/db.*networks/,
  );
  assert.equal(await warningsOf('mesh deny prod/admin prod/db'), '');
  await assert.rejects(
    register('prod', ['admin']),
    /no longer be enforced: prod\/admin still reaches prod\/db/,
  );
  await register('prod', ['admin'], ['lab']);
  await register('prod', ['tool']);
  await register('prod', ['tool'], ['lab']);
  assert.equal(await warningsOf('mesh deny prod/tool prod/db'), '');
  assert.match(await warningsOf('job revert -detach -namespace=prod tool 0', 1), /no longer be enforced/);

  const Services = [mockService({ Name: 'plain', PortLabel: '', Checks: null })];
  const TaskGroups = [mockTaskGroup({ Services, Tasks: [mockTask({ Services: null })] })];
  await cluster.register(mockJob({ ID: 'plain', Namespace: 'prod', TaskGroups }));
  assert.match(await warningsOf('mesh deny prod/db prod/plain', 1), /nothing guards it/);

  // Consul's API, "serai apply" and Git sources write through these.
  const Intentions = [
    make(MeshIntention, { SourceName: 'prod/cache', DestinationName: 'prod/db', Action: 'deny' }),
  ];
  for (const Mode of ['create', 'replace'])
    await assert.rejects(
      cluster.call(Mesh_ApplyIntentions, { Mode, Destination: 'prod/db', Intentions }),
      /can't be enforced/,
    );
  const denied = () =>
    [...cluster.state.list('meshIntentions')]
      .filter(({ Action }) => Action === 'deny')
      .map(({ SourceName }) => SourceName)
      .sort();
  assert.deepEqual(denied(), ['admin', 'tool', 'worker']);

  assert.match(await warningsOf('mesh deny */* */*', 2), /still reaches/);
  assert.deepEqual(denied(), ['*', 'admin', 'tool', 'worker']);
  assert.equal(await warningsOf('mesh remove staging/* prod/*'), '');
  assert.equal(await warningsOf('mesh deny staging/web prod/db'), '');
  assert.match(await warningsOf('mesh allow staging/web-metrics prod/db', 1), /no longer be enforced/);
  assert.equal(await warningsOf('mesh allow staging/web prod/db'), '');
});

test('a key rotation names the nodes that it cuts off', async (t) => {
  const { cluster, warningsOf } = await start(t);
  const { id: NodeID } = await cluster.addNode({ Name: 'attic' });
  const AuthToken = cluster.state.node(NodeID)?.SecretID ?? '';
  await cluster.call(Network_Join, { NodeID, AuthToken, PublicKey: `${'A'.repeat(43)}=` });
  assert.equal(await warningsOf('network configure -rotate-keys'), '');
  await cluster.call(Node_UpdateStatus, { NodeID, AuthToken, Status: 'down' });
  assert.match(await warningsOf('network configure -rotate-keys', 2), /attic.*cut off/);
});

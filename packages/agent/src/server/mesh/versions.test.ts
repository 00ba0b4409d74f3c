// SPDX-License-Identifier: MPL-2.0
// Tests which job version's `mesh_allow` applies to which instance during a canary deployment.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ACL_Bootstrap,
  Alloc_SignIdentities,
  type Allocation,
  ConsulConnect,
  ConsulSidecarService,
  Deployment_Fail,
  Mesh_Check,
  Mesh_Explain,
  Mesh_GetNodeView,
  Mesh_InitializeCA,
  Mesh_ListIntentions,
  make,
  NetworkResource,
  type ReplyOf,
  type RpcMethod,
  Service,
  ServiceRegistration,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_Upsert,
  UpdateStrategy,
} from '@serai/api';
import { must } from '#base';
import { meshInstanceKey, spiffeId } from '#mesh';
import { noAcls } from '#server';
import { mockJob, mockNode, TestCluster, TestState } from '#testing';
import { virtualServiceNames } from './versions.ts';

test("each instance follows its own job version's mesh_allow", async (t) => {
  const cluster = await TestCluster.start(t, {
    options: { catalog: true, acl: { ...noAcls, enabled: true } },
  });
  const root = must((await cluster.call(ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID;
  const call = <M extends RpcMethod>(method: M, args: object): Promise<ReplyOf<M>> =>
    cluster.call(method, { AuthToken: root, ...args } as never);
  const { Attributes, NodeResources } = mockNode();
  const Networks = [...(NodeResources?.Networks ?? []), make(NetworkResource, { Mode: 'bridge' })];
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...Attributes, 'mesh.builtin': 'true' },
    NodeResources: { ...must(NodeResources, 'resources'), Networks },
  });
  const asNode = { NodeID, AuthToken: cluster.state.node(NodeID)?.SecretID };
  const submit = async (allow: string, build: string, sidecarTags: string[] = []): Promise<void> => {
    const job = mockJob({ ID: 'app' });
    const Connect = make(ConsulConnect, {
      SidecarService: make(ConsulSidecarService, { Tags: sidecarTags }),
    });
    const TaskGroups = (job.TaskGroups ?? []).map((group) => ({
      ...group,
      Count: 1,
      Update: make(UpdateStrategy, {
        Stagger: 30e9,
        MaxParallel: 1,
        Canary: 1,
        HealthCheck: 'task_states',
        HealthyDeadline: 300e9,
      }),
      Networks: [make(NetworkResource, { Mode: 'bridge' })],
      Services: [
        make(Service, {
          Name: 'api',
          PortLabel: '9001',
          Provider: 'consul',
          Connect,
          Meta: { mesh_allow: allow },
        }),
      ],
      Tasks: (group.Tasks ?? []).map((task) => ({ ...task, Services: null, Env: { BUILD: build } })),
    }));
    await cluster.register({ ...job, TaskGroups }, { AuthToken: root });
    await cluster.advance(1_000);
  };
  const start = async (allow: string, build: string): Promise<Allocation> => {
    await submit(allow, build);
    const alloc = must(
      cluster.live('app').toSorted((a, b) => b.CreateIndex - a.CreateIndex)[0],
      'allocation',
    );
    const registration = make(ServiceRegistration, {
      ID: alloc.ID,
      ServiceName: 'api-sidecar-proxy',
      Namespace: 'default',
      NodeID,
      Datacenter: 'dc1',
      JobID: 'app',
      AllocID: alloc.ID,
      Address: '10.0.0.1',
      Port: 20_000,
      Mesh: { Service: 'api', ServiceID: '', Native: false },
    });
    await call(ServiceRegistration_Upsert, { ...asNode, Services: [registration] });
    return alloc;
  };
  const callersOf = async ({ ID: allocId }: Allocation): Promise<string[]> => {
    const { View } = await call(Mesh_GetNodeView, { ...asNode, AllocIDs: [allocId] });
    const table = View.Sources?.[meshInstanceKey({ allocId, identity: 'default/api' })] ?? {};
    return Object.keys(table).filter((source) => table[source]);
  };
  const explain = async (Source: string): Promise<string> => {
    const { Edge, Problems } = (await call(Mesh_Explain, { Source, Destination: 'api' })).Explanation;
    return `${Edge.Allowed} ${Problems?.find(({ Problem }) => Problem.startsWith('Some'))?.Problem ?? ''}`;
  };
  const listed = async () =>
    (await call(Mesh_ListIntentions, {})).Intentions?.map(({ SourceName }) => SourceName);

  const stable = await start('cli', '1');
  const canary = await start('other', '2');
  assert.deepEqual([await callersOf(stable), await callersOf(canary)], [['default/cli'], ['default/other']]);
  assert.match(await explain('cli'), /^true .*\(version 1 of job "app"\)/);
  assert.match(await explain('other'), /^true .*\(version 0 of job "app"\)/);
  assert.deepEqual(await listed(), ['cli', 'other']);

  const { TrustDomain } = (await call(Mesh_InitializeCA, {})).Trust;
  const ClientURI = spiffeId({ namespace: 'default', name: 'other' }, TrustDomain, 'dc1');
  const authorizes = async ({ ID: AllocID, Job }: Allocation): Promise<boolean> => {
    const Identities = [
      { AllocID, WorkloadIdentifier: Job?.TaskGroups?.[0]?.Tasks?.[0]?.Name, IdentityName: 'default' },
    ];
    const AuthToken = (await call(Alloc_SignIdentities, { ...asNode, Identities })).SignedIdentities?.[0]
      ?.JWT;
    return (await call(Mesh_Check, { AuthToken, Destination: 'api', ClientURI })).Allowed;
  };
  assert.deepEqual([await authorizes(stable), await authorizes(canary)], [false, true]);
  assert.equal((await call(Mesh_Check, { Destination: 'api', ClientURI })).Allowed, false);

  await call(Deployment_Fail, { DeploymentID: canary.DeploymentID });
  await call(ServiceRegistration_DeleteByID, { ID: canary.ID });
  assert.deepEqual(await callersOf(stable), ['default/cli']);
  assert.deepEqual(
    [await explain('cli'), await explain('other'), await listed()],
    ['true ', 'false ', ['cli']],
  );

  await submit('third', '1');
  assert.deepEqual(await callersOf(stable), ['default/third'], 'an in-place update applies');
  await assert.rejects(submit('cli', '1', ['ingress.host=a.example.com']), /no effect in sidecar_service/);
});

// maxVirtualServices
test('at most 512 services of a namespace get a virtual address, in alphabetical order', () => {
  const state = new TestState();
  const names = Array.from({ length: 513 }, (_, i) => `s${1_000 + i}`);
  state.write((tx) => {
    for (const [i, name] of names.toReversed().entries()) {
      const Mesh = { Service: name, ServiceID: '', Native: true };
      tx.put('services', make(ServiceRegistration, { ID: `${i}`, Namespace: 'default', Mesh }));
    }
  });
  assert.deepEqual(virtualServiceNames(state.snapshot, 'default'), names.slice(0, 512));
});

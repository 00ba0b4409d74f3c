// SPDX-License-Identifier: MPL-2.0
// Tests who can get which mesh certificate and change which intention, on a server with ACLs.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_UpsertPolicies,
  ACL_UpsertTokens,
  ACLPolicy,
  ACLToken,
  Alloc_SignIdentities,
  Catalog_Register,
  CatalogACL_Apply,
  CatalogNode,
  CatalogPolicy,
  CatalogService,
  CatalogToken,
  ConsulConnect,
  decode,
  Mesh_ApplyIntentions,
  Mesh_Check,
  Mesh_Explain,
  Mesh_GetCA,
  Mesh_GetNodeView,
  Mesh_GetTrust,
  Mesh_InitializeCA,
  Mesh_ListIntentions,
  Mesh_ReadIntentions,
  Mesh_Report,
  Mesh_SignAlloc,
  Mesh_SignService,
  Mesh_UpdateCA,
  Mesh_WriteIntentions,
  MeshIntention,
  MeshTraffic,
  make,
  Namespace,
  Namespace_DeleteNamespaces,
  Namespace_UpsertNamespaces,
  NetworkResource,
  type ReplyOf,
  type RpcMethod,
  Service,
} from '@serai/api';
import { must } from '#base';
import { certificateRequest, newKey } from '#pki';
import { noAcls } from '#server';
import { mockJob, mockNode, TestCluster } from '#testing';

const denied = { code: 'denied' };

test('mesh identities and intentions belong to namespaces', async (t) => {
  const cluster = await TestCluster.start(t, {
    options: { catalog: true, acl: { ...noAcls, enabled: true } },
  });
  const root = must((await cluster.call(ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID;
  const call = <M extends RpcMethod>(method: M, args: object): Promise<ReplyOf<M>> =>
    cluster.call(method, { AuthToken: root, ...args } as never);
  const addNode = async (Attributes = mockNode().Attributes) =>
    must(await cluster.addNode({ Attributes }).then(({ id }) => cluster.state.node(id)), 'node');
  const node = await addNode({ ...mockNode().Attributes, 'mesh.builtin': 'true' });
  const other = await addNode();
  await call(Namespace_UpsertNamespaces, {
    Namespaces: ['red', 'blue'].map((Name) => make(Namespace, { Name })),
  });
  const job = mockJob({ ID: 'app', Namespace: 'red' });
  const Services = [
    make(Service, {
      Name: 'api',
      Provider: 'consul',
      Connect: make(ConsulConnect, { Native: true }),
      Meta: { mesh_allow: 'web' },
    }),
  ];
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, Count: 1, Services }));
  await cluster.register({ ...job, TaskGroups }, { AuthToken: root });
  await cluster.settle();
  const alloc = must(cluster.state.allocsByJob('red', 'app')[0], 'allocation');
  const Identities = [
    { AllocID: alloc.ID, WorkloadIdentifier: TaskGroups[0]?.Tasks?.[0]?.Name, IdentityName: 'default' },
  ];
  const task = must(
    (await call(Alloc_SignIdentities, { Identities, AuthToken: node.SecretID })).SignedIdentities?.[0],
    'identity',
  ).JWT;
  await call(ACL_UpsertPolicies, {
    Policies: [make(ACLPolicy, { Name: 'blue', Rules: 'namespace "blue" { policy = "write" }' })],
  });
  const blue = must(
    (await call(ACL_UpsertTokens, { Tokens: [make(ACLToken, { Type: 'client', Policies: ['blue'] })] }))
      .Tokens?.[0],
    'token',
  ).SecretID;
  const Rules =
    'service_prefix "" { policy = "write" } service "db" { policy = "read" intentions = "write" }';
  const { Policy } = await call(CatalogACL_Apply, {
    Op: 'set',
    Policy: make(CatalogPolicy, { Name: 'all', Rules }),
  });
  const Token = make(CatalogToken, { Policies: [{ ID: Policy?.ID ?? '', Name: '' }] });
  const consul = must((await call(CatalogACL_Apply, { Op: 'set', Token })).Token?.SecretID, 'token');
  const RequestPEM = await certificateRequest(newKey(), 'blue/api');
  const sign = async (AuthToken: string, Name: string) =>
    (await call(Mesh_SignService, { AuthToken, Name, RequestPEM })).Leaf;
  const allow = (AuthToken: string, SourceName: string, DestinationName: string) =>
    call(Mesh_ApplyIntentions, {
      AuthToken,
      Mode: 'upsert',
      Intentions: [make(MeshIntention, { SourceName, DestinationName, Action: 'allow' })],
    });
  const isAllowed = async (Source: string, Destination: string) =>
    (await call(Mesh_Check, { Source, Destination })).Allowed;

  await t.test('an anonymous caller does not even create the CA', async () => {
    assert.equal((await call(Mesh_InitializeCA, { AuthToken: '' })).Trust.TrustDomain, '');
  });

  await t.test('a node gets certificates and rules only for its own allocations', async () => {
    const signAlloc = ({ ID, SecretID }: typeof node, Name: string) =>
      call(Mesh_SignAlloc, { NodeID: ID, AuthToken: SecretID, AllocID: alloc.ID, Name, RequestPEM });
    const { CertificatePEM } = (await signAlloc(node, 'api')).Leaf;
    assert.match(
      new X509Certificate(CertificatePEM).subjectAltName ?? '',
      /^URI:spiffe:\/\/[\w-]+\.consul\/ns\/red\/dc\/dc1\/svc\/api$/,
    );
    await assert.rejects(signAlloc(node, 'db'), denied);
    await assert.rejects(signAlloc(other, 'api'), denied);
    await assert.rejects(sign(node.SecretID, 'default/api'), denied);
    const { View } = await call(Mesh_GetNodeView, {
      NodeID: other.ID,
      AuthToken: other.SecretID,
      AllocIDs: [alloc.ID],
    });
    assert.deepEqual([View.Sources, View.Endpoints], [{}, {}]);
  });

  await t.test("no token or task gets another namespace's identity", async () => {
    assert.match((await sign(task, 'api')).URI, /ns\/red\//);
    assert.match((await sign(blue, 'blue/api')).URI, /ns\/blue\//);
    assert.match((await sign(consul, 'api')).URI, /ns\/default\//);
    for (const [token, name] of [
      [task, 'web'],
      [task, 'blue/api'],
      [blue, 'red/api'],
      [blue, 'api'],
      [consul, 'red/api'],
      [consul, 'db'],
      ['', 'api'],
    ] as const) {
      await assert.rejects(sign(token, name), denied, name);
      await assert.rejects(call(Mesh_GetTrust, { AuthToken: token, Service: name }), denied, name);
    }
    await assert.rejects(call(Mesh_UpdateCA, { AuthToken: blue, Rotate: true }), denied);
  });

  await t.test('the main API requires a token, and authorizes before it validates', async () => {
    const Intentions = [make(MeshIntention, { SourceName: 'web', DestinationName: 'no name' })];
    const asBlue = { AuthToken: blue, Namespace: 'blue' };
    for (const [method, args] of [
      [Mesh_Explain, { Source: 'no name', Destination: 'api' }],
      [Mesh_WriteIntentions, { Mode: 'upsert', Intentions }],
      [Mesh_WriteIntentions, { Mode: 'unknown' }],
    ] as const) {
      await assert.rejects(call(method, { ...args, ...asBlue }), { code: 'invalid' });
      await assert.rejects(call(method, { ...args, ...asBlue, Namespace: 'red' }), denied);
    }
    assert.deepEqual(
      (await call(Mesh_GetCA, asBlue)).Trust,
      (await call(Mesh_GetTrust, { AuthToken: '' })).Trust,
    );
    for (const method of [Mesh_GetCA, Mesh_ReadIntentions])
      for (const AuthToken of ['', consul]) await assert.rejects(call(method, { AuthToken }), denied);
    const count = async (args: object) => (await call(Mesh_ReadIntentions, args)).Intentions?.length;
    assert.deepEqual(
      [
        await count({ Namespace: 'red' }),
        await count({ Namespace: '*' }),
        await count({ Namespace: 'blue' }),
      ],
      [1, 1, 0],
    );
    assert.equal(await count({ ...asBlue, Namespace: '*' }), 0);
  });

  await t.test('a denial by a native service is explained as its own responsibility', async () => {
    const { Explanation } = await call(Mesh_Explain, { Source: 'blue/web', Destination: 'red/api' });
    assert.match(Explanation.Problems?.[0]?.Problem ?? '', /red\/api is a native service/);
  });

  await t.test('a transparent proxy needs no upstream for a service whose job is not running', async () => {
    const Connect = decode(ConsulConnect, { SidecarService: { Proxy: { TransparentProxy: {} } } });
    const groups = TaskGroups.map((group) => ({
      ...group,
      Networks: [make(NetworkResource, { Mode: 'bridge' })],
      Services: [make(Service, { Name: 'transparent', Provider: 'consul', Connect })],
      Tasks: (group.Tasks ?? []).map((each) => ({ ...each, Services: null })),
    }));
    await cluster.register({ ...job, ID: 'transparent', TaskGroups: groups }, { AuthToken: root });
    const problems = async (Destination: string): Promise<string> =>
      JSON.stringify(
        (await call(Mesh_Explain, { Source: 'red/transparent', Destination })).Explanation.Problems,
      );
    assert.doesNotMatch(await problems('red/stopped'), /has no upstream/);
    assert.match(await problems('blue/stopped'), /has no upstream/);
  });

  await t.test(
    'a caller outside jobs is not reported as missing once it is registered or has connected',
    async () => {
      const sourceProblems = async (Source: string): Promise<string> =>
        ((await call(Mesh_Explain, { Source, Destination: 'red/api' })).Explanation.Problems ?? [])
          .map(({ Problem }) => Problem)
          .filter((problem) => problem.includes(Source))
          .join();
      await call(Catalog_Register, {
        Node: make(CatalogNode, { Node: 'outside', Address: '192.0.2.1' }),
        Service: make(CatalogService, {
          Kind: 'connect-proxy',
          ID: 'proxy',
          Service: 'proxy',
          Port: 7003,
          Proxy: { DestinationServiceName: 'registered' },
        }),
      });
      const Traffic = [
        ['default/connected', 'inbound'],
        ['default/stopped', 'inbound'],
        ['default/stopped', 'outbound'],
      ].map(([Source = '', Direction = '']) =>
        make(MeshTraffic, { Source, Direction, Destination: 'red/api', Connections: 1 }),
      );
      await call(Mesh_Report, { NodeID: node.ID, AuthToken: node.SecretID, Allocations: 1, Traffic });
      for (const source of ['default/registered', 'default/connected'])
        assert.equal(await sourceProblems(source), '');
      for (const source of ['default/stopped', 'default/mistyped'])
        assert.match(await sourceProblems(source), /No running job/);
    },
  );

  await t.test("only the destination's namespace decides who may call it", async () => {
    assert.deepEqual(
      [await isAllowed('red/web', 'red/api'), await isAllowed('blue/web', 'red/api')],
      [true, false],
    );
    for (const [token, destination] of [
      [blue, 'red/api'],
      [blue, '*/*'],
      [task, 'red/api'],
      [consul, 'api'],
      [consul, '*'],
      [consul, 'red/db'],
      ['', 'db'],
    ] as const)
      await assert.rejects(allow(token, 'blue/web', destination), denied, destination);
    await allow(consul, 'blue/web', 'db');
    await assert.rejects(allow(root, 'web', 'api_ns_red'), /write "red\/api"/);
    const [stored] = (await allow(root, 'default/web', 'red/api')).Intentions ?? [];
    const moved = { ...must(stored, 'intention'), DestinationNS: 'blue' };
    for (const Mode of ['update', 'delete'])
      await assert.rejects(
        call(Mesh_ApplyIntentions, { AuthToken: blue, Mode, Intentions: [moved] }),
        denied,
      );
    const { Intentions } = await call(Mesh_ListIntentions, { AuthToken: blue });
    assert.deepEqual(
      Intentions?.map(({ DestinationName }) => DestinationName),
      ['db'],
    );
    await call(Namespace_DeleteNamespaces, { Namespaces: ['blue'] });
    assert.equal(await isAllowed('blue/web', 'db'), false);
  });

  await t.test(
    'a rotation keeps the old root until its certificates have expired, unless it is forced',
    async () => {
      const rootsAfter = async (change: object) => (await call(Mesh_UpdateCA, change)).Trust;
      const before = await rootsAfter({ LeafTTL: 60e9 });
      const { Roots } = await rootsAfter({ Rotate: true });
      assert.ok(Date.parse(Roots?.[0]?.RetiresAt ?? '') >= cluster.clock.nowMs() + 71 * 3_600_000);
      assert.equal((await sign(task, 'api')).CertificatePEM.match(/BEGIN/g)?.length, 2);
      const forced = await rootsAfter({ Rotate: true, Force: true });
      assert.deepEqual(
        [forced.Roots?.length, forced.Generation, forced.TrustDomain],
        [1, 1, before.TrustDomain],
      );
      const [shortLived] = (await rootsAfter({ Rotate: true })).Roots ?? [];
      assert.ok(Date.parse(shortLived?.RetiresAt ?? '') < cluster.clock.nowMs() + 3_600_000);
    },
  );
});

test('check-and-set fails after a destination has lost a source', async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'red' })] });
  const Intentions = ['red/web', 'web'].map((SourceName) =>
    make(MeshIntention, { SourceName, Action: 'allow' }),
  );
  const entry = { Mode: 'replace', Destination: 'db', Intentions };
  const removals: ((row: MeshIntention) => Promise<unknown>)[] = [
    (row) => cluster.call(Mesh_ApplyIntentions, { Mode: 'delete', Intentions: [row] }),
    (row) =>
      cluster.call(Mesh_ApplyIntentions, {
        Mode: 'update',
        Intentions: [{ ...row, DestinationName: 'other' }],
      }),
    () => cluster.call(Namespace_DeleteNamespaces, { Namespaces: ['red'] }),
  ];
  for (const remove of removals) {
    const row = must((await cluster.call(Mesh_ApplyIntentions, entry)).Intentions?.[0], 'intention');
    await remove(row);
    const stale = await cluster.call(Mesh_ApplyIntentions, { ...entry, CheckIndex: row.ModifyIndex });
    assert.equal(stale.Applied, false);
  }
});

test('the servers can fix the trust domain, or disable the mesh', async (t) => {
  const clusterId = '11111111-2222-3333-4444-555555555555';
  const start = (enabled: boolean) =>
    TestCluster.start(t, { options: { catalog: true, mesh: { enabled, clusterId } } });
  assert.equal(
    (await (await start(true)).call(Mesh_InitializeCA, {})).Trust.TrustDomain,
    `${clusterId}.consul`,
  );
  const off = await start(false);
  const RequestPEM = await certificateRequest(newKey(), 'api');
  await assert.rejects(off.call(Mesh_GetTrust, {}), /Connect must be enabled/);
  await assert.rejects(off.call(Mesh_SignService, { Name: 'api', RequestPEM }), /Connect must be enabled/);
  const job = mockJob();
  const Services = [
    make(Service, { Name: 'api', Provider: 'consul', Connect: make(ConsulConnect, { Native: true }) }),
  ];
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, Services }));
  await assert.rejects(off.register({ ...job, TaskGroups }), /catalog.connect.enabled = false/);
});

// maxMeshRoots
test('the mesh trusts at most five roots, after which only a forced rotation succeeds', async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: true } });
  const rotate = async (Force = false) =>
    (await cluster.call(Mesh_UpdateCA, { Rotate: true, Force })).Trust.Roots?.length;
  for (const roots of [2, 3, 4, 5]) assert.equal(await rotate(), roots);
  await assert.rejects(rotate(), /trusts 5 roots already/);
  assert.equal(await rotate(true), 1);
});

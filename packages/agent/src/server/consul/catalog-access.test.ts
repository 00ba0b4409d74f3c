// SPDX-License-Identifier: MPL-2.0
// What tasks and tokens read in the catalog of a server with ACLs, and what they are denied.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_UpsertPolicies,
  ACL_UpsertTokens,
  ACLPolicy,
  ACLToken,
  Alloc_SignIdentities,
  type Allocation,
  Catalog_Deregister,
  Catalog_ListChecks,
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_NodeServices,
  Catalog_Register,
  Catalog_ServiceInstances,
  CatalogACL_Apply,
  CatalogACL_Explain,
  CatalogNode,
  CatalogPolicy,
  CatalogService,
  type CatalogTask,
  CatalogToken,
  Job_Deregister,
  Job_Validate,
  JobACL,
  KVS_Apply,
  KVS_Read,
  KvPair,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  type ReplyOf,
  type RpcMethod,
  Service,
  ServiceRegistration_DeleteByID,
  ServiceRegistration_Upsert,
  Txn_Apply,
} from '@serai/api';
import { must } from '#base';
import { noAcls } from '#server';
import { updateAllocsFromClient } from '#state';
import { mockJob, mockRegistration, mockTaskGroup, TestCluster } from '#testing';
import { withCatalogRegion } from './datacenters.ts';

const readsAll = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';
const denied = (message: RegExp) => ({ code: 'denied', message });

/** A cluster in which the namespaces `red` and `blue` each run a job `app`. */
async function setUp(t: TestContext, { acls = true } = {}) {
  const cluster = await TestCluster.start(t, {
    options: { catalog: true, acl: { ...noAcls, enabled: acls } },
  });
  const root = acls ? must((await cluster.call(ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID : '';
  const call = <M extends RpcMethod>(method: M, args: object): Promise<ReplyOf<M>> =>
    cluster.call(method, { AuthToken: root, ...args } as never);
  const node = must(await cluster.addNode().then(({ id }) => cluster.state.node(id)), 'node');

  const register = async (alloc: Allocation, ServiceName: string, Port: number, tag = alloc.Namespace) => {
    const Services = [mockRegistration(alloc, { ServiceName, Port, Provider: 'consul', Tags: [tag] })];
    await call(ServiceRegistration_Upsert, { Services, AuthToken: node.SecretID });
    await cluster.settle();
  };
  const start = async (name: string) => {
    await call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: name })] });
    const job = mockJob({ ID: 'app', Namespace: name });
    const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, Count: 1 }));
    await cluster.register({ ...job, TaskGroups }, { AuthToken: root });
    await cluster.settle();
    const alloc = must(cluster.state.allocsByJob(name, 'app')[0], 'allocation');
    const WorkloadIdentifier = TaskGroups[0]?.Tasks?.[0]?.Name;
    const Identities = [{ AllocID: alloc.ID, WorkloadIdentifier, IdentityName: 'default' }];
    const signed = await call(Alloc_SignIdentities, { Identities, AuthToken: node.SecretID });
    const Identity = must(signed.SignedIdentities?.[0], 'identity').JWT;
    /** Returns the fields of a request for this task. */
    const as = (task: Partial<CatalogTask> = {}, AuthToken = '') => ({
      AuthToken,
      Task: { Identity, Namespace: name, ServiceNamespace: '', ...task },
    });
    return { alloc, as };
  };
  const red = await start('red');
  const blue = await start('blue');
  await register(red.alloc, 'db', 1);
  await register(blue.alloc, 'db', 2);
  await register(blue.alloc, 'cache', 3);

  const apply = (object: object, Op = 'set') => call(CatalogACL_Apply, { Op, ...object });
  const policy = async (Name: string, Rules: string) =>
    (await apply({ Policy: make(CatalogPolicy, { Name, Rules }) })).Policy;
  return {
    cluster,
    root,
    node,
    call,
    register,
    red,
    blue,
    apply,
    policy,
    token: async (rules: string) => {
      const Policies = [{ ID: '', Name: must(await policy('agent', rules), 'policy').Name }];
      return must((await apply({ Token: make(CatalogToken, { Policies }) })).Token, 'token');
    },
    regionToken: async (Name: string, Rules: string) => {
      await call(ACL_UpsertPolicies, { Policies: [make(ACLPolicy, { Name, Rules })] });
      const Tokens = [make(ACLToken, { Type: 'client', Policies: [Name] })];
      return must((await call(ACL_UpsertTokens, { Tokens })).Tokens?.[0], 'token');
    },
    names: async (args: object) => Object.keys((await call(Catalog_ListServices, args)).Services ?? {}),
    ports: async (ServiceName: string, args: object) => {
      const { Instances } = await call(Catalog_ServiceInstances, { ServiceName, ...args });
      return (Instances ?? []).map(({ Service }) => Service.Port).sort();
    },
    registerOutside: (name: string, Port: number) =>
      call(Catalog_Register, {
        Node: make(CatalogNode, { Node: 'outside', Address: '192.0.2.1' }),
        Service: make(CatalogService, { ID: name, Service: name, Port }),
      }),
    put: (Key: string) => call(KVS_Apply, { Op: 'set', Pair: make(KvPair, { Key, Value: 'eA==' }) }),
    keys: async (Key: string, args: object, Recurse = false) =>
      ((await call(KVS_Read, { Key, Recurse, ...args })).Pairs ?? []).map((pair) => pair.Key),
  };
}

test("a task finds the services of its namespace, and not another namespace's", async (t) => {
  const { call, ports, red, blue } = await setUp(t);
  assert.deepEqual(await ports('db', red.as()), [1]);
  assert.deepEqual(await ports('db', blue.as()), [2]);
  assert.deepEqual(await ports('cache', red.as()), [], 'as if it did not exist');
  const { Services, TaskScoped } = await call(Catalog_ListServices, red.as());
  assert.deepEqual([Services, TaskScoped], [{ db: ['red'] }, true]);
  assert.deepEqual(await ports('db', {}), [1], 'a token gets one namespace, never a mix');
});

test('the namespace comes from the verified identity, not from the client', async (t) => {
  const { ports, red, root, node } = await setUp(t);
  assert.deepEqual(await ports('db', red.as({ Namespace: 'blue' })), [1]);
  await assert.rejects(ports('db', red.as({ Identity: '' })), denied(/lacks 'service:read' on "db"/));
  const altered = `${red.as().Task.Identity.slice(0, -8)}AAAAAAAA`;
  await assert.rejects(ports('db', red.as({ Identity: altered })), denied(/ACL token not found/));
  for (const Identity of [root, node.SecretID])
    await assert.rejects(ports('db', red.as({ Identity })), denied(/not a workload identity/));
});

test('a blocking query follows the service, and ends when its allocation stops', async (t) => {
  const { cluster, call, register, ports, red, blue, token } = await setUp(t);
  const { SecretID } = await token(readsAll);
  const blocking = async (as: object) => {
    const { Index } = await call(Catalog_ServiceInstances, { ServiceName: 'db', ...as });
    return { ...as, MinQueryIndex: Index };
  };
  const moved = ports('db', await blocking(red.as()));
  await register(red.alloc, 'db', 9);
  assert.deepEqual(await moved, [9]);

  const waiting = ports('db', await blocking(red.as({}, SecretID)));
  const ended = assert.rejects(waiting, denied(/ACL token not found/));
  // Only the allocation changes, so that nothing but reauthorization can end the query.
  const other = ports('none', { ...red.as(), MinQueryIndex: cluster.state.index + 1_000 });
  const otherEnded = assert.rejects(other, denied(/ACL token not found/));
  await cluster.settle();
  await cluster.server.context.writes.write('stop', (tx) =>
    updateAllocsFromClient(tx, { allocs: [{ ...red.alloc, ClientStatus: 'complete' }], nowNs: 1 }),
  );
  await cluster.advance(1_000);
  await Promise.all([ended, otherEnded]);
  await assert.rejects(ports('db', red.as({}, SecretID)), denied(/ACL token not found/));
  assert.deepEqual(await ports('db', blue.as()), [2]);
});

test("a task can read its job's keys, but not those of another job or namespace", async (t) => {
  const { put, keys, call, red } = await setUp(t);
  const own = 'serai/jobs/red/app/a';
  const others = ['serai/jobs/blue/app/a', 'serai/jobs/red/app-admin/a', 'shared/a'];
  for (const key of others) await put(key);
  assert.deepEqual(await keys('serai/jobs/red/app', red.as(), true), []);
  assert.deepEqual(await keys(own, red.as()), []);
  await put(own);
  assert.deepEqual(await keys(own, red.as()), [own]);
  for (const prefix of ['serai/jobs/red/app', ''])
    assert.deepEqual(await keys(prefix, red.as(), true), [own]);
  for (const key of others)
    await assert.rejects(keys(key, red.as()), denied(/lacks 'key:read'.*"serai\/jobs\/red\/app\/"/));
  for (const prefix of ['shared', 'missing'])
    await assert.rejects(keys(prefix, red.as(), true), denied(new RegExp(`'key_prefix "${prefix}/" `)));
  const write = { Op: 'set', Pair: make(KvPair, { Key: own }), AuthToken: red.as().Task.Identity };
  await assert.rejects(call(KVS_Apply, write), { code: 'denied' });
});

test("a namespace's task policy grants what a denial names, to that namespace only, until it is deleted", async (t) => {
  const { cluster, call, apply, policy, put, keys, ports, registerOutside, red, blue } = await setUp(t);
  await registerOutside('ldap', 389);
  await put('shared/a');
  const command =
    /: serai consul acl policy create -name serai-tasks-red -rules 'service "ldap" \{ policy = "read" \}'$/;
  await assert.rejects(ports('ldap', red.as()), denied(command));
  await assert.rejects(call(Catalog_ListNodes, red.as()), denied(/'node_prefix "" /));
  await assert.rejects(
    call(Catalog_NodeServices, { Node: 'outside', ...red.as() }),
    denied(/'node "outside" /),
  );
  await assert.rejects(keys("it's", red.as()), denied(/on "it's".* -rules 'key "<name>" /));

  const Policy = await policy('serai-tasks-red', `${readsAll} key_prefix "shared/" { policy = "read" }`);
  assert.deepEqual(await ports('ldap', red.as()), [389]);
  assert.deepEqual(await keys('shared', red.as(), true), ['shared/a']);
  assert.ok((await call(Catalog_ListNodes, red.as())).Nodes?.length);
  assert.deepEqual(await ports('db', red.as()), [1]);
  await assert.rejects(ports('db', red.as({ ServiceNamespace: 'blue' })), denied(/read-job/));
  await assert.rejects(keys('x', red.as()), denied(/policy update -name serai-tasks-red/));
  await assert.rejects(ports('ldap', blue.as()), denied(/serai-tasks-blue/));

  const waiting = keys('shared/a', { ...red.as(), MinQueryIndex: cluster.state.index });
  const ended = assert.rejects(waiting, denied(/lacks 'key:read'/));
  await cluster.settle();
  await apply({ Policy }, 'delete');
  await ended;
});

test("an agent's default token keeps its keys and outside services, without mixing namespaces", async (t) => {
  const { call, apply, token, put, keys, ports, registerOutside, red, node } = await setUp(t);
  const Token = await token(`${readsAll} key_prefix "shared/" { policy = "read" }`);
  const as = red.as({}, Token.SecretID);
  await registerOutside('db', 5);
  await put('shared/a');
  await registerOutside('ldap', 389);
  assert.deepEqual(await ports('ldap', as), [389]);
  assert.deepEqual(await ports('db', as), [1], 'its own namespace comes first');
  assert.deepEqual(await ports('db', red.as()), [1]);
  assert.deepEqual(await ports('cache', as), []);
  assert.equal((await ports('consul', as)).length, 1);
  assert.deepEqual(await keys('shared/a', as), ['shared/a']);
  await assert.rejects(keys('private/a', as), denied(/lacks 'key:read'/));
  const { Services } = await call(Catalog_NodeServices, { Node: node.Name, ...as });
  assert.deepEqual(
    Services?.map(({ Port }) => Port),
    [1],
  );
  // A task in another region has only this token.
  assert.deepEqual(await ports('db', red.as({ Identity: '' }, Token.SecretID)), [1]);
  assert.deepEqual(await ports('db', red.as({ ServiceNamespace: 'blue' }, Token.SecretID)), [2]);

  await apply({ Token }, 'delete');
  assert.deepEqual(await ports('db', as), [1]);
  await assert.rejects(keys('shared/a', as), denied(/lacks 'key:read'/));
});

test("another namespace's services need read-job there, whether or not they exist", async (t) => {
  const { call, ports, red, blue } = await setUp(t);
  const inBlue = red.as({ ServiceNamespace: 'blue' });
  const fix = denied(
    /lacks 'read-job' in namespace "blue".* serai acl policy apply -namespace red -job app /,
  );
  for (const name of ['db', 'none']) await assert.rejects(ports(name, inBlue), fix);
  await assert.rejects(call(Catalog_ListServices, inBlue), fix);
  const Rules = 'namespace "blue" { capabilities = ["read-job"] }';
  const attached = make(JobACL, { Namespace: 'red', JobID: 'app' });
  await call(ACL_UpsertPolicies, { Policies: [make(ACLPolicy, { Name: 'p', Rules, JobACL: attached })] });
  assert.deepEqual(await ports('db', inBlue), [2]);
  assert.deepEqual((await call(Catalog_ListServices, inBlue)).Services, { cache: ['blue'], db: ['blue'] });
  assert.deepEqual(await ports('db', red.as()), [1]);
  await assert.rejects(ports('db', blue.as({ ServiceNamespace: 'red' })), denied(/read-job/));
});

test('without ACLs, a task reads everything, and names still resolve per namespace', async (t) => {
  const { ports, put, keys, red } = await setUp(t, { acls: false });
  await put('shared/a');
  assert.deepEqual(await ports('db', red.as()), [1]);
  assert.deepEqual(await ports('db', red.as({ ServiceNamespace: 'blue' })), [2]);
  assert.deepEqual(await keys('shared/a', red.as()), ['shared/a']);
});

test('a region token reads the namespaces that it may read, and more by an attached policy', async (t) => {
  const { call, regionToken, policy, registerOutside, names, ports, keys, put } = await setUp(t);
  await registerOutside('ldap', 389);
  await put('shared/a');
  const { SecretID: AuthToken, AccessorID } = await regionToken(
    'blue',
    'namespace "blue" { policy = "read" }',
  );
  assert.deepEqual(await names({ AuthToken }), ['cache', 'db']);
  assert.deepEqual(await ports('db', { AuthToken }), [2]);
  assert.deepEqual(await ports('ldap', { AuthToken }), []);
  await assert.rejects(ports('db', { AuthToken, Namespace: 'red' }), denied(/token lacks 'read-job'/));
  await assert.rejects(ports('db_ns_red', { AuthToken }), denied(/token lacks 'read-job'/));
  await assert.rejects(
    keys('shared/a', { AuthToken }),
    denied(new RegExp(`${AccessorID}' lacks permission`)),
  );
  assert.deepEqual((await call(Catalog_ListChecks, { AuthToken, State: 'any' })).Checks, []);

  await policy('serai-policy-blue', `${readsAll} key_prefix "shared/" { policy = "read" }`);
  assert.deepEqual(await names({ AuthToken }), ['cache', 'consul', 'db', 'ldap'], 'rules add no namespace');
  assert.deepEqual(await keys('shared/a', { AuthToken }), ['shared/a']);
  const question = { AccessorID, Resource: 'key', Name: 'shared/a', Access: 'read' };
  assert.equal((await call(CatalogACL_Explain, question)).Policy, 'serai-policy-blue');
  const explain = (Name: string) => call(CatalogACL_Explain, { ...question, Resource: 'service', Name });
  assert.match((await explain('db')).Rule, /"read-job" in namespace "blue"/);
  for (const name of ['db_ns_red', 'db?ns=red']) {
    const { Allowed, Remedy } = await explain(name);
    assert.deepEqual([Allowed, Remedy.startsWith('namespace "red"')], [false, true]);
  }
  assert.match((await explain('ldap')).Note ?? '', /only a service that is registered outside jobs/);
  assert.deepEqual(await names({ AuthToken: '' }), []);
});

test('a workload identity works as a token, with the policies that are attached to its job', async (t) => {
  const { call, policy, names, ports, red, blue } = await setUp(t);
  const AuthToken = blue.as().Task.Identity;
  const write = { Op: 'set', Pair: make(KvPair, { Key: 'locks/a' }) };
  assert.deepEqual(await names({ AuthToken }), ['cache', 'db']);
  await assert.rejects(call(KVS_Apply, { ...write, AuthToken }), { code: 'denied' });
  const attached = make(JobACL, { Namespace: 'blue', JobID: 'app' });
  const Rules = 'namespace "*" { capabilities = ["read-job"] }';
  await call(ACL_UpsertPolicies, { Policies: [make(ACLPolicy, { Name: 'proxy', Rules, JobACL: attached })] });
  await policy('serai-policy-proxy', 'key_prefix "locks/" { policy = "write" }');
  assert.deepEqual(await names({ AuthToken }), ['cache', 'db', 'db_ns_red']);
  assert.deepEqual(await ports('db', { AuthToken }), [2]);
  assert.deepEqual(await ports('db_ns_red', { AuthToken }), [1]);
  assert.equal((await call(KVS_Apply, { ...write, AuthToken })).Done, true);
  const ownKey = { AuthToken, Resource: 'key', Name: 'serai/jobs/blue/app/mode', Access: 'read' };
  assert.equal((await call(CatalogACL_Explain, ownKey)).Rule, "a task reads its job's keys");
  await assert.rejects(call(KVS_Apply, { ...write, AuthToken: red.as().Task.Identity }), { code: 'denied' });
});

test('a shared name stays with the namespace that had it first, until ten minutes after its job stops', async (t) => {
  const { cluster, call, register, names, ports, red, node } = await setUp(t);
  assert.deepEqual(await names({}), ['cache', 'consul', 'db', 'db_ns_blue']);
  assert.deepEqual(await ports('db', { Namespace: 'blue' }), [2]);
  await assert.rejects(ports('db', { Namespace: 'green' }), { code: 'invalid' });
  const withDb = [mockTaskGroup({ Services: [make(Service, { Name: 'db', Provider: 'consul' })] })];
  const warnings = async (Namespace: string): Promise<string> =>
    (await call(Job_Validate, { Namespace, Job: mockJob({ Namespace, TaskGroups: withDb }) })).Warnings;
  assert.match(await warnings('blue'), /"db" .* namespace "red", .*"db\?ns=blue"/);
  assert.doesNotMatch(await warnings('red'), /\?ns=/);
  // The job declares this service name, so it owns the name even without instances.
  const job = must(cluster.state.job('red', 'app'), 'job');
  const Services = [make(Service, { Name: 'db', Provider: 'consul' })];
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, Services }));
  await cluster.server.context.writes.write('declare', (tx) => tx.put('jobs', { ...job, TaskGroups }));
  const remove = async (): Promise<void> => {
    for (const { ID, Namespace } of cluster.state.servicesByNode(node.ID))
      if (Namespace === 'red') await call(ServiceRegistration_DeleteByID, { ID, Namespace });
    await cluster.settle();
  };
  await remove();
  await cluster.advance(60_000);
  assert.deepEqual(await ports('db', {}), []);
  await register(red.alloc, 'db', 4);
  assert.deepEqual(await ports('db', {}), [4]);
  await call(Job_Deregister, { JobID: 'app', Namespace: 'red' });
  await remove();
  await cluster.advance(60_000);
  assert.deepEqual(await ports('db', {}), [], 'the job may be started again');
  await cluster.advance(11 * 60_000);
  assert.deepEqual(await ports('db', {}), [2]);
});

test("a job's service does not take over the name of an external service, even while that service restarts", async (t) => {
  const { cluster, call, registerOutside, ports } = await setUp(t);
  await registerOutside('cache', 5);
  assert.deepEqual(await ports('cache', {}), [5]);
  await call(Catalog_Deregister, { Node: 'outside', ServiceID: 'cache' });
  await cluster.advance(60_000);
  assert.deepEqual(await ports('cache', {}), []);
  assert.deepEqual(await ports('cache_ns_blue', {}), [3]);
  await cluster.advance(11 * 60_000);
  assert.deepEqual(await ports('cache', {}), [3]);
});

test('the datacenter of any node in the region resolves to the region', async (t) => {
  const { cluster, ports, red, node } = await setUp(t);
  await cluster.server.context.writes.write('move', (tx) => tx.put('nodes', { ...node, Datacenter: 'dc2' }));
  await cluster.settle();
  for (const Region of ['dc1', 'dc2']) assert.deepEqual(await ports('db', { ...red.as(), Region }), [1]);
  await assert.rejects(ports('db', { Region: 'dc3' }), /No path to region/);
  const routed = withCatalogRegion(cluster.server.context, KVS_Read, { ...red.as(), Region: 'west' });
  assert.equal(routed.Task.Identity, '', 'an identity does not leave its region');
});

test("a task's lookup fails with the reason if the catalog is off", async (t) => {
  const cluster = await TestCluster.start(t, { options: { catalog: false } });
  const Task = { Identity: '', Namespace: 'default', ServiceNamespace: '' };
  await assert.rejects(cluster.call(Catalog_ServiceInstances, { ServiceName: 'db', Task }), /turned off/);
});

test('mesh instances name their namespace, from which Traefik derives their SPIFFE ID', async (t) => {
  const { cluster, call, red, node } = await setUp(t);
  const native = mockRegistration(red.alloc, { ServiceName: 'api', Port: 9, Provider: 'consul' });
  const Services = [{ ...native, Mesh: { Service: 'api', ServiceID: native.ID, Native: true } }];
  await call(ServiceRegistration_Upsert, { Services, AuthToken: node.SecretID });
  await cluster.settle();
  const { Instances } = await call(Catalog_ServiceInstances, { ServiceName: 'api', Connect: true });
  assert.deepEqual(
    Instances?.map(({ Service }) => Service.Namespace),
    ['red'],
  );
});

test('registering a Connect proxy needs service:write on its destination', async (t) => {
  const { call, token, registerOutside } = await setUp(t);
  await registerOutside('ext', 5);
  const { SecretID: AuthToken } = await token('service_prefix "foo" { policy = "write" }');
  const proxyFor = (DestinationServiceName: string) =>
    make(CatalogService, {
      ID: 'p',
      Service: 'foo-proxy',
      Kind: 'connect-proxy',
      Proxy: { DestinationServiceName },
    });
  const Node = make(CatalogNode, { Node: 'outside', Address: '192.0.2.1' });
  await assert.rejects(
    call(Catalog_Register, { Node, Service: proxyFor('ext'), AuthToken }),
    denied(/"ext"/),
  );
  const Ops = [
    {
      KV: null,
      Node: null,
      Check: null,
      Service: { Verb: 'set', Node: 'outside', Service: proxyFor('ext') },
    },
  ];
  assert.match((await call(Txn_Apply, { Ops, AuthToken })).Errors?.[0]?.What ?? '', /"ext"/);
  await call(Catalog_Register, { Node, Service: proxyFor('foo'), AuthToken });
});

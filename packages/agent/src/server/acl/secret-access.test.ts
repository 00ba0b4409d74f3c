// SPDX-License-Identifier: MPL-2.0
// Tests that `acl who` and off-boarding name the same readers of a variable, and that those can really read it.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type ACLWho,
  Alloc_SignIdentities,
  type ChangeImpact,
  DriverInfo,
  type JobACL,
  make,
} from '@serai/api';
import fc from 'fast-check';
import { type Acl, denyAll } from '#acl';
import { must } from '#base';
import { StateReader } from '#state';
import { aclCluster, mockJob, mockTask, mockTaskGroup } from '#testing';
import { whoMay } from './explain/who.ts';

const namespaces = ['default', 'prod'];
const paths = [
  'nomad/jobs',
  'nomad/jobs/web',
  'nomad/jobs/api/g/t',
  'nomad/job-templates/a',
  'db',
  'keys/tls',
];

const may = (namespace: string, capability: string): string =>
  `namespace "${namespace}" { capabilities = ["${capability}"] }`;
const onVariable = (namespace: string, path: string, capability = 'read'): string =>
  `namespace "${namespace}" {\nvariables {\npath "${path}" { capabilities = ["${capability}"] }\n}\n}`;

const jobOf = (Namespace: string, ID: string) =>
  mockJob({
    ID,
    Namespace,
    TaskGroups: [mockTaskGroup({ Name: 'g', Count: 1, Tasks: [mockTask({ Name: 't' })] })],
  });

/** Starts a cluster with every path in both namespaces. */
async function scene(t: TestContext) {
  const acl = await aclCluster(t);
  const { value, root } = acl;
  await value(root, 'PUT /v1/namespace/prod', { Name: 'prod' });
  for (const namespace of namespaces)
    for (const path of paths)
      await value(root, `PUT /v1/var/${path}?namespace=${namespace}`, { Items: { key: 'x' } });
  const policy = (Name: string, Rules: string, attached?: Partial<JobACL>) =>
    value(root, `PUT /v1/acl/policy/${Name}`, { Name, Rules, JobACL: attached ?? null });
  /** Creates a token and a policy with one name, and returns the secret. */
  const person = async (Name: string, rules: string): Promise<string> => {
    await policy(Name, rules);
    const token = { Name, Type: 'client', Policies: [Name] };
    return (await value<{ SecretID: string }>(root, 'PUT /v1/acl/token', token)).SecretID;
  };
  const who = (namespace: string, path: string, verb = 'read') =>
    value<ACLWho>(
      root,
      `GET /v1/acl/who?action=${encodeURIComponent(`${verb} on variable ${path} of namespace ${namespace}`)}`,
    );
  const offBoarding = (Name: string) =>
    value<ChangeImpact>(root, 'PUT /v1/operator/impact/change', { Kind: 'user', Name, Cascade: true });
  const exposed = async (name: string): Promise<string[]> => {
    const line = (await offBoarding(name)).Exposed?.find((each) => each.startsWith('variable: '));
    return line?.slice('variable: '.length).split(', ').sort() ?? [];
  };
  return { ...acl, policy, person, who, exposed };
}

/** Returns the ways of each client token, by its name. */
const waysOf = ({ Tokens }: ACLWho): Record<string, string> =>
  Object.fromEntries(
    (Tokens ?? [])
      .filter(({ Type }) => Type === 'client')
      .map(({ Name, Access }) => [
        Name,
        (Access ?? []).map((way) => `${way.Via} ${way.Capabilities} ${way.Namespace}`.trim()).join('; '),
      ]),
  );

const rules = fc.oneof(
  fc
    .tuple(
      fc.constantFrom(...namespaces, '*'),
      fc.constantFrom(
        ...['submit-job', 'register-job', 'alloc-exec', 'alloc-node-exec', 'read-fs'],
        ...['read-job', 'read-logs', 'dispatch-job', 'deny'],
      ),
    )
    .map(([namespace, capability]) => may(namespace, capability)),
  fc
    .tuple(
      fc.constantFrom(...namespaces, '*'),
      fc.constantFrom(...paths, '*', 'keys/*'),
      fc.constantFrom('read', 'list', 'deny'),
    )
    .map(([namespace, path, capability]) => onVariable(namespace, path, capability)),
);
const place = fc.record({ Namespace: fc.constantFrom(...namespaces), JobID: fc.constantFrom('web', 'api') });
const somePolicies = fc.subarray(['p0', 'p1', 'p2', 'p3', 'p4', 'p5'], { minLength: 1, maxLength: 2 });
const times = (count: number) => ({ minLength: count, maxLength: count });
const worlds = fc.record({
  policies: fc.array(fc.record({ rules, attached: fc.option(place, { freq: 2, nil: undefined }) }), times(6)),
  role: somePolicies,
  tokens: fc.array(fc.record({ Policies: somePolicies, hasRole: fc.boolean() }), times(4)),
  jobs: fc.array(place, { maxLength: 3 }),
  hasRawExec: fc.boolean(),
});

test('acl who and off-boarding agree on who can read each variable', async (t) => {
  const seen = new Set<string>();
  for (const [at, world] of fc.sample(worlds, { seed: 1, numRuns: 25 }).entries())
    await t.test(`world ${at}`, async (t) => {
      const { cluster, root, value, policy, who, exposed } = await scene(t);
      if (world.hasRawExec) await cluster.addNode();
      for (const [i, each] of world.policies.entries()) await policy(`p${i}`, each.rules, each.attached);
      await value(root, 'PUT /v1/acl/role', { Name: 'role', Policies: world.role.map((Name) => ({ Name })) });
      for (const [i, { Policies, hasRole }] of world.tokens.entries()) {
        const Roles = hasRole ? [{ Name: 'role' }] : [];
        await value(root, 'PUT /v1/acl/token', { Name: `user${i}`, Type: 'client', Policies, Roles });
      }
      for (const { Namespace, JobID } of world.jobs)
        await cluster.register(jobOf(Namespace, JobID), { AuthToken: root });

      const readable = new Map(world.tokens.map((_, i): [string, string[]] => [`user${i}`, []]));
      for (const namespace of namespaces)
        for (const path of paths)
          for (const { Name, Access } of (await who(namespace, path)).Tokens ?? []) {
            readable.get(Name)?.push(`${path} in ${namespace}`);
            for (const { Via, Namespace } of Access ?? [])
              seen.add(Via === 'task' && Namespace !== namespace ? 'task of another namespace' : Via);
          }
      for (const [name, variables] of readable)
        assert.deepEqual(await exposed(name), variables.sort(), `${name} in ${JSON.stringify(world)}`);
    });
  assert.deepEqual([...seen].sort(), ['direct', 'node', 'task', 'task of another namespace']);
});

test('the submitters and tasks that acl who lists can read the variable, and others are denied', async (t) => {
  const { cluster, ask, policy, person, who } = await scene(t);
  const node = await cluster.addNode({
    Drivers: { mock_driver: make(DriverInfo, { Detected: true, Healthy: true }) },
  });
  /** Submits a job with a token. Returns the workload identity of its task, unless that is denied. */
  const identityOf = async (as: string, namespace: string, id: string): Promise<string | undefined> => {
    const { status } = await ask(as, `PUT /v1/jobs?namespace=${namespace}`, { Job: jobOf(namespace, id) });
    if (status === 403) return undefined;
    await cluster.settle();
    const AllocID = must(cluster.state.allocsByJob(namespace, id)[0], 'allocation').ID;
    const Identities = [{ AllocID, WorkloadIdentifier: 't', IdentityName: 'default' }];
    const signed = await cluster.call(Alloc_SignIdentities, { Identities, AuthToken: node.node.SecretID });
    return must(signed.SignedIdentities?.[0], 'identity').JWT;
  };
  const reads = async (as: string | undefined, namespace: string, path: string): Promise<boolean> =>
    (await ask(must(as, 'token'), `GET /v1/var/${path}?namespace=${namespace}`)).status === 200;
  const tasksOf = ({ Tasks }: ACLWho): string[] =>
    (Tasks ?? []).map(
      ({ Namespace, JobID, Access }) => `${Namespace}/${JobID} ${Access?.[0]?.Via} ${Access?.[0]?.Policy}`,
    );
  const dev = await person('dev', may('default', 'submit-job'));
  const ci = await person('ci', may('prod', 'register-job'));
  const viewer = await person('viewer', 'namespace "*" { policy = "read" }');

  // A job's own path.
  assert.equal(await reads(ci, 'prod', 'nomad/jobs/web'), false);
  assert.equal(await reads(await identityOf(ci, 'prod', 'web'), 'prod', 'nomad/jobs/web'), true);
  assert.equal(await reads(await identityOf(dev, 'default', 'web'), 'prod', 'nomad/jobs/web'), false);
  assert.equal(await identityOf(viewer, 'prod', 'web'), undefined);
  const own = await who('prod', 'nomad/jobs/web');
  assert.deepEqual([waysOf(own), tasksOf(own)], [{ ci: 'task register-job prod' }, ['prod/web direct ']]);
  assert.deepEqual(await who('prod', 'nomad/jobs/web', 'variable.get'), own);
  assert.deepEqual(waysOf(await who('prod', 'nomad/jobs/web', 'write')), {});

  // A policy that is attached to a job, which need not exist yet.
  await policy('db', onVariable('prod', 'db'), { Namespace: 'default', JobID: 'api' });
  assert.deepEqual(waysOf(await who('prod', 'db')), { dev: 'task submit-job default' });
  assert.equal(await reads(await identityOf(dev, 'default', 'api'), 'prod', 'db'), true);
  assert.equal(await reads(await identityOf(ci, 'prod', 'api'), 'prod', 'db'), false);
  assert.deepEqual(tasksOf(await who('prod', 'db')), ['default/api direct db']);

  // A task that may submit jobs in another namespace.
  await policy('deploy', may('prod', 'submit-job'), { Namespace: 'default', JobID: 'deployer' });
  const deployer = must(await identityOf(dev, 'default', 'deployer'), 'identity');
  assert.equal(await reads(await identityOf(deployer, 'prod', 'web'), 'prod', 'nomad/jobs/web'), true);
  const chained = await who('prod', 'nomad/jobs/web');
  assert.deepEqual(waysOf(chained), { ci: 'task register-job prod', dev: 'task submit-job default' });
  assert.deepEqual(tasksOf(chained), ['default/deployer task deploy', 'prod/web direct ']);
  assert.deepEqual(waysOf(await who('prod', 'keys/tls')), {});
});

test('control of a node counts as access to every variable, also after the token is deleted', async (t) => {
  const { cluster, root, value, person, who, exposed } = await scene(t);
  await person('ops', may('default', 'alloc-node-exec'));
  await person('shell', may('default', 'alloc-exec'));
  assert.deepEqual(waysOf(await who('prod', 'db')), {}, 'no node has raw_exec');
  await cluster.addNode();
  assert.deepEqual(waysOf(await who('prod', 'db')), { ops: 'node alloc-node-exec default' });
  await value(root, 'DELETE /v1/acl/tokens?user=ops');
  assert.equal((await exposed('ops')).length, namespaces.length * paths.length);
});

test('roles and policies with only indirect access are marked, and a list that is cut off says so', async (t) => {
  const { cluster, root, value, policy, who } = await scene(t);
  await policy('files', may('prod', 'read-fs'));
  await policy('reader', onVariable('prod', 'nomad/*'));
  await policy('none', may('prod', 'deny'));
  const roles = { a: ['files'], b: ['reader'], c: ['files', 'none'] };
  for (const [Name, names] of Object.entries(roles))
    await value(root, 'PUT /v1/acl/role', { Name, Policies: names.map((each) => ({ Name: each })) });
  for (const id of ['web', 'api']) await cluster.register(jobOf('prod', id), { AuthToken: root });
  const { Roles, IndirectRoles, Policies } = await who('prod', 'nomad/jobs');
  assert.deepEqual([Roles?.toSorted(), IndirectRoles], [['a', 'b'], ['a']]);
  assert.deepEqual(
    Policies?.map(({ Name, Access }) => `${Name} ${Access?.[0]?.Via}`),
    ['files task', 'reader direct'],
  );

  const context = { clock: cluster.clock, authorizer: { byAccessor: () => ({ acl: denyAll }) } as never };
  const within = (limit: number) =>
    whoMay(context, cluster.state, { action: 'read on variable nomad/jobs', namespace: 'prod', limit });
  assert.deepEqual([within(1).Tasks?.length, within(1).More, within(2).More], [1, true, false]);
});

test('the work of acl who grows with the number of teams, not with its square', async (t) => {
  const { cluster, root, value, policy, person, who } = await scene(t);
  const decisions = t.mock.method(Object.getPrototypeOf(denyAll) as Acl, 'allows');
  const lists = t.mock.method(StateReader.prototype, 'list');
  const addTeams = async (from: number, to: number): Promise<void> => {
    for (let at = from; at < to; at++) {
      const Name = `team${at}`;
      await value(root, `PUT /v1/namespace/${Name}`, { Name });
      await person(Name, may(Name, 'submit-job'));
      await policy(`job${at}`, onVariable(Name, 'db'), { Namespace: Name, JobID: 'web' });
      await cluster.register(jobOf(Name, 'web'), { AuthToken: root });
    }
  };
  const work = async () => {
    for (const { mock } of [decisions, lists]) mock.resetCalls();
    assert.deepEqual(waysOf(await who('team1', 'db')), { team1: 'task submit-job team1' });
    const scans = lists.mock.calls.filter(({ arguments: [table] }) => table === 'aclPolicies').length;
    return { decisions: decisions.mock.callCount(), scans };
  };

  await addTeams(0, 4);
  const few = await work();
  await addTeams(4, 16);
  const many = await work();
  assert.ok(many.decisions <= 4 * few.decisions, `${few.decisions} decisions, then ${many.decisions}`);
  assert.equal(many.scans, few.scans);
});

// SPDX-License-Identifier: MPL-2.0
// The plans of `serai apply` and the alerts of Git sources, on a whole server with a fake node.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import {
  ACL_Bootstrap,
  ACL_UpsertPolicies,
  ACL_UpsertTokens,
  ACLPolicy,
  ACLToken,
  Apply_Run,
  ApplyObject,
  ApplyRequest,
  ClientHostVolume_Create,
  GitSource_Delete,
  GitSource_Put,
  GitSource_Sync,
  GitSourceSpec,
  HostVolume,
  HostVolume_Create,
  type Job,
  Job_Scale,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Node_UpdateStatus,
  Notify_Put,
  NotifyTargetSpec,
  System_GarbageCollect,
} from '@serai/api';
import { must, runToCompletion } from '#base';
import { canonicalizeSubmitted, decodeApiJob, imagePlatformAttribute, pushedReference } from '#model';
import { noAcls, type ServerOptions } from '#server';
import { ingressSettingsRow, nameImage, newBackupSource, putHostVolume, updateIngressSettings } from '#state';
import { FakeRpc, mockNode, TestCluster } from '#testing';

const job = (
  ID: string,
  {
    version = 'good',
    AutoRevert = false,
    ...more
  }: Partial<Job> & { version?: string; AutoRevert?: boolean } = {},
): ApplyObject =>
  make(ApplyObject, {
    Kind: 'job',
    Path: `${ID}.nomad.hcl`,
    Spec: {
      ID,
      ...more,
      TaskGroups: [
        {
          Name: 'main',
          ...(more.Type === 'batch' ? {} : { Update: { AutoRevert, ProgressDeadline: 0 } }),
          ReschedulePolicy: { Attempts: 0, Unlimited: false },
          Tasks: [{ Name: 'main', Driver: 'raw_exec', Config: { command: '/bin/true' }, Env: { version } }],
        },
      ],
    },
  });

async function start(t: TestContext, options: Partial<ServerOptions> = {}) {
  const head = { commit: '', objects: [] as ApplyObject[] };
  const heads = new Map<string, typeof head>();
  const cluster = await TestCluster.start(t, {
    options,
    dependencies: {
      readGitSource: async ({ url }) => {
        const { commit, objects } = heads.get(url) ?? head;
        return { commit, declared: { objects, warnings: [], isPartial: false } };
      },
    },
  });
  const failing = new Set(['bad']);
  const Attributes = { ...mockNode().Attributes, [imagePlatformAttribute]: 'linux/amd64' };
  (await cluster.addNode({ Attributes })).outcome = ({ Job }) => {
    const version = Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['version'] ?? '';
    if (version === 'slow') return { status: 'running', healthy: null };
    if (failing.has(version)) return { status: 'failed', healthy: false };
    return Job?.Type === 'batch' ? { status: 'complete' } : { status: 'running', healthy: true };
  };
  const apply = async (Objects: ApplyObject[], more: Partial<ApplyRequest> = {}) => {
    const Apply = make(ApplyRequest, { Source: 'test', Objects, ...more });
    const { Result } = await cluster.call(Apply_Run, { Apply, Namespace: 'default' });
    await cluster.advance(3_000, 1_000);
    return Result;
  };
  /** Syncs a new commit of a pruning Git source, which is created on first use. */
  const push = async (Name: string, objects: ApplyObject[], more: Partial<GitSourceSpec> = {}) => {
    const URL = `https://git.invalid/${Name}`;
    heads.set(URL, { commit: `${heads.get(URL)?.commit ?? ''}c`, objects });
    const ModifyIndex = cluster.state.get('gitSources', Name)?.ModifyIndex ?? 0;
    const Source = make(GitSourceSpec, { URL, Management: true, Prune: true, ModifyIndex, ...more });
    await cluster.call(GitSource_Put, { Name, Source });
    return sync(Name);
  };
  const sync = async (Name: string) => {
    const { Source } = await cluster.call(GitSource_Sync, { Name });
    await cluster.advance(3_000, 1_000);
    return Source;
  };
  return { cluster, apply, failing, head, push, sync };
}

test('a repeated apply retries a failed deployment, and reports unchanged jobs that are not deployed', async (t) => {
  const { cluster, apply, failing } = await start(t);
  const objects = [
    job('fine'),
    job('web', { version: 'bad' }),
    job('slow', { version: 'slow' }),
    job('huge', { Datacenters: ['nowhere'] }),
    job('migrate', { Type: 'batch', version: 'bad' }),
    job('api', { DependsOn: ['migrate'] }),
  ];
  await apply(objects);
  failing.clear();
  const { Changes, Undeployed } = await apply(objects);
  assert.deepEqual(
    Changes?.map(({ Action, ID }) => [Action, ID]),
    [['update', 'web']],
  );
  assert.deepEqual(
    Undeployed?.map(({ ID, Failed, Reason }) => [ID, Failed, Reason.split(';')[0]]),
    [
      ['slow', false, 'Deployment is running'],
      ['huge', true, "it can't be placed"],
      ['migrate', true, 'it failed'],
      ['api', true, 'waiting for job "migrate", which failed'],
    ],
  );
  await cluster.evaluate('migrate', { forceReschedule: true });
  await cluster.advance(5_000, 1_000);
  const last = await apply(objects);
  assert.deepEqual([last.Changes, last.Undeployed?.map(({ ID }) => ID)], [[], ['slow', 'huge']]);
});

test('pruning warns about the remaining jobs that depend on a pruned one', async (t) => {
  const { apply } = await start(t);
  const DependsOn = ['db'];
  await apply([job('db'), ...['kept', 'freed', 'gone'].map((id) => job(id, { DependsOn }))]);
  await apply([job('foreign', { DependsOn })], { Source: 'other' });
  const { Warnings } = await apply([job('kept', { DependsOn }), job('freed')], { Prune: true, DryRun: true });
  assert.deepEqual(
    Warnings?.flatMap((text) => /^job default\/db is pruned, but job default\/(\w+) /.exec(text)?.[1] ?? []),
    ['foreign', 'kept'],
  );
});

for (const Type of ['service', 'batch'])
  test(`a replaced ${Type} dependency is pruned only once no rollback needs it`, async (t) => {
    const { cluster, head } = await start(t);
    const push = async (commit: string, version: string, dependency: string): Promise<void> => {
      const objects = [
        job(`${dependency}-store`),
        job(dependency, { Type, DependsOn: [`${dependency}-store`] }),
        job('web', { version, AutoRevert: true, DependsOn: [dependency] }),
      ];
      Object.assign(head, { commit, objects });
      for (let round = 0; round < 3; round++) {
        await cluster.call(GitSource_Sync, { Name: 'site' });
        await cluster.call(System_GarbageCollect, {});
        await cluster.advance(10_000, 1_000);
      }
    };
    const active = (): string[] => [...cluster.state.jobs()].filter(({ Stop }) => !Stop).map(({ ID }) => ID);
    const versions = () =>
      cluster.live('web').map(({ Job }) => Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['version']);
    const Source = make(GitSourceSpec, { URL: 'https://git.invalid/site', Management: true, Prune: true });
    await cluster.call(GitSource_Put, { Name: 'site', Source });
    await push('c1', 'good', 'old');
    await push('c2', 'bad', 'new');
    assert.deepEqual([versions(), active()], [['good'], ['new', 'new-store', 'old', 'old-store', 'web']]);
    await push('c3', 'fixed', 'new');
    assert.deepEqual([versions(), active()], [['fixed'], ['new', 'new-store', 'web']]);
  });

test('a completed job is not garbage collected while a rollback needs it', async (t) => {
  const { cluster, apply } = await start(t);
  await apply([job('migrate', { Type: 'batch' }), job('web', { DependsOn: ['migrate'] })]);
  const isKept = async (version: string): Promise<boolean> => {
    await apply([job('web', { version })]);
    await cluster.call(System_GarbageCollect, {});
    await cluster.advance(3_000, 1_000);
    return cluster.state.job('default', 'migrate') !== undefined;
  };
  assert.deepEqual([await isKept('slow'), await isKept('fixed')], [true, false]);
});

test('a batch job that was submitted by hand does not run again after it was garbage collected', async (t) => {
  const { cluster, apply } = await start(t);
  const migrate = job('migrate', { Type: 'batch' });
  const spec = { ...decodeApiJob({ Job: migrate.Spec }), Namespace: 'default', Region: 'global' };
  await cluster.run(runToCompletion(canonicalizeSubmitted(spec, { nodePool: '' })));
  await cluster.advance(3_000, 1_000);
  assert.equal((await apply([migrate])).Unchanged, 1);
  await cluster.call(System_GarbageCollect, {});
  await cluster.advance(3_000, 1_000);
  assert.equal(cluster.state.job('default', 'migrate'), undefined);
  assert.equal((await apply([migrate])).Unchanged, 1);
});

test('a dependency is pruned at once, with a warning, if its successor needs its port or volume', async (t) => {
  const { apply } = await start(t);
  const claims = {
    port: { Networks: [{ ReservedPorts: [{ Label: 'db', Value: 5432 }] }] },
    volume: { Volumes: { data: { Name: 'data', Type: 'host', Source: 'data' } } },
  };
  for (const [Source, claim] of Object.entries(claims)) {
    const objects = (id: string): ApplyObject[] => {
      const { Spec, ...db } = job(id);
      const TaskGroups = (Spec as Job).TaskGroups?.map((group) => ({ ...group, ...claim }));
      return [{ ...db, Spec: { ID: id, TaskGroups } }, job(`${Source}-web`, { DependsOn: [id] })];
    };
    await apply([job(`${Source}-old`), job(`${Source}-web`, { DependsOn: [`${Source}-old`] })], { Source });
    await apply(objects(`${Source}-old`), { Source });
    const { Changes, Warnings } = await apply(objects(`${Source}-new`), { Source, Prune: true });
    assert.equal(Changes?.find(({ Action }) => Action === 'remove')?.Done, true);
    assert.match(
      String(Warnings),
      /-old is pruned now, because job default\/\w+-new needs its port or volume/,
    );
  }
});

test('a batch job that was stopped before it completed runs again, also after it was purged', async (t) => {
  const { cluster, apply } = await start(t);
  const objects = [job('done', { Type: 'batch' }), job('interrupted', { Type: 'batch', version: 'slow' })];
  await apply(objects);
  for (const id of ['done', 'interrupted']) await cluster.stopJob(id, { purge: true });
  assert.deepEqual(
    (await apply(objects)).Changes?.map(({ ID }) => ID),
    ['interrupted'],
  );
});

test('a cycle among new, changed or unchanged jobs changes nothing, and reversing a dependency is no cycle', async (t) => {
  const { cluster, apply } = await start(t);
  const a = job('a', { DependsOn: ['b'] });
  const b = job('b', { DependsOn: ['a'] });
  await assert.rejects(apply([a, b]), /a\.nomad\.hcl: .*cycle: "a" -> "b" -> "a"/s);
  assert.deepEqual([...cluster.state.jobs()], []);
  await apply([a, job('b')]);
  for (const objects of [
    [a, b],
    [b, a],
  ])
    await assert.rejects(apply(objects), /b\.nomad\.hcl: .*cycle/s);
  assert.equal((await apply([b, job('a')])).Error, '');
});

test('a rolled-back commit stays unresolved until a later one deploys, and manual versions have no commit', async (t) => {
  const { cluster, head } = await start(t);
  const push = async (commit: string, version: string): Promise<void> => {
    Object.assign(head, { commit, objects: [job('web', { version, AutoRevert: true })] });
    await cluster.call(GitSource_Sync, { Name: 'site' });
    await cluster.advance(10_000, 1_000);
  };
  Object.assign(head, { commit: 'c1', objects: [job('web')] });
  const Source = make(GitSourceSpec, {
    Namespace: 'default',
    URL: 'https://git.invalid/site',
    Management: true,
  });
  await cluster.call(GitSource_Put, { Name: 'site', Source });
  const receiver = createServer((_, response) => response.end());
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => receiver.close());
  const URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  await cluster.call(Notify_Put, {
    Name: 'ops',
    Target: make(NotifyTargetSpec, { URL, Namespaces: ['default'] }),
  });
  const firingLater = async (): Promise<string[] | undefined> => {
    await cluster.advance(80_000);
    return cluster.state
      .get('notifyTargets', 'ops')
      ?.Announced.filter(({ Kind }) => Kind.startsWith('deployment'))
      .map(({ What }) => What.split(' of ')[0] ?? '');
  };
  await push('c1', 'good');
  await push('c2', 'bad');
  assert.deepEqual(await firingLater(), ['Version 1']);
  assert.equal(cluster.job('web').Origin?.Commit, 'c1');
  await cluster.call(System_GarbageCollect, {});
  await cluster.call(Job_Scale, { JobID: 'web', Target: { Group: 'main' }, Count: 2 });
  assert.equal(cluster.job('web').Origin, undefined);
  assert.deepEqual(await firingLater(), ['Version 1']);
  await push('c3', 'bad');
  assert.deepEqual(await firingLater(), ['Version 4']);
  await push('c4', 'slow');
  assert.deepEqual(await firingLater(), ['Version 4']);
  await push('c5', 'fixed');
  assert.deepEqual(await firingLater(), []);
  await cluster.stopJob('web');
  assert.equal(cluster.job('web').Origin, undefined);
});

test('a job that moved to another directory is pruned only by that one', async (t) => {
  const { apply } = await start(t);
  await apply([job('kept'), job('same'), job('changed')]);
  await apply([job('same'), job('changed', { version: 'new' })], { Source: 'other' });
  const { Changes, Warnings } = await apply([job('kept')], { Prune: true });
  assert.deepEqual(Changes, []);
  assert.match(String(Warnings), /job default\/same is not pruned, because source "other" declares it/);
  assert.deepEqual(
    (await apply([job('changed', { version: 'new' })], { Source: 'other', Prune: true })).Changes?.map(
      ({ ID }) => ID,
    ),
    ['same'],
  );
});

/** Adds a node that can create `mkdir` volumes, and returns its ID. */
async function addVolumeNode(t: TestContext, cluster: TestCluster, NodePool: string): Promise<string> {
  const { id } = await cluster.addNode({
    NodePool,
    Attributes: { 'plugins.host_volume.mkdir.version': '1' },
  });
  const client = new FakeRpc();
  client.on(ClientHostVolume_Create, () => ({ HostPath: '/v', CapacityBytes: 0 }));
  const caller = cluster.server.localCaller({ reverse: client });
  t.after(() => caller.stop());
  const status = make(Node_UpdateStatus.request, { Region: 'global', NodeID: id, Status: 'ready' });
  await caller.call(Node_UpdateStatus, status);
  return id;
}

for (const origin of ['created', 'adopted'])
  test(`a host volume that was ${origin} and then moved is not created again on its old node`, async (t) => {
    const { cluster, apply } = await start(t);
    const from = await addVolumeNode(t, cluster, 'default');
    const to = await addVolumeNode(t, cluster, 'far');
    const spec = { Name: 'db', PluginID: 'mkdir', NodeID: from, NodePool: 'default' };
    const file = (more: Partial<HostVolume> = {}) => [
      make(ApplyObject, { Kind: 'host-volume', Path: 'db.volume.hcl', Spec: { ...spec, ...more } }),
    ];
    const volumes = () => [...cluster.state.list('hostVolumes')];
    if (origin === 'adopted') await cluster.call(HostVolume_Create, { Volume: make(HostVolume, spec) });
    assert.equal((await apply(file())).Error, '');
    await cluster.server.context.writes.write('move', (tx) => {
      const { ID } = putHostVolume(tx, { ...must(volumes()[0], 'volume'), NodeID: to, NodePool: 'far' });
      const row = newBackupSource({ ID, Kind: 'host', Namespace: 'default', Name: 'db', NodeID: '' });
      tx.put('backupSources', { ...row, SwitchedMs: 1 });
    });
    for (const Source of ['test', 'colleague'])
      assert.deepEqual((await apply(file(), { Source })).Changes, []);
    assert.deepEqual((await apply(file({ NodeID: '' }), { DryRun: true })).Changes, []);
    assert.equal((await apply(file({ Parameters: { mode: '0755' } }))).Error, '');
    assert.deepEqual(
      volumes().map(({ NodeID, Parameters }) => [NodeID, Parameters]),
      [[to, { mode: '0755' }]],
    );
    assert.equal((await apply(file({ PluginID: 'lvm' }))).Changes?.[0]?.Action, 'hold');
    const unknown = await apply(file({ NodeID: cluster.nodes[0]?.id ?? '' }), { DryRun: true });
    assert.match(String(unknown.Warnings), /was moved or restored to node .* this creates an empty one/);
    const { Changes, Warnings } = await apply(
      file({ NodeID: to, NodePool: 'far', Parameters: { mode: '0755' } }),
    );
    assert.deepEqual([Changes, Warnings], [[], []]);
  });

/** Stores a pushed image under the name `app:latest`. */
async function pushImage(cluster: TestCluster, Namespace: string, digit: string): Promise<void> {
  const ID = `sha256:${digit.repeat(64)}`;
  const image = {
    Namespace,
    ID,
    LastName: 'app:latest',
    Platform: 'files',
    Blobs: [],
    ModifyTime: cluster.clock.nowNs(),
  };
  await cluster.server.context.writes.write('push', (tx) => nameImage(tx, image));
}

test('pruning keeps a namespace that has pushed images or records of volumes', async (t) => {
  const { cluster, apply } = await start(t);
  const namespaces = ['empty', 'images', 'backups'].map((Name) =>
    make(ApplyObject, { Kind: 'namespace', Path: `${Name}.namespace.hcl`, Spec: { Name } }),
  );
  await apply(namespaces);
  await pushImage(cluster, 'images', '1');
  await cluster.server.context.writes.write('back up', (tx) =>
    tx.put(
      'backupSources',
      newBackupSource({ ID: 'v', Kind: 'docker', Namespace: 'backups', Name: 'db', NodeID: '' }),
    ),
  );
  const { Changes, Warnings } = await apply([job('web')], { Prune: true });
  assert.deepEqual(
    Changes?.map(({ ID }) => ID),
    ['web', 'empty'],
  );
  assert.equal(Warnings?.filter((text) => text.includes('serai namespace delete')).length, 2);
});

const declared = (Kind: string, Spec: { Name: string } & Record<string, unknown>): ApplyObject =>
  make(ApplyObject, { Kind, Path: `${Spec.Name}.${Kind}.hcl`, Spec });

test('a Git source holds a namespace that lifts a restriction, until a person applies it', async (t) => {
  const { cluster, push, sync } = await start(t);
  const Capabilities = { DisabledTaskDrivers: ['raw_exec'] };
  await push('a', [declared('namespace', { Name: 'team', Capabilities })]);
  const open = declared('namespace', { Name: 'team' });
  const { Held } = await push('a', [open, job('web')]);
  assert.match(String(Held), /team: it no longer denies the task drivers raw_exec.*serai namespace apply/);
  assert.partialDeepStrictEqual(cluster.state.namespace('team'), { Capabilities });
  assert.equal(cluster.job('web').Stop, false);

  const failed = await push('a', [open, job('db', { Namespace: 'team' })]);
  assert.match(failed.Error, /team.namespace.hcl is held: .*db.nomad.hcl: .*not allowed/s);
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'team' })] });
  const synced = await sync('a');
  assert.deepEqual([synced.Error, synced.Held ?? []], ['', []]);
});

test('a Git source holds a policy that drops a denial, and prunes no namespace that a policy names', async (t) => {
  const { cluster, head } = await start(t, { acl: { ...noAcls, enabled: true } });
  const AuthToken = (await cluster.call(ACL_Bootstrap, {})).Tokens?.[0]?.SecretID ?? '';
  const Source = make(GitSourceSpec, { URL: 'https://git.invalid/a', Management: true, Prune: true });
  const push = async (...objects: ApplyObject[]) => {
    Object.assign(head, { commit: `${head.commit}c`, objects });
    if (head.commit === 'c') await cluster.call(GitSource_Put, { Name: 'a', Source, AuthToken });
    return (await cluster.call(GitSource_Sync, { Name: 'a', AuthToken })).Source;
  };
  const policy = (Name: string, level: string) => ({
    Name,
    Rules: `namespace "${Name}" { policy = "${level}" }`,
  });
  const namespaces = ['own', 'named'].map((Name) => declared('namespace', { Name }));
  await push(
    ...namespaces,
    declared('policy', policy('own', 'read')),
    declared('policy', policy('x', 'deny')),
  );
  const Policies = [make(ACLPolicy, policy('named', 'read'))];
  await cluster.call(ACL_UpsertPolicies, { Policies, AuthToken });
  await cluster.server.context.writes.write('reserve', (tx) => {
    const { Settings } = ingressSettingsRow(tx);
    updateIngressSettings(tx, { Settings: { ...Settings, Reservations: { 'example.com': 'own' } } });
  });

  const { Held, Warnings } = await push(declared('policy', policy('x', 'write')));
  assert.match(String(Held), /policy x: it no longer denies namespace x.*serai acl policy apply x/);
  assert.match(cluster.state.get('aclPolicies', 'x')?.Rules ?? '', /deny/);
  assert.match(String(Warnings), /it also deletes .*named.*serai namespace delete named/);
  assert.deepEqual(
    [...cluster.state.namespaces('')].map(({ Name }) => Name),
    ['default', 'named'],
  );
  assert.deepEqual(Object.keys(ingressSettingsRow(cluster.state).Settings.Reservations ?? {}), []);
});

test('a policy whose denial is in use is held, and the rest is pruned', async (t) => {
  const { cluster, head } = await start(t, { acl: { ...noAcls, enabled: true } });
  const AuthToken = (await cluster.call(ACL_Bootstrap, {})).Tokens?.[0]?.SecretID ?? '';
  const Source = make(GitSourceSpec, { URL: 'https://git.invalid/a', Management: true, Prune: true });
  const denial = declared('policy', { Name: 'x', Rules: 'namespace "default" { policy = "deny" }' });
  Object.assign(head, { commit: 'a', objects: [job('web'), denial, declared('namespace', { Name: 'old' })] });
  await cluster.call(GitSource_Put, { Name: 'a', Source, AuthToken });
  await cluster.call(GitSource_Sync, { Name: 'a', AuthToken });
  const Tokens = [make(ACLToken, { Type: 'client', Policies: ['x'] })];
  await cluster.call(ACL_UpsertTokens, { Tokens, AuthToken });

  Object.assign(head, { commit: 'b', objects: [job('web')] });
  const synced = (await cluster.call(GitSource_Sync, { Name: 'a', AuthToken })).Source;
  assert.equal(synced.Error, '');
  assert.match(String(synced.Held), /serai acl policy delete x/);
  assert.ok(cluster.state.get('aclPolicies', 'x'));
  assert.equal(cluster.state.namespace('old'), undefined);
});

test('one apply separates two jobs and denies their connection, and renames a job', async (t) => {
  const { cluster, apply } = await start(t, { catalog: true });
  const inNetwork = (ID: string, Name: string, network: string): ApplyObject => {
    const object = job(ID);
    const { TaskGroups } = object.Spec as { TaskGroups: object[] };
    const own = {
      Networks: [{ Mode: 'cluster', Networks: [network] }],
      Services: [{ Name, PortLabel: '80' }],
    };
    return { ...object, Spec: { ID, TaskGroups: [{ ...TaskGroups[0], ...own }] } };
  };
  const db = inNetwork('db', 'db', 'back');
  await apply([inNetwork('web', 'web', 'back'), db]);
  const denial = declared('intention', {
    Name: 'd',
    SourceName: 'web',
    DestinationName: 'db',
    Action: 'deny',
  });
  assert.equal((await apply([inNetwork('web', 'web', 'front'), db, denial])).Error, '');
  assert.equal(cluster.state.count('meshIntentions'), 1);

  assert.equal((await apply([inNetwork('web2', 'web', 'front'), db, denial], { Prune: true })).Error, '');
  assert.deepEqual([cluster.job('web').Stop, cluster.job('web2').Stop], [true, false]);

  const database = (ID: string): ApplyObject => {
    const object = inNetwork(ID, 'pg', 'back');
    const { TaskGroups } = object.Spec as { TaskGroups: object[] };
    return { ...object, Spec: { ID, TaskGroups: [{ ...TaskGroups[0], EphemeralDisk: { Sticky: true } }] } };
  };
  await assert.rejects(apply([database('one'), database('two')]), /job "one" also has the name "pg"/);
  assert.equal(cluster.state.job('default', 'one'), undefined);
});

test('a directory changes what a Git source declares only while that is paused', async (t) => {
  const { cluster, apply, push } = await start(t);
  await push('a', [job('web')]);
  const changed = [job('web', { version: 'fix' })];
  assert.equal((await apply(changed, { DryRun: true })).Changes?.length, 1);
  await assert.rejects(apply(changed), /would undo the change.*serai git update -paused a/);
  assert.equal(cluster.job('web').Version, 0);
  await cluster.server.context.writes.write('pause', (tx) =>
    tx.put('gitSources', { ...must(tx.get('gitSources', 'a'), 'source'), Paused: true }),
  );
  await apply(changed);
  assert.equal(cluster.job('web').Version, 1);
});

test('a Git source prunes a job that a directory has applied too, also after a pause of its pruning', async (t) => {
  const { cluster, apply, push } = await start(t);
  await push('a', [job('web'), job('db'), job('fixed')]);
  await push('a', [job('web'), job('fixed')], { Prune: false });
  await apply([job('db'), job('fixed')]);
  await push('a', [job('web')]);
  assert.deepEqual([cluster.job('db').Stop, cluster.job('fixed').Stop], [true, true]);
});

test('a job that moved to another Git source belongs to that one, and stays when that is deleted', async (t) => {
  const { cluster, push, sync } = await start(t);
  await push('a', [job('web'), job('db'), job('old')]);
  await push('a', [job('web')], { Prune: false });
  await push('b', [job('db'), job('old')]);
  await push('a', [job('web')]);
  await push('b', [job('db')]);
  const isOldPruned = cluster.job('old').Stop;
  await cluster.call(GitSource_Delete, { Name: 'b' });
  await sync('a');
  assert.deepEqual([isOldPruned, cluster.job('db').Stop], [true, false]);
});

/** Runs the garbage collector, and returns whether a job is gone afterwards. */
async function isCollected(cluster: TestCluster, id: string): Promise<boolean> {
  await cluster.call(System_GarbageCollect, {});
  await cluster.advance(3_000, 1_000);
  return cluster.state.job('default', id) === undefined;
}

test('a collected batch job does not run again for another source, unless another version ran since', async (t) => {
  const { cluster, apply, push } = await start(t);
  const seed = (version: string) => [job('seed', { Type: 'batch', version })];
  await apply(seed('1'));
  assert.ok(await isCollected(cluster, 'seed'));
  assert.deepEqual((await apply(seed('1'), { Source: 'colleague' })).Changes, []);
  await push('site', seed('1'));
  assert.equal(cluster.state.job('default', 'seed'), undefined);
  await push('site', seed('2'));
  assert.ok(await isCollected(cluster, 'seed'));
  assert.deepEqual((await apply(seed('2'))).Changes, []);
  assert.equal((await apply(seed('1'), { DryRun: true })).Changes?.length, 1);
});

test('a failed batch job is not garbage collected while it is declared, and runs again after a purge', async (t) => {
  const { cluster, apply } = await start(t);
  const objects = ['kept', 'purged'].map((id) => job(id, { Type: 'batch', version: 'bad' }));
  await apply(objects);
  await cluster.stopJob('purged', { purge: true });
  await isCollected(cluster, 'kept');
  const { Changes, Undeployed } = await apply(objects);
  assert.deepEqual([Changes?.map(({ ID }) => ID), Undeployed?.map(({ ID }) => ID)], [['purged'], ['kept']]);
  await apply([job('web')]);
  assert.ok(await isCollected(cluster, 'kept'));
});

test('a Git source reports the jobs whose deployment failed, until they are deployed', async (t) => {
  const { push, sync } = await start(t);
  await push('site', [
    job('web', { version: 'bad' }),
    job('slow', { version: 'slow' }),
    job('huge', { Datacenters: ['nowhere'] }),
  ]);
  const { Undeployed, Error: error } = await sync('site');
  assert.deepEqual(
    [Undeployed?.map((text) => text.split(':')[0]), error],
    [['job default/web', 'job default/huge'], ''],
  );
  await push('site', [job('web')]);
  assert.deepEqual((await sync('site')).Undeployed ?? [], []);
});

test('the intentions and policies that a rollback needs are pruned only after the deployment', async (t) => {
  const { cluster, apply } = await start(t, { catalog: true });
  const intention = (SourceName: string, DestinationName: string, Action = 'allow') =>
    make(ApplyObject, { Kind: 'intention', Path: 'mesh', Spec: { SourceName, DestinationName, Action } });
  const { Spec, ...file } = job('cache');
  const mesh = {
    Networks: [{ Mode: 'bridge' }],
    Services: [{ Name: 'redis', PortLabel: '6379', Connect: { SidecarService: {} } }],
  };
  const TaskGroups = (Spec as Job).TaskGroups?.map((group) => ({ ...group, ...mesh }));
  const cache = { ...file, Spec: { ID: 'cache', TaskGroups } };
  const intentions = [
    intention('*', 'redis'),
    intention('guest', 'redis', 'deny'),
    intention('guest', 'api'),
  ];
  await apply([job('cache'), job('api', { DependsOn: ['cache'] })]);
  await apply([cache, job('api', { DependsOn: ['cache'] }), ...intentions]);
  // Without ACLs, a policy can't be applied.
  await cluster.server.context.writes.write('create policies', (tx) => {
    for (const JobID of ['api', 'cache', 'other']) {
      const JobACL = { Namespace: 'default', JobID, Group: '', Task: '' };
      tx.put('aclPolicies', make(ACLPolicy, { Name: JobID, JobACL, CreateIndex: tx.index }));
      const record = must(tx.byIndex('appliedObjects', 'owner', 'default/test')[0], 'record');
      tx.put('appliedObjects', { ...record, Kind: 'policy', Namespace: '', ID: JobID, CreatedAt: tx.index });
    }
  });
  const removedAtOnce = async (): Promise<string[] | undefined> => {
    const { Changes } = await apply([job('api', { version: 'new' })], { Prune: true, DryRun: true });
    return Changes?.filter(({ Action, Details }) => Action === 'remove' && !Details).map(({ ID }) => ID);
  };
  assert.deepEqual(await removedAtOnce(), ['api from default/guest', 'api', 'other']);
  await apply([job('api', { version: 'new' })]);
  assert.equal((await removedAtOnce())?.length, 7);
});

test('a source warns about an object that it no longer declares but did not create, until that is removed', async (t) => {
  const { cluster, apply, push } = await start(t);
  const all = [job('web'), job('old')];
  await push('gone', all);
  await cluster.call(GitSource_Delete, { Name: 'gone' });
  await apply(all);
  await push('site', all);
  await push('site', [job('web')]);
  const warnings = async (): Promise<string> => String((await apply([job('web')], { Prune: true })).Warnings);
  for (const text of [
    await warnings(),
    await warnings(),
    String((await push('site', [job('web')])).Warnings),
  ])
    assert.match(text, /old is no longer declared, but this source did not create it/);
  await cluster.stopJob('old');
  assert.equal(await warnings(), '');
});

test('a job that an ignored file declares is not pruned', async (t) => {
  const { apply } = await start(t);
  await apply([job('web'), job('db'), job('old')]);
  const { Changes, Warnings } = await apply([job('web')], { Prune: true, IgnoredJobs: ['db'] });
  assert.deepEqual(
    Changes?.map(({ ID }) => ID),
    ['old'],
  );
  assert.match(String(Warnings), /db is not pruned, because an ignored file declares it/);
});

/** Returns a job that downloads the pushed files `app:latest`. */
function withPushedFiles({ Spec, ...file }: ApplyObject): ApplyObject {
  const Artifacts = [{ GetterSource: pushedReference('app:latest') }];
  const TaskGroups = (Spec as Job).TaskGroups?.map((group) => ({
    ...group,
    Tasks: group.Tasks?.map((task) => ({ ...task, Artifacts })),
  }));
  return { ...file, Spec: { ...(Spec as Job), TaskGroups } };
}

test('a new image under the same tag runs a collected batch job again, and ends a hold', async (t) => {
  const { cluster, apply, push, sync, failing } = await start(t);
  await pushImage(cluster, 'default', '1');
  const seed = [withPushedFiles(job('seed', { Type: 'batch' }))];
  await apply(seed);
  await push('site', [withPushedFiles(job('web', { AutoRevert: true }))]);
  assert.ok(await isCollected(cluster, 'seed'));
  assert.deepEqual((await apply(seed)).Changes, []);
  await push('site', [withPushedFiles(job('web', { AutoRevert: true, version: 'bad' }))]);
  await cluster.advance(10_000, 1_000);
  assert.equal((await sync('site')).Held?.length, 1);
  failing.clear();
  await pushImage(cluster, 'default', '2');
  assert.deepEqual([(await apply(seed)).Changes?.length, (await sync('site')).Held], [1, []]);
});

test("a tenant who uses the name of another namespace's source does not change its records", async (t) => {
  const cluster = await TestCluster.start(t, { options: { acl: { ...noAcls, enabled: true } } });
  const root = must((await cluster.call(ACL_Bootstrap, {})).Tokens?.[0], 'token').SecretID;
  const apply = (AuthToken: string, Objects: ApplyObject[]) =>
    cluster.call(Apply_Run, {
      Apply: make(ApplyRequest, { Source: 'shop', Objects }),
      Namespace: 'default',
      AuthToken,
    });
  const namespace = make(ApplyObject, {
    Kind: 'namespace',
    Path: 'a.namespace.hcl',
    Spec: { Name: 'tenant', Capabilities: { EnabledTaskDrivers: ['raw_exec'] } },
  });
  const own = job('own', { Namespace: 'tenant' });
  await apply(root, [namespace, job('web'), own]);
  await cluster.server.context.writes.write('invite', (tx) => {
    tx.put(
      'aclPolicies',
      make(ACLPolicy, { Name: 'tenant', Rules: 'namespace "tenant" { policy = "write" }' }),
    );
  });
  const Tokens = [make(ACLToken, { Type: 'client', Policies: ['tenant'] })];
  const created = await cluster.call(ACL_UpsertTokens, { Tokens, AuthToken: root });
  await apply(must(created.Tokens?.[0], 'token').SecretID, [own]);
  assert.deepEqual(
    [...cluster.state.list('appliedObjects')].map(({ Declared }) => Declared),
    [true, true, true],
  );
});

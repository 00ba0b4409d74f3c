// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import {
  BackupOperation,
  CatalogNode,
  CatalogService,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  NamespaceCapabilities,
  Operation_List,
  Operator_SnapshotRestore,
  TaskBackup,
  TaskVolumeBackup,
} from '@serai/api';
import { recipeCommands } from '#backup';
import { AppError, must } from '#base';
import { type Batch, type CommitOutcome, encodeRowStream, MemoryEngine } from '#engine';
import { canonicalizeJob, tasksOf, tasksUpdated } from '#model';
import { frameError } from '#rpc';
import {
  currentSchemaVersion,
  initializeState,
  jobVersionOf,
  namespacesUsing,
  newBackupSource,
  registerInCatalog,
  type StateReader,
  schemaVersion,
  storedRows,
  type Tx,
  writeArchive,
} from '#state';
import {
  eventually,
  GatedEngine,
  memoryServer,
  mockAlloc,
  mockBatchJob,
  mockTask,
  mockTaskGroup,
  ServerGroup,
  TestCluster,
  TestState,
} from '#testing';
import { finishMigrations, migrateState } from './migrations.ts';

const runId = 'shop/run-1767225600-3f2a';
const dispatchedId = 'shop/dispatch-a/run-1767225600-3f2a';

/** Writes one row of each old form, as the releases up to 0.5.0 did. */
function putOldRows(tx: Tx): void {
  initializeState(tx);
  const { Generation: _, ...volume } = newBackupSource({
    ID: 'data',
    Kind: 'docker',
    Namespace: 'default',
    Name: 'data',
    NodeID: 'node',
  });
  tx.put('backupSources', { ...volume, Pinned: true, HeldBy: 'move', RepositoryError: 'failed' } as never);
  const move = { ID: 'move', Kind: 'move', Namespace: 'default', VolumeIDs: ['data'], Status: 'running' };
  tx.put('backupOperations', make(BackupOperation, move));

  const job = mockBatchJob({ ID: runId, ParentID: 'shop', CreateIndex: 1, Status: 'dead' });
  tx.put('jobs', job);
  tx.put('jobVersions', jobVersionOf(job));
  for (const ID of ['first', 'second', 'run'])
    tx.put('allocs', mockAlloc({ ID, Job: job, ClientStatus: 'complete' }));

  tx.put('jobs', mockBatchJob({ ID: dispatchedId, ParentID: 'shop', Dispatched: true }));

  const node = make(CatalogNode, { Node: 'outside', Address: '10.0.0.1' });
  const service = make(CatalogService, { ID: 'db', Service: 'db' });
  registerInCatalog(tx, { node, service, checks: [], skipNodeUpdate: false }, { nowMs: 0 });
  tx.put('serviceIndexes', { Name: 'db', ModifyIndex: 1 });
}

function assertMigrated(state: StateReader): void {
  assert.partialDeepStrictEqual(state.get('backupSources', 'data'), {
    Generation: 1,
    Pinned: true,
    HeldBy: '',
    MayBeDamaged: true,
  });
  assert.deepEqual([...state.list('backupOperations')], []);
  assert.deepEqual(
    [state.job('default', runId), state.jobVersion('default', runId, 0), state.alloc('run')?.Job].map(
      (job) => job?.OneOff,
    ),
    [true, true, true],
  );
  assert.ok(!state.job('default', dispatchedId)?.OneOff);
  assert.deepEqual(namespacesUsing(state, 'db'), ['']);
}

/** Fills an engine with the rows that `put` writes. */
async function engineWith<E extends MemoryEngine>(engine: E, put: (tx: Tx) => void): Promise<E> {
  const state = new TestState();
  state.write(put);
  const rows = storedRows(state.snapshot.tables, {});
  await engine.restore(Readable.from(encodeRowStream({ index: state.index, rows })));
  return engine;
}

/** Takes at most three rows in a commit, and fails every commit after the first `left`. */
class DyingEngine extends GatedEngine {
  left: number;

  constructor(left: number) {
    super({ maxChanges: 4, maxBytes: 1 << 20 });
    this.left = left;
  }

  override commit(batch: Batch): Promise<CommitOutcome> {
    const isMigration = !batch.changes.some(({ key }) => key.startsWith('rootKeys/'));
    if (isMigration && this.left-- <= 0) return Promise.reject(new AppError('internal', 'killed'));
    return super.commit(batch);
  }
}

async function restore(cluster: TestCluster, put: (tx: Tx) => void): Promise<void> {
  const { body } = await writeArchive({ engine: await engineWith(new MemoryEngine(), put) });
  const stream = await cluster.rpc.stream(Operator_SnapshotRestore, { Region: 'global' });
  for await (const Payload of body) await stream.send({ Error: null, Payload });
  await stream.send({ Error: { Message: 'EOF', Code: null }, Payload: null });
  for await (const frame of stream.frames()) {
    const error = frameError(frame);
    if (error) throw error;
  }
}

const startOn = (t: TestContext, engine: MemoryEngine) => TestCluster.start(t, { dependencies: { engine } });

test('a new cluster has the current schema version', async (t) => {
  const cluster = await TestCluster.start(t);
  assert.equal(schemaVersion(cluster.state), currentSchemaVersion);
});

test('a single server migrates old data before it serves, and lists an old move as failed', async (t) => {
  const cluster = await startOn(t, await engineWith(new MemoryEngine(), putOldRows));

  assertMigrated(cluster.state);
  assert.equal(schemaVersion(cluster.state), currentSchemaVersion);
  const { Operations } = await cluster.call(Operation_List, { Namespace: 'default' });
  assert.partialDeepStrictEqual(Operations, [{ ID: 'move', Kind: 'volume-move', Status: 'failed' }]);
});

test('what the previous release wrote after the version was raised is migrated too', async (t) => {
  const engine = await engineWith(new MemoryEngine(), (tx) => {
    putOldRows(tx);
    tx.put('schema', { Version: currentSchemaVersion, Release: '0.7.0' });
  });
  assertMigrated((await startOn(t, engine)).state);
});

test('the next leader finishes the migrations of one that was killed at any commit', async (t) => {
  let commits = 0;
  for (; ; commits++) {
    const dying = await engineWith(new DyingEngine(commits), putOldRows);
    const server = memoryServer({ dependencies: { engine: dying } });
    const wasKilled = await server.start().then(
      () => false,
      (error: unknown) => assert.match(String(error), /killed/) === undefined,
    );
    const left = new MemoryEngine();
    await left.restore(dying.snapshot());
    await server.stop();
    if (!wasKilled) break;

    const next = await startOn(t, left);
    assertMigrated(next.state);
    assert.equal(next.state.get('operations', 'move')?.Status, 'failed');
    assert.equal(schemaVersion(next.state), currentSchemaVersion);
  }
  assert.ok(commits >= 7, `only ${commits} commits were interrupted`);
});

test('a job that was stored with the commands of its recipes is unchanged by its next submission', async (t) => {
  const block = { Recipe: 'postgres', Mode: 'dump', MaxPause: 60e9 };
  const jobWith = (commands = {}) => {
    const ForVolumes = [make(TaskVolumeBackup, { ...block, ...commands, Volume: 'data' })];
    const Tasks = [mockTask({ Backup: make(TaskBackup, { ...block, ...commands, ForVolumes }) })];
    return mockBatchJob({ ID: 'db', CreateIndex: 1, TaskGroups: [mockTaskGroup({ Name: 'db', Tasks })] });
  };
  const stored = jobWith(recipeCommands(block));
  const cluster = await startOn(
    t,
    await engineWith(new MemoryEngine(), (tx) => {
      initializeState(tx);
      tx.put('jobs', stored);
      tx.put('jobVersions', jobVersionOf(stored));
    }),
  );
  const migrated = cluster.state.job('default', 'db') ?? assert.fail();
  assert.match(JSON.stringify(stored), /pg_dumpall/);
  assert.equal(tasksUpdated(stored, migrated, 'db'), false);
  for (const submitted of [jobWith(), stored])
    assert.deepEqual(tasksOf(canonicalizeJob(submitted))[0]?.Backup, tasksOf(migrated)[0]?.Backup);
  assert.doesNotMatch(JSON.stringify(migrated), /pg_dumpall/);
});

test('only a namespace with confined raw_exec jobs gets the grant, and only once', async (t) => {
  const TaskGroups = [mockTaskGroup({ Tasks: [mockTask({ Driver: 'raw_exec' })] })];
  const lists = { open: null, listed: ['docker', 'raw*'], denied: ['docker'], operators: null };
  const engine = await engineWith(new MemoryEngine(), (tx) => {
    initializeState(tx);
    for (const [Name, EnabledTaskDrivers] of Object.entries(lists)) {
      const Capabilities = make(NamespaceCapabilities, { EnabledTaskDrivers });
      tx.put('namespaces', make(Namespace, { Name, Capabilities }));
      const job = mockBatchJob({
        Namespace: Name,
        TaskGroups,
        ConfinedAs: Name === 'operators' ? 0 : 70_000,
      });
      tx.put('jobs', job);
      tx.put('jobVersions', jobVersionOf(job));
    }
  });
  const cluster = await startOn(t, engine);
  const enabled = (name: string) => cluster.state.namespace(name)?.Capabilities?.EnabledTaskDrivers ?? null;
  assert.deepEqual(Object.keys(lists).map(enabled), [
    ['*', 'raw_exec'],
    ['docker', 'raw*', 'raw_exec'],
    ['docker'],
    null,
  ]);

  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'open' })] });
  await migrateState(cluster.server.context);
  assert.equal(enabled('open'), null);
});

test('a restored snapshot is migrated before any reader sees it', async (t) => {
  const cluster = await TestCluster.start(t);
  const restored: StateReader[] = [];
  cluster.server.context.store.onCommit(({ reset, snapshot }) => reset && restored.push(snapshot));

  await restore(cluster, putOldRows);

  assertMigrated(must(restored[0], 'restored state'));
  await cluster.settle();
  await eventually(() => schemaVersion(cluster.state) === currentSchemaVersion, 'the version is raised');
});

test('a server refuses newer data, whether stored or restored, and changes nothing', async (t) => {
  const putNewer = (tx: Tx) => tx.put('schema', { Version: currentSchemaVersion + 1, Release: '9.0.0' });
  const message = /written by Serai 9\.0\.0.*Install Serai 9\.0\.0 or later, or restore a snapshot/;
  const engine = await engineWith(new MemoryEngine(), putNewer);
  const index = await engine.committedIndex();
  await assert.rejects(memoryServer({ dependencies: { engine } }).start(), message);
  assert.equal(await engine.committedIndex(), index);

  const cluster = await TestCluster.start(t);
  const before = cluster.state;
  await assert.rejects(restore(cluster, putNewer), message);
  assert.equal(cluster.state, before);
});

test('the schema version waits for the last server, and each new leader migrates what an older one wrote', async (t) => {
  const group = await ServerGroup.start(t, 3);
  const older = await group.leader();
  group.outdated.add(older);
  await older.server.context.writes.write('test', (tx) => {
    tx.delete('schema', 'version');
    putOldRows(tx);
  });
  group.outdated.add(must((await group.followers())[1], 'third server'));
  await group.stop(older);

  const { context } = (await group.leader()).server;
  assertMigrated(context.store.snapshot());
  const [follower] = await group.followers();
  assertMigrated(await must(follower, 'follower').server.context.store.snapshotAt(context.store.index));

  // A failed server may return with the previous release, and so may a member of etcd that gossip does not know.
  group.outdated.delete(must(follower, 'follower'));
  assert.equal(await finishMigrations(context), true);
  group.outdated.clear();
  const stateMembers = { list: async () => [{ name: 'unseen', peerUrl: '' }] } as never;
  assert.equal(await finishMigrations({ ...context, stateMembers }), true);
  assert.equal(schemaVersion(context.store.snapshot()), 1);

  assert.equal(await finishMigrations(context), false);
  assert.equal(schemaVersion(context.store.snapshot()), currentSchemaVersion);
});

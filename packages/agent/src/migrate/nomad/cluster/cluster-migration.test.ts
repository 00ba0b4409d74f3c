// SPDX-License-Identifier: MPL-2.0
// Kills the migration command before and after each change that it makes to either cluster, and runs it again.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AppError, systemClock } from '#base';
import { ClusterMigration } from './cluster-migration.ts';
import { rollBackClusterMigration } from './cluster-rollback.ts';
import type { PreflightFinding } from './finding.ts';
import type { NomadInventory, NomadNode } from './inventory.ts';
import { MigrationJournal } from './journal.ts';
import type {
  AllocOutcome,
  ClusterMigrationDependencies,
  MigrationSource,
  MigrationTarget,
  QueuedJob,
} from './migration-dependencies.ts';

const nodes = ['a', 'b'].map(
  (id): NomadNode => ({
    id,
    name: id,
    status: 'ready',
    version: '1.6.3',
    address: `${id}:4646`,
    secure: false,
    datacenter: 'dc1',
    pool: 'default',
    attributes: {},
  }),
);
const oldServers = ['old:4647'];
const newServers = ['new:4647'];

/** Fakes of both clusters, with only what the migration steps use. */
class Clusters {
  scheduler: Readonly<Record<string, unknown>> = { SchedulerAlgorithm: 'spread' };
  servers = new Map(nodes.map(({ id }) => [id, oldServers as readonly string[]]));
  own = 'empty';
  /** The addresses of the servers at `-to`. */
  rpc = newServers;
  changes = 0;
  /** The objects that the old cluster exports, each with its kind. */
  objects: readonly (readonly [string, object])[] = [];
  /** The allocations on the new servers after the import. */
  outcomes: Readonly<Record<string, AllocOutcome>> = { 1: 'running' };
  /** The job version of allocation 1 on the new servers. */
  jobVersion = 0;
  isBatch = false;
  overwritten: string[] = [];
  replaced: string[] = [];
  queued: readonly QueuedJob[] = [];
  newJobs: Awaited<ReturnType<MigrationTarget['jobs']>> = [];
  /** The jobs that were stopped on the old servers while they were frozen. */
  stopped: string[] = [];
  /** The clients whose agent is Serai. */
  seraiClients = new Set<string>();
  /** The clients whose HTTP API does not respond. */
  silent = new Set<string>();
  /** The clients that no server can reach. */
  dead = new Set<string>();
  /** The state of the new servers in each snapshot that was saved. */
  saved: string[] = [];
  output = '';
  onSwitch = (): void => {};
  /** The clients that get one more response from the new servers after they were switched back. */
  lateResponses = new Set<string>();
  /** What the old servers and the clients report after the clients were switched back. */
  back = { isReady: true, heartbeatAgeMs: 0 };
  /** The clients that the old servers consider ready only after an allocation update. */
  initializing = new Set<string>();
  /** The change at which the command is killed, and whether that change has been applied by then. */
  killedAt = { change: 0, isDone: false };

  get facts(): NomadInventory {
    return {
      region: 'global',
      servers: [],
      rpc: oldServers,
      acls: false,
      tokenType: '',
      tls: false,
      nodes,
      jobs: [],
      running: new Map([['a', ['1']]]),
      placements: new Map(),
      csiVolumes: 0,
      hostVolumes: 0,
      scheduler: this.scheduler,
    };
  }

  get old(): MigrationSource {
    return {
      facts: this.facts,
      schedule: (config) => this.#change({ scheduler: config }),
      isReady: async ({ id }) => this.back.isReady && !this.dead.has(id) && !this.initializing.has(id),
      requestAllocUpdate: async ({ id }) => this.initializing.delete(id),
      heartbeatAgeMs: async ({ id }) => {
        if (this.lateResponses.delete(id)) this.servers.set(id, newServers);
        return this.back.heartbeatAgeMs;
      },
      bundle: async () => this.objects.map((each) => Buffer.from(JSON.stringify(each))),
      replaceAlloc: async (node, id) => void this.replaced.push(`${node.id}/${id}`),
      replaceCollectedAlloc: async (id) => !this.isBatch && this.replaced.push(id) > 0,
      jobVersions: async () => new Map([['1', 0]]),
      queuedJobs: async () => this.queued,
      stopJob: async ({ namespace, id }) => {
        if (this.scheduler['PauseEvalBroker']) this.stopped.push(`${namespace}/${id}`);
      },
      runsSerai: async (node) => this.seraiClients.has(this.#agent(node)),
      servers: async (node) => this.servers.get(this.#agent(node)) ?? [],
      setServers: async (node, servers) =>
        await this.#change({ servers: new Map([...this.servers, [this.#agent(node), servers]]) }),
    };
  }

  get new(): MigrationTarget {
    return {
      facts: { region: 'global', acls: false, catalog: false, rpcTls: 'off', rpc: this.rpc },
      import: async (_, { trial }) => {
        if (this.own === 'imported') throw new AppError('conflict', 'this region has them already');
        if (!trial) await this.#change({ own: 'imported' });
        return { counts: {}, remarks: [], replaced: this.overwritten };
      },
      save: () => this.#change({ saved: [...this.saved, this.own] }),
      restore: () => this.#change({ own: 'empty' }),
      jobs: async () => this.newJobs,
      knows: async () => this.own === 'imported',
      reach: async ({ id }) => {
        this.onSwitch();
        if (this.dead.has(id)) throw new Error('no path to node');
      },
      jobVersions: async () => new Map([['1', this.jobVersion]]),
      allocations: async () => new Map(this.own === 'imported' ? Object.entries(this.outcomes) : []),
    };
  }

  #agent({ id }: NomadNode): string {
    if (this.silent.has(id) || this.dead.has(id)) throw new Error('connection refused');
    return id;
  }

  async #change(change: Partial<Clusters>): Promise<void> {
    const isLast = ++this.changes === this.killedAt.change;
    if (isLast && !this.killedAt.isDone) throw new Error('killed');
    Object.assign(this, change);
    if (isLast) throw new Error('killed');
  }
}

function scene(t: TestContext): {
  clusters: Clusters;
  directory: string;
  run: (options?: Options) => Promise<boolean>;
  back: (waitMs?: number, givesUpLostClients?: boolean) => Promise<void>;
} {
  const directory = mkdtempSync(join(tmpdir(), 'serai-move-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const clusters = new Clusters();
  const parts = async (): Promise<ClusterMigrationDependencies> => ({
    old: clusters.old,
    own: clusters.new,
    journal: await MigrationJournal.open(join(directory, 'journal.json'), 'http://old'),
    clock: systemClock,
    signal: new AbortController().signal,
    say: (line) => {
      clusters.output += `${line}\n`;
    },
  });
  const run = async ({
    findings = [],
    checkOnly = false,
    method = 'run',
    movedByHand,
  }: Options = {}): Promise<boolean> => {
    const reach = nodes.map((node) => ({ node, problem: node.id === movedByHand ? 'a server' : undefined }));
    const options = { findings, reach, checkOnly, waitMs: 1_000, snapshotPath: join(directory, 'snap') };
    const confirmReplacing = async (lines: readonly string[]) => assert.equal(lines.length, 0, 'no consent');
    return await new ClusterMigration({ ...options, confirmReplacing, settleMs: 0 }, await parts())[method]();
  };
  return {
    clusters,
    directory,
    run,
    back: async (waitMs = 0, givesUpLostClients = false) =>
      await rollBackClusterMigration(await parts(), { waitMs, givesUpLostClients }),
  };
}

interface Options {
  readonly findings?: readonly PreflightFinding[];
  readonly checkOnly?: boolean;
  /** The ID of a client that the migration cannot switch. */
  readonly movedByHand?: string;
  readonly method?: 'run' | 'runOrRollBack';
}

/** Number of changes in a full migration: schedule, save, import, and one for each client. */
const changesOfAll = 5;
const kills = Array.from({ length: changesOfAll }, (_, i) => i + 1).flatMap((change) =>
  [false, true].map((isDone) => ({ change, isDone })),
);

test('running the checks changes nothing, and neither does a failed check', async (t) => {
  const { clusters, run } = scene(t);
  assert.equal(await run({ checkOnly: true }), true);
  assert.equal(await run({ findings: [{ level: 'stop', text: 'no' }] }), false);
  assert.equal(clusters.changes, 0);
  assert.equal(await run(), true);
  assert.equal(clusters.changes, changesOfAll);
});

test('a migration that is interrupted at any step resumes and reaches the same result', async (t) => {
  for (const killedAt of kills) {
    const { clusters, run } = scene(t);
    clusters.killedAt = killedAt;
    await assert.rejects(run(), /killed/);
    assert.equal(await run(), true, JSON.stringify(killedAt));
    assert.deepEqual([...clusters.servers.values()], [newServers, newServers]);
    const { SchedulerAlgorithm, RejectJobRegistration } = clusters.scheduler;
    assert.deepEqual([clusters.own, SchedulerAlgorithm, RejectJobRegistration], ['imported', 'spread', true]);
  }
});

test('a migration can be rolled back from any step, even if the rollback is interrupted', async (t) => {
  for (const killedAt of [...kills, { change: 99, isDone: false }]) {
    const { clusters, run, back } = scene(t);
    clusters.killedAt = killedAt;
    await run().catch(() => {});
    clusters.killedAt = { change: clusters.changes + 2, isDone: true };
    await back().catch(() => {});
    await back();
    assert.deepEqual([...clusters.servers.values()], [oldServers, oldServers]);
    const { SchedulerAlgorithm, RejectJobRegistration = false, PauseEvalBroker = false } = clusters.scheduler;
    assert.deepEqual(
      [clusters.own, SchedulerAlgorithm, RejectJobRegistration, PauseEvalBroker],
      ['empty', 'spread', false, false],
      JSON.stringify(killedAt),
    );
  }
});

test('a failed migration rolls itself back, unless it resumed an earlier one', async (t) => {
  for (const killedAt of kills) {
    const { clusters, run } = scene(t);
    clusters.killedAt = killedAt;
    assert.equal(await run({ method: 'runOrRollBack' }), false);
    assert.deepEqual([...clusters.servers.values()], [oldServers, oldServers]);
    assert.deepEqual([clusters.own, clusters.scheduler['PauseEvalBroker']], ['empty', false]);
  }
  const { clusters, run } = scene(t);
  await run();
  clusters.killedAt = { change: clusters.changes + 1, isDone: false };
  await assert.rejects(run({ method: 'runOrRollBack' }), /killed/);
  assert.equal(clusters.own, 'imported');
});

test('the old cluster stays frozen until its clients are ready and have sent it a heartbeat', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  for (const state of [
    { isReady: false, heartbeatAgeMs: 0 },
    { isReady: true, heartbeatAgeMs: 600_000 },
  ]) {
    clusters.back = state;
    await assert.rejects(back(), /stays frozen; repeat -undo when client a is back/);
    assert.equal(clusters.scheduler['PauseEvalBroker'], true);
  }
  clusters.back = { isReady: true, heartbeatAgeMs: 0 };
  await back();
  assert.equal(clusters.scheduler['PauseEvalBroker'], false);
});

test('a client that a late heartbeat response points at the new servers is switched back again', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.lateResponses.add('b');
  await back(60_000);
  assert.deepEqual([...clusters.servers.values()], [oldServers, oldServers]);
});

test('a rollback makes a disconnected client report its allocations, so that it becomes ready', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.initializing.add('a');
  await back(60_000);
  assert.equal(clusters.scheduler['PauseEvalBroker'], false);
  assert.deepEqual(clusters.output.match(/SIGCONT to a task on \w/g), ['SIGCONT to a task on a']);
});

test('a migration fails if a client returns to the old servers after it has reached the new ones', async (t) => {
  const { clusters, run } = scene(t);
  clusters.onSwitch = () => void clusters.servers.set('b', oldServers);
  assert.equal(await run({ method: 'runOrRollBack' }), false);
  assert.match(clusters.output, /returned to the old servers.+: b\. Set consul \{ client_auto_join = false/);
  assert.equal(clusters.own, 'empty');
});

const variable = (ModifyIndex: number) =>
  ['variable', { Namespace: 'dev', Path: 'app', ModifyIndex }] as const;

test('a migration is not resumed if the old cluster has changed since it was copied', async (t) => {
  // Kill the command as the import completes, and at the first client.
  for (const change of [3, 4]) {
    const { clusters, run, back } = scene(t);
    clusters.objects = [variable(1), ['token', { AccessorID: 'leaked', ModifyIndex: 2 }]];
    clusters.killedAt = { change, isDone: true };
    await assert.rejects(run(), /killed/);
    const child = { Namespace: 'dev', ID: 'cron/periodic-1', ParentID: 'cron', JobModifyIndex: 5 };
    clusters.objects = [variable(3), ['policy', { Name: 'ops', ModifyIndex: 4 }], ['job', child]];
    assert.equal(await run(), false);
    assert.deepEqual(clusters.output.match(/(?<=STOP ).+(?= on the old cluster)/g), [
      'ACL policy ops was created',
      'ACL token leaked was deleted',
      'variable dev/app was changed',
    ]);
    assert.deepEqual(clusters.servers.get('b'), oldServers);
    await back();
    assert.equal(await run(), true);
  }
});

test('changes to the old cluster while the clients switch are reported', async (t) => {
  const { clusters, run } = scene(t);
  clusters.onSwitch = () => {
    clusters.objects = [variable(1)];
  };
  assert.equal(await run(), true);
  assert.match(clusters.output, /NOW {2}variable dev\/app was created on the old cluster/);
});

test('a rollback replaces the allocations that were stopped, but not those that finished', async (t) => {
  const cases = [
    ['running', [], /^(?!.*allocation 1)/s],
    ['stopped', ['a/1'], /allocation 1 on a stopped after the import, and is replaced/],
    ['finished', [], /allocation 1 on a has finished/],
  ] as const;
  for (const [outcome, replaced, message] of cases) {
    const { clusters, run, back } = scene(t);
    await run();
    clusters.outcomes = { 1: outcome, 2: 'running' };
    await back();
    assert.deepEqual(clusters.replaced, replaced);
    assert.match(clusters.output, message);
    assert.match(clusters.output, /Nomad does not know these allocations: 2\. On its clients, they stop/);
  }
});

test('a rollback saves the state of the new servers before it discards it', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  await back();
  assert.deepEqual(clusters.saved, ['empty', 'imported']);
  assert.match(clusters.output, /not copied back: .+-undone-\d+\.snap has them/);
});

test('a rollback changes nothing until the allocations that were updated in place are stopped', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.jobVersion = 1;
  await assert.rejects(back(), /nothing was rolled back: .+"serai alloc stop".+\n {2}1$/);
  assert.equal(clusters.changes, changesOfAll);
  clusters.outcomes = { 1: 'stopped' };
  await back();
  assert.deepEqual(clusters.replaced, ['a/1']);
});

test('a rollback changes nothing until the replaced clients run Nomad again', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.seraiClients.add('a');
  await assert.rejects(back(), /nothing was rolled back: .+"serai import client -undo".+\n {2}a$/);
  assert.equal(clusters.changes, changesOfAll);
  clusters.seraiClients.clear();
  await back();
  assert.match(clusters.output, /accepts changes again/);
});

test('a rollback replaces garbage-collected allocations, except batch ones, which it reports', async (t) => {
  for (const isBatch of [false, true]) {
    const { clusters, run, back } = scene(t);
    await run();
    clusters.outcomes = {};
    clusters.isBatch = isBatch;
    await back();
    assert.equal(clusters.replaced.includes('1'), !isBatch);
    assert.equal(/NOW {2}allocation 1 on a was garbage collected/.test(clusters.output), isBatch);
  }
});

test('a rollback stops the queued jobs that the new servers have finished, before it unfreezes', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.queued = [
    { namespace: 'a', id: 'report', isPeriodicLaunch: false },
    { namespace: 'b', id: 'report', isPeriodicLaunch: false },
    { namespace: 'a', id: 'cron/periodic-1', isPeriodicLaunch: true },
    { namespace: 'a', id: 'cron/periodic-2', isPeriodicLaunch: true },
    { namespace: 'a', id: 'unknown', isPeriodicLaunch: false },
  ];
  clusters.newJobs = [
    { namespace: 'a', id: 'report', hasFinished: true },
    { namespace: 'b', id: 'report', hasFinished: false },
    { namespace: 'a', id: 'cron/periodic-2', hasFinished: false },
  ];
  await back();
  assert.deepEqual(clusters.stopped, ['a/report', 'a/cron/periodic-1']);
  assert.match(clusters.output, /NOW {2}Nomad will run job a\/unknown/);
});

test('a rollback leaves the allocations alone if the new servers no longer hold the import', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.own = 'restored by hand';
  await back();
  assert.deepEqual([clusters.replaced, clusters.own], [[], 'restored by hand']);
  assert.deepEqual([...clusters.servers.values()], [oldServers, oldServers]);
  assert.equal(clusters.scheduler['PauseEvalBroker'], false);
  assert.match(clusters.output, /NOW {2}the new servers no longer hold the import/);
});

test('a rollback changes nothing if the clients use other servers than those that it was given', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.own = 'unrelated';
  clusters.rpc = ['other:4647'];
  await assert.rejects(back(), /nothing was rolled back: .+client a uses new:4647.+-to/);
  assert.deepEqual([clusters.changes, clusters.replaced], [changesOfAll, []]);
});

test('a migration is not resumed on servers that no longer hold its import', async (t) => {
  const { clusters, run } = scene(t);
  await run();
  clusters.own = 'empty';
  assert.equal(await run(), false);
  assert.equal(clusters.changes, changesOfAll);
  assert.match(clusters.output, /STOP the new servers do not hold the import/);
});

test('a rollback without its journal fails if the cluster was imported', async (t) => {
  const { clusters, run, back, directory } = scene(t);
  await back();
  assert.match(clusters.output, /nothing to roll back/);
  await run();
  rmSync(join(directory, 'journal.json'));
  await assert.rejects(back(), /there is no journal at .+journal\.json.+-journal/);
});

test('a rollback also waits for a replaced client that was moved by hand', async (t) => {
  const { clusters, run, back } = scene(t);
  await run({ movedByHand: 'b' });
  clusters.seraiClients.add('b');
  await assert.rejects(back(), /these clients run Serai.+\n {2}b$/);
});

test('a rollback returns the other clients if one is gone, and finishes without it only with -without-lost-clients', async (t) => {
  const { clusters, run, back } = scene(t);
  await run();
  clusters.dead.add('a');
  await assert.rejects(back(), /stays frozen.+-without-lost-clients.+\n {2}a: connection refused$/);
  assert.deepEqual([clusters.servers.get('b'), clusters.scheduler['PauseEvalBroker']], [oldServers, true]);
  await back(0, true);
  assert.deepEqual([clusters.own, clusters.scheduler['PauseEvalBroker']], ['empty', false]);
  assert.match(clusters.output, /NOW {2}client a does not respond/);

  clusters.dead.clear();
  const { changes } = clusters;
  await back();
  assert.deepEqual(
    [clusters.servers.get('a'), clusters.changes, clusters.replaced],
    [oldServers, changes + 1, []],
  );
  await back();
  assert.match(clusters.output, /nothing to roll back/);
});

test('-without-lost-clients does not give up a client that the new servers still reach', async (t) => {
  for (const movedByHand of ['', 'a']) {
    const { clusters, run, back } = scene(t);
    await run({ movedByHand });
    clusters.silent.add('a');
    clusters.back = { isReady: false, heartbeatAgeMs: 0 };
    await assert.rejects(back(0, true), /stays frozen/);
    assert.equal(clusters.scheduler['PauseEvalBroker'], true);
  }
});

test('-without-lost-clients finishes a rollback without a client that died before it was switched', async (t) => {
  const { clusters, run, back } = scene(t);
  clusters.dead.add('a');
  await assert.rejects(run(), /connection refused/);
  await assert.rejects(back(), /stays frozen/);
  await back(0, true);
  assert.equal(clusters.scheduler['PauseEvalBroker'], false);
  assert.match(clusters.output, /NOW {2}client a does not respond/);
});

test('without consent to overwrite objects, neither cluster is changed, and a check only names them', async (t) => {
  const { clusters, run } = scene(t);
  clusters.overwritten = ['it replaces default/db'];
  assert.ok(await run({ checkOnly: true }));
  assert.match(clusters.output, /note it replaces default\/db/);
  await assert.rejects(run({ method: 'runOrRollBack' }), /no consent/);
  assert.equal(clusters.changes, 0);
});

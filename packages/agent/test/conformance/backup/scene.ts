// SPDX-License-Identifier: MPL-2.0
// A server on virtual time, with a restic and nodes that keep the contents of volumes as strings.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { TestContext } from 'node:test';
import * as api from '@serai/api';
import { backupFaultOf, newRecoveryKey, type Repository, type Snapshot } from '#backup';
import { AppError, type Clock, must, seededRandom, systemClock, unlessAborted } from '#base';
import type { RpcCaller } from '#rpc';
import { openOperations, volumeLock } from '#state';
import {
  type FakeNode,
  FakeRpc,
  mockJob,
  mockNode,
  mockTask,
  mockTaskGroup,
  TestCluster,
  type TestClusterOptions,
  VirtualClock,
} from '#testing';
import type { BackupTools } from '../../../src/server/backup/context.ts';

export const recoveryKey = newRecoveryKey(seededRandom(1)).reveal();
export const target = api.make(api.BackupTargetSpec, {
  URL: 's3:https://s3.example.com/bucket',
  AccessKeyID: 'id',
  SecretAccessKey: 'hunter2',
});

type Restic = BackupTools['restic'];
type Stored = Snapshot & { readonly contents: string };

/** The repositories of a backup target. */
class FakeTarget implements Restic {
  readonly repositories = new Map<string, { readonly password: string; snapshots: Stored[] }>();
  isReachable = true;
  /** Whether listing snapshots takes until it is canceled. */
  isStuck = false;
  readonly #clock: Clock;
  #made = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  open(path: string, password: string): { snapshots: Stored[] } {
    const fault = (restic: string, text: string) =>
      new AppError('unavailable', text, { context: { restic } });
    const found = this.repositories.get(path);
    if (!this.isReachable) throw fault('other', 'the backup target is unreachable');
    if (!found) throw fault('no-repository', 'the target has no such repository');
    if (found.password !== password) throw fault('wrong-key', 'wrong key');
    return found;
  }
  add(path: string, password: string, fields: Pick<Stored, 'tags' | 'contents'>): string {
    const id = String(++this.#made).padStart(8, '0');
    this.open(path, password).snapshots.push({ ...fields, id, timeMs: this.#clock.nowMs() });
    return id;
  }
  async init({ path, password }: Repository): Promise<void> {
    this.repositories.set(path, { password: password.reveal(), snapshots: [] });
  }
  async snapshots(...[{ path, password }, signal]: Parameters<Restic['snapshots']>): Promise<Snapshot[]> {
    if (this.isStuck) await this.#clock.sleep(86_400_000, signal);
    return [...this.open(path, password.reveal()).snapshots];
  }
  async backup(
    ...[{ path, password }, , { tags }]: Parameters<Restic['backup']>
  ): ReturnType<Restic['backup']> {
    return { id: this.add(path, password.reveal(), { tags, contents: '' }), bytes: 1 };
  }
  async forget({ path, password }: Repository, ids: readonly string[]): Promise<void> {
    const repository = this.open(path, password.reveal());
    repository.snapshots = repository.snapshots.filter(({ id }) => !ids.includes(id));
  }
  async check(..._of: Parameters<Restic['check']>): Promise<void> {}

  async pack(..._of: Parameters<Restic['pack']>): Promise<void> {}
}

type Frames = AsyncGenerator<Partial<api.BackupFrame>>;

/** A node that carries out the leader's orders. */
export class Machine {
  /** The contents of its volumes and of its kept copies, by ID. */
  readonly disk = new Map<string, string>();
  readonly orders: api.BackupOrder[] = [];
  /** Called before each order, which fails if this throws. */
  before = async (_order: api.BackupOrder): Promise<void> => {};
  /** Called after each order has had its effect, before the leader learns of it. */
  after = async (_order: api.BackupOrder): Promise<void> => {};
  /** The frame that it repeats for as long as this returns one, instead of carrying out an order. */
  hangs = (_order: api.BackupOrder): Partial<api.BackupFrame> | undefined => undefined;
  readonly stages = new Map<string, { state: string; readonly contents: string; readonly kept?: string }>();
  /** Whether the task's `restore_command` fails. */
  rejectsDump = false;
  /** What it reports with each dump. */
  problem = '';
  /** What it adds to each result, such as the database that it has found. */
  findings: Partial<api.BackupOrderResult> = {};
  /** How many of the next orders do not reach it. */
  missedOrders = 0;
  /** The deletion of a volume waits for this. */
  beforeDelete = Promise.resolve();
  /** Called for each image that it should pull. Returns why it can't, or ''. */
  pull = async (_image: unknown): Promise<string> => '';
  readonly node: FakeNode;
  readonly #offered: Record<string, NonNullable<api.Node['HostVolumes']>[string]> = {};
  readonly #cluster: TestCluster;
  readonly #target: FakeTarget;

  constructor(node: FakeNode, cluster: TestCluster, restic: FakeTarget) {
    this.node = node;
    this.#cluster = cluster;
    this.#target = restic;
  }

  /** What the server calls. */
  get caller(): RpcCaller {
    const rpc = new FakeRpc().on(api.ClientHostVolume_Create, async (volume) => {
      await this.#offer(volume);
      return { HostPath: `/v/${volume.ID}`, CapacityBytes: 0 };
    });
    rpc.on(api.ClientAllocations_PullImage, async ({ Config }) => {
      // A real call ends when its caller gives up.
      const signal = rpc.calls.at(-1)?.signal ?? new AbortController().signal;
      return {
        References: null,
        Volumes: null,
        Error: await unlessAborted(this.pull(Config?.['image']), signal),
      };
    });
    rpc.on(api.ClientHostVolume_Delete, async ({ ID }) => {
      await this.beforeDelete;
      for (const each of Object.values(this.#offered)) if (each.ID === ID) delete this.#offered[each.Name];
      await this.register();
      return {};
    });
    return {
      call: (method, args, options) =>
        this.node.silent
          ? Promise.reject(new AppError('unavailable', 'no response'))
          : rpc.call(method, args, options),
      stream: async (_method, args) => {
        if (this.missedOrders-- > 0) throw new AppError('not-found', 'No path to node');
        const input = new PassThrough({ objectMode: true }).on('error', () => {});
        const frames = this.#carryOut(args as unknown as api.BackupOrder, input[Symbol.asyncIterator]());
        return {
          send: async (frame) => void input.write(frame),
          frames: () => frames,
          close: () => void input.end(),
        };
      },
    };
  }

  /** Registers the node with its present volumes, as after a restart or a change. */
  async register(): Promise<void> {
    const Node = { ...this.node.node, HostVolumes: { ...this.#offered }, Status: 'initializing' };
    await this.#cluster.call(api.Node_Register, { Node });
    await this.node.wake();
  }

  async #offer({ ID, Name }: { readonly ID: string; readonly Name: string }): Promise<void> {
    this.#offered[Name] = { ID, Name, Path: `/v/${ID}`, ReadOnly: false };
    await this.register();
  }

  #setAside(id: string, copyId: string): string {
    const contents = this.disk.get(id);
    if (contents === undefined) return '';
    this.disk.set(copyId, this.disk.get(copyId) ?? contents).delete(id);
    return `/kept/${copyId}`;
  }

  async #retire({ ID, Name }: api.OrderedVolume, copyId: string): Promise<string> {
    delete this.#offered[Name];
    await this.register();
    return this.#setAside(ID, copyId);
  }

  async #onStage({ Action, StageID, CopyID }: api.BackupOrder, volume: api.OrderedVolume) {
    const stage = this.stages.get(StageID);
    const isCommitted = stage?.state === 'committed';
    if (Action === 'stage-kept')
      this.stages.set(StageID, {
        state: 'staged',
        contents: must(this.disk.get(CopyID), 'copy'),
        kept: CopyID,
      });
    if (Action === 'commit' && !isCommitted) {
      assert.ok(stage?.state === 'staged');
      if (stage.kept) this.disk.delete(stage.kept);
      else this.#setAside(volume.ID, CopyID);
      this.disk.set(volume.ID, stage.contents);
      stage.state = 'committed';
      if (volume.Kind === 'host') await this.#offer(volume);
    }
    if (Action === 'abandon' && isCommitted) await this.#retire(volume, CopyID);
    if (Action === 'abandon' || (Action === 'unstage' && !stage?.state.startsWith('commit')))
      this.stages.delete(StageID);
    return {
      TookCopy: Boolean(stage?.kept),
      Stage: this.stages.get(StageID)?.state ?? '',
      KeptPath: this.disk.has(CopyID) ? `/kept/${CopyID}` : '',
    };
  }

  /** Connects to the present server. */
  async connect(t: TestContext): Promise<void> {
    const caller = this.#cluster.server.localCaller({ reverse: this.caller });
    t.after(() => caller.stop());
    const beat = { Region: 'global', NodeID: this.node.id, Status: 'ready' };
    await caller.call(api.Node_UpdateStatus, api.make(api.Node_UpdateStatus.request, beat));
  }

  async *#carryOut(order: api.BackupOrder, input: AsyncIterator<api.BackupFrame>): Frames {
    this.orders.push(order);
    for (let frame = this.hangs(order); frame; frame = this.hangs(order)) {
      yield frame;
      await this.#cluster.clock.sleep(20_000);
    }
    try {
      await this.before(order);
    } catch (error) {
      yield { Reason: backupFaultOf(error) ?? '' };
      throw error;
    }
    const volume = must(order.Volumes?.[0], 'volume');
    const { ID, Repository: path, Password } = volume;
    const result: { KeptPath?: string; Backup?: string; Stage?: string } = {};
    const stored = () =>
      this.#target.open(path, Password).snapshots.find(({ id }) => id === order.Backup)?.contents;
    if (order.Action === 'backup')
      result.Backup = this.#target.add(path, Password, { tags: [], contents: this.disk.get(ID) ?? '' });
    if (order.Action === 'copy')
      yield { Payload: Buffer.from(`${order.Pass}:${this.disk.get(order.CopyID || ID)}`) };
    if (order.Action === 'stage') {
      const text =
        order.Backup === '' ? await archiveOf(input) : `all:${order.Backup === 'empty' ? '' : stored()}`;
      const [pass, contents = ''] = text.split(':');
      this.stages.set(order.StageID, { state: pass === 'ahead' ? pass : 'staged', contents });
    }
    if (['status', 'stage-kept', 'commit', 'unstage', 'abandon'].includes(order.Action))
      Object.assign(result, await this.#onStage(order, volume));
    if (order.Action === 'load' || order.Action === 'seed') {
      const dump = must(stored(), 'dump');
      yield { Signal: 'staged' };
      if ((await input.next()).value?.Signal !== 'commit') return;
      assert.ok(!this.rejectsDump, 'the restore_command failed');
      this.disk.set(ID, `loaded ${dump}`);
    }
    if (order.Action === 'discard') this.disk.delete(order.CopyID);
    if (order.Action === 'retire') result.KeptPath = await this.#retire(volume, order.CopyID);
    await this.after(order);
    const Bytes = this.disk.get(ID)?.length ?? 0;
    const Results = [
      api.make(api.BackupOrderResult, {
        ...result,
        Bytes,
        Problem: this.problem,
        VolumeID: ID,
        Mode: order.Mode,
        ...this.findings,
      }),
    ];
    yield { Signal: 'done', Results };
  }
}

async function archiveOf(input: AsyncIterator<api.BackupFrame>): Promise<string> {
  let text = '';
  for (
    let { value } = await input.next();
    must(value, 'end of the archive').Signal !== 'end';
    { value } = await input.next()
  )
    text += Buffer.from(value.Payload ?? []).toString();
  return text;
}

/** Returns a job with one allocation that writes to the volume `data`. */
export function database(Backup?: Partial<api.TaskBackup>): api.Job {
  const Volumes = { data: api.make(api.VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) };
  const task = mockTask({
    VolumeMounts: [
      api.make(api.VolumeMount, { Volume: 'data', Destination: '/data', PropagationMode: 'private' }),
    ],
    ...(Backup && { Backup: api.make(api.TaskBackup, { MaxPause: 60 * api.second, ...Backup }) }),
  });
  return mockJob({
    ID: 'db',
    TaskGroups: [mockTaskGroup({ Count: 1, Networks: null, Volumes, Tasks: [task] })],
  });
}

type Started = Promise<{ readonly Operation: api.BackupOperation }>;

/** Joins a machine. */
export async function addMachine(
  t: TestContext,
  { cluster, restic }: Pick<Scene, 'cluster' | 'restic'>,
): Promise<Machine> {
  const Attributes = {
    ...mockNode().Attributes,
    'serai.version': '0.6.0',
    ...api.featureAttribute('imageRecipes'),
    'driver.docker': '1',
    'driver.docker.volumes.enabled': 'true',
    'plugins.host_volume.mkdir.version': '1',
  };
  const machine = new Machine(await cluster.addNode({ Attributes }), cluster, restic);
  await machine.connect(t);
  return machine;
}

/** A cluster with three machines. */
export class Scene {
  readonly cluster: TestCluster;
  readonly restic: FakeTarget;
  readonly machines: readonly [Machine, Machine, Machine];

  private constructor(cluster: TestCluster, restic: FakeTarget, machines: Scene['machines']) {
    this.cluster = cluster;
    this.restic = restic;
    this.machines = machines;
  }

  static async start(t: TestContext, dependencies: TestClusterOptions['dependencies'] = {}): Promise<Scene> {
    const directory = mkdtempSync(join(tmpdir(), 'serai-backup-'));
    const clock = new VirtualClock();
    const restic = new FakeTarget(clock);
    const cluster = await TestCluster.start(t, {
      clock,
      dependencies: { ...dependencies, backupTools: { restic, directory } },
    });
    t.after(() => rmSync(directory, { recursive: true, force: true }));
    const add = (): Promise<Machine> => addMachine(t, { cluster, restic });
    return new Scene(cluster, restic, [await add(), await add(), await add()]);
  }

  /** Replaces the leader. */
  async restart(t: TestContext): Promise<void> {
    await this.cluster.restart();
    for (const machine of this.machines) if (!machine.node.silent) await machine.connect(t);
  }

  /** Advances the time, and waits for each backup of the state, which writes real files. */
  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 5_000) {
      await this.cluster.advance(5_000);
      while (openOperations(this.cluster.state, volumeLock('state')).length > 0) {
        await systemClock.sleep(1);
        await this.cluster.settle();
      }
    }
  }

  /** Creates a volume with the contents `rows`, and returns its ID. */
  async addVolume(Name = 'data', machine = this.machines[0]): Promise<string> {
    const Volume = api.make(api.HostVolume, { Name, PluginID: 'mkdir', NodeID: machine.node.id });
    const { ID } = must((await this.cluster.call(api.HostVolume_Create, { Volume })).Volume, 'volume');
    machine.disk.set(ID, 'rows');
    return ID;
  }

  async setUp(
    fields: Partial<api.BackupSetup> = { Target: target, RecoveryKey: recoveryKey },
  ): Promise<void> {
    await this.cluster.call(api.Backup_Setup, { Setup: api.make(api.BackupSetup, fields) });
  }

  /** Waits for an operation, and returns its errors. Time passes only for restores and moves, which poll. */
  async errorsOf(started: Started): Promise<string> {
    const { ID, Kind } = (await started).Operation;
    for (let round = 0, passedMs = 0; round < 30_000 && passedMs < 3_000_000; round++) {
      const now = must((await this.cluster.call(api.Backup_GetOperation, { ID })).Operation, 'operation');
      await this.cluster.settle();
      if (now.Status === 'succeeded' || now.Status === 'failed') return (now.Errors ?? []).join('\n');
      if (Kind === 'move' || Kind === 'restore') {
        // One that takes longer waits for a deadline, which is minutes away.
        const stepMs = passedMs < 20_000 ? 100 : 5_000;
        await this.cluster.advance(stepMs);
        passedMs += stepMs;
      }
      await systemClock.sleep(1);
    }
    return assert.fail('the operation did not end');
  }

  startBackup(...VolumeIDs: string[]): Started {
    return this.cluster.call(api.Backup_Run, { Selection: { VolumeIDs } });
  }

  async backUp(): Promise<void> {
    assert.equal(await this.errorsOf(this.startBackup()), '');
  }

  async restore(VolumeID: string, Backup = ''): Promise<void> {
    const started = this.cluster.call(api.Backup_RestoreVolume, { Restore: { VolumeID, Backup, Node: '' } });
    assert.equal(await this.errorsOf(started), '');
  }

  async source(id: string): Promise<api.BackupSource> {
    const { Overview } = await this.cluster.call(api.Backup_List, {});
    return must(
      Overview.Sources?.find(({ ID }) => ID === id),
      `source ${id}`,
    );
  }

  /** Returns the orders of one kind that the machines have received. */
  orders(action: string): api.BackupOrder[] {
    return this.machines.flatMap(({ orders }) => orders).filter(({ Action }) => Action === action);
  }

  /** Returns the problems of backups, as `severity kind name`. */
  async attention(): Promise<string[]> {
    const { Attention } = await this.cluster.call(api.Overview_Attention, { Namespace: '*' });
    const items = (Attention?.Items ?? []).filter(({ Object: object }) => object === 'backup');
    return items.map(({ Severity, Kind, Name }) => `${Severity} ${Kind} ${Name}`).sort();
  }

  /** Returns the machines that run the job `db`. */
  get hosts(): Machine[] {
    const ids = this.cluster.live('db').map(({ NodeID }) => NodeID);
    return this.machines.filter(({ node }) => ids.includes(node.id));
  }
}

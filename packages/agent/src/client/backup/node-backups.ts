// SPDX-License-Identifier: MPL-2.0
// Carries out the leader's orders for this node's volumes: backing up, sending, receiving and retiring them.

import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type BackupOrder, BackupOrderResult, make, type OrderedVolume } from '@serai/api';
import { Freezer, Restic, type VolumeRun, VolumeStore } from '#backup';
import { AppError, type Clock, fileSystemUsage, type Logger, type Random } from '#base';
import type { RpcStream } from '#rpc';
import { type HostVolumes, packSeedRecord } from '#volumes';
import type { ClientOptions, TaskDrivers } from '../options.ts';
import { hostVolumesDirectory } from '../volumes/open.ts';
import type { VolumeGate } from '../volumes/volume-gate.ts';
import { backUpVolumes, type LocatedVolume } from './back-up.ts';
import { ChangeTracker } from './change-tracker.ts';
import { describeDatabase, findDatabase } from './database.ts';
import { downloadDump } from './download.ts';
import { dumpingTask, loadDump, restartWorkers } from './dump.ts';
import { unlessDiskFills } from './free-space.ts';
import { NodeVolumes } from './node-volumes.ts';
import { awaitRecovery } from './pause.ts';
import { recipeProblems } from './recipe-problems.ts';
import { Rehearsals } from './rehearsals.ts';
import { prepareSeed } from './seed-dump.ts';
import { awaitCommit, type Session, serveOrder } from './session.ts';
import { Stages } from './stages.ts';
import { type BackedUpAlloc, tasksUsing, type VolumeTask } from './volume-tasks.ts';

/** The parts of a client that `NodeBackups` uses. */
interface NodeBackupsDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly drivers: TaskDrivers;
  readonly volumes: HostVolumes;
  readonly gate: VolumeGate;
  readonly runners: () => readonly BackedUpAlloc[];
}

/** A node's part in backups, restores and moves. */
export class NodeBackups {
  readonly #deps: NodeBackupsDependencies;
  readonly #restic: Restic;
  readonly #changes: ChangeTracker;
  readonly #freezer: Freezer;
  readonly #store: VolumeStore;
  readonly #volumes: NodeVolumes;
  readonly #stages: Stages;
  readonly #rehearsals: Rehearsals;
  readonly #workDirectory: string;
  readonly #stopping = new AbortController();

  constructor(
    options: Pick<ClientOptions, 'stateDir' | 'allocDir' | 'hostVolumesDir'>,
    dependencies: NodeBackupsDependencies,
  ) {
    const directory = join(options.stateDir, 'backup');
    this.#deps = dependencies;
    this.#restic = new Restic(join(directory, 'restic'), dependencies);
    this.#changes = new ChangeTracker(join(directory, 'parents'), dependencies);
    this.#freezer = new Freezer(join(directory, 'frozen'), dependencies);
    this.#store = new VolumeStore(hostVolumesDirectory(options), dependencies);
    this.#volumes = new NodeVolumes(dependencies.volumes, dependencies.drivers, this.#store);
    const shared = { ...dependencies, store: this.#store, restic: this.#restic };
    this.#stages = new Stages({
      ...shared,
      volumes: this.#volumes,
      whileUnused: (volume, work) => this.#whileUnused(volume, work),
    });
    this.#rehearsals = new Rehearsals(join(directory, 'rehearsal'), shared);
    this.#workDirectory = join(directory, 'tar');
  }

  /** Cleans up after a killed agent. It must finish before volumes are offered and tasks start. */
  async start(): Promise<void> {
    await this.#freezer.thawLeftovers();
    await this.#rehearsals.removeScratchContainer();
    await this.#changes.forgetEarlierBoots();
    await this.#store.recover();
    const expiry = this.#deps.clock.every(86_400_000, () => void this.#store.expireStages(), { unref: true });
    this.#stopping.signal.addEventListener('abort', () => expiry.cancel());
  }

  /** Ends all backup requests. Call it before tasks stop or are detached, which would fail their dumps and loads. */
  interrupt(): void {
    this.#stopping.abort(new AppError('unavailable', "the node's agent is shutting down"));
  }

  async stop(): Promise<void> {
    this.interrupt();
    await this.#rehearsals.idle();
  }

  /** Carries out a request of the leader, and reports its progress and results on its stream. */
  async run(order: BackupOrder, stream: RpcStream, gone: AbortSignal): Promise<void> {
    const call = { stream, clock: this.#deps.clock, gone: AbortSignal.any([gone, this.#stopping.signal]) };
    try {
      await serveOrder(order, call, (session) => this.#carryOut(session));
    } catch (error) {
      // The leader takes an error as final, but repeats an order whose connection closes.
      if (this.#stopping.signal.aborted && !gone.aborted) await once(gone, 'abort');
      throw error;
    }
  }

  async #carryOut(session: Session): Promise<BackupOrderResult[]> {
    if (session.order.Action === 'backup') {
      const results: BackupOrderResult[] = [];
      for (const result of await this.#backUp(session))
        results.push(await this.#withDatabase(session, result));
      return results;
    }
    const fields = await this.#runOnVolume(session);
    return [make(BackupOrderResult, { VolumeID: session.volume.ID, ...fields })];
  }

  /** Carries out a request of the leader that concerns a single volume. */
  async #runOnVolume(session: Session): Promise<Partial<BackupOrderResult>> {
    const { order, volume } = session;
    switch (order.Action) {
      case 'rehearse':
        return { Notes: await this.#rehearse(session) };
      case 'try-recipe':
        return await this.#tryRecipe(session);
      case 'measure':
        return await this.#stages.measure(session, await this.#sourcePath(session));
      case 'copy':
        await this.#stages.copy(session, await this.#sourcePath(session));
        return {};
      case 'stage':
      case 'stage-kept':
        return await this.#stages.stage(session);
      case 'commit':
        return await this.#stages.commit(session);
      case 'status':
        return await this.#stages.status(session);
      case 'unstage':
      case 'abandon':
        return await this.#stages.discard(session);
      case 'load':
      case 'seed':
        await this.#load(session);
        return {};
      case 'retire':
        return {
          KeptPath: await this.#whileUnused(volume, () => this.#volumes.retire(volume, order.CopyID)),
        };
      case 'discard':
        await this.#store.deleteKept(order.CopyID);
        return {};
      default:
        throw new AppError(
          'unsupported',
          `this node does not know the backup action ${JSON.stringify(order.Action)}`,
        );
    }
  }

  async #backUp(session: Session): Promise<BackupOrderResult[]> {
    const located: LocatedVolume[] = [];
    const missing: BackupOrderResult[] = [];
    for (const volume of session.order.Volumes ?? []) {
      const path = await this.#directoryOf(volume);
      if (path === undefined) missing.push(make(BackupOrderResult, { VolumeID: volume.ID, Missing: true }));
      else located.push({ ...volume, path });
    }

    const trackChanges = async ({ path, Repository }: LocatedVolume) =>
      await this.#changes.track(await this.#volumeRun(path, session.signal), Repository);
    const deps = { ...this.#deps, restic: this.#restic, freezer: this.#freezer, trackChanges };
    return [...(await backUpVolumes(session, located, deps)), ...missing];
  }

  async #rehearse(session: Session): Promise<string[]> {
    const { order, volume, signal } = session;
    if (order.Mode === 'dump') await awaitRecovery({ volumes: [volume], signal }, this.#deps);
    const original = { path: await this.#sourcePath(session), tasks: () => this.#tasksOf(volume) };
    return await this.#rehearsals.run(session, original);
  }

  /** Rehearses the recipe of a volume's image with a new dump. It returns no database if the volume has none. */
  async #tryRecipe(session: Session): Promise<Partial<BackupOrderResult>> {
    const { volume, signal } = session;
    const search = { volume, signal, clock: this.#deps.clock };
    await awaitRecovery({ volumes: [volume], signal }, this.#deps);
    const found = await findDatabase(this.#tasksOf(volume), search);
    if (!found) return {};
    const original = { path: await this.#sourcePath(session), tasks: () => [found] };
    // A change during the rehearsal must not count as proven.
    const described = await describeDatabase(found, { ...search, isDump: true });
    return { ...described, Notes: await this.#rehearsals.run(session, original) };
  }

  /** Adds the volume's database to a result, and why its dump may not be restored. That still counts: a person can load it. */
  async #withDatabase(session: Session, result: BackupOrderResult): Promise<BackupOrderResult> {
    const volume = session.order.Volumes?.find(({ ID }) => ID === result.VolumeID) ?? session.volume;
    const search = {
      volume,
      signal: session.signal,
      clock: this.#deps.clock,
      isDump: result.Mode === 'dump',
    };
    const tasks = this.#tasksOf(volume);
    const found = search.isDump ? dumpingTask(tasks) : await findDatabase(tasks, search);
    const { misplaced, unsupported } = search.isDump ? await this.#recipeProblems(session) : {};
    return {
      ...result,
      ...(found && (await describeDatabase(found, search))),
      Problem: misplaced ?? unsupported ?? '',
    };
  }

  #recipeProblems({ volume, signal }: Session): ReturnType<typeof recipeProblems> {
    return recipeProblems(this.#tasksOf(volume), { volume, signal, clock: this.#deps.clock });
  }

  #tasksOf(volume: OrderedVolume): VolumeTask[] {
    return tasksUsing(this.#deps.runners(), [volume]).filter(
      ({ runner }) => runner.alloc.Namespace === volume.Namespace,
    );
  }

  /** Returns the directory to read: the kept copy that the request names, or else the volume's own. */
  async #sourcePath({ order, volume }: Session): Promise<string> {
    const path = order.CopyID === '' ? await this.#directoryOf(volume) : this.#store.findKept(order.CopyID);
    if (!path) throw new AppError('not-found', 'the node does not have the data');
    return path;
  }

  /** Downloads a dump, waits until the leader has emptied the volume, and has the volume's task load the dump. */
  async #load(session: Session): Promise<void> {
    const { order, volume, signal, step } = session;
    const { clock } = this.#deps;
    const tasks = (): VolumeTask[] => this.#tasksOf(volume);
    const misplaced = order.ProtectsOthers && (await this.#recipeProblems(session)).misplaced;
    if (misplaced)
      throw new AppError(
        'invalid',
        `${misplaced}. To overwrite it, stop its job, restore, and start the job`,
      );

    await this.#store.withStaged(async (staged) => {
      const file = join(staged, 'dump');
      await this.#unlessDiskFills(session, () => downloadDump(this.#restic, session, file));
      const isSeed = order.Action === 'seed';
      if (isSeed) {
        const stage = this.#store.stageDirectory(order.StageID);
        await prepareSeed(tasks(), { file, stage }, { clock, signal });
      }
      step('waiting for the volume');
      await awaitCommit(session);

      const read = (): AsyncIterable<Uint8Array> => createReadStream(file, { signal });
      const load = { tasks, read, clock, signal, step, isSeed, sizeBytes: (await stat(file)).size };
      // The database can be much larger than its dump, and on another disk.
      const path = (await this.#directoryOf(volume)) ?? staged;
      const disk = { diskUsage: () => fileSystemUsage(path) };
      await unlessDiskFills(session, { clock, store: disk }, () => loadDump(load), 'the volume');
      await restartWorkers(load);
    });
  }

  #unlessDiskFills(session: Session, work: () => Promise<void>): Promise<void> {
    return unlessDiskFills(session, { clock: this.#deps.clock, store: this.#store }, work);
  }

  /** Runs `work` while no task can start on a volume. @throws AppError if a task or container still uses it */
  async #whileUnused<T>(volume: OrderedVolume, work: () => Promise<T>): Promise<T> {
    using _closed = this.#deps.gate.close([volume]);
    const [user] = tasksUsing(this.#deps.runners(), [volume]);
    if (user || (await this.#volumes.isMounted(volume)))
      throw new AppError(
        'conflict',
        `${user ? `allocation ${user.runner.id.slice(0, 8)}` : 'a container'} still uses the volume`,
      );
    // Its files are about to be sent, replaced or retired.
    const path = await this.#volumes.find(volume);
    if (path !== undefined) await packSeedRecord(path);
    return await work();
  }

  async #directoryOf(volume: OrderedVolume): Promise<string | undefined> {
    const path = await this.#volumes.find(volume);
    const found = path === undefined ? undefined : await stat(path).catch(() => undefined);
    if (found && !found.isDirectory()) throw new AppError('unsupported', `${path} is not a directory`);
    return found && path;
  }

  async #volumeRun(path: string, signal: AbortSignal): Promise<VolumeRun> {
    await mkdir(this.#workDirectory, { recursive: true, mode: 0o700 });
    return { path, cwd: this.#workDirectory, signal, clock: this.#deps.clock };
  }
}

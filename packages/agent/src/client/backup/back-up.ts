// SPDX-License-Identifier: MPL-2.0
// Backs up volumes of this node that must be read at the same moment.

import { BackupOrderResult, make, type OrderedVolume } from '@serai/api';
import { backupFaultOf, hasResticFault, incompleteTag, type Restic, type ResticGate } from '#backup';
import { AppError, must, retry, unlessAborted } from '#base';
import { seedRecordPath } from '#volumes';
import type { Changes } from './change-tracker.ts';
import { isEarlyDump, withDumpAndFacts } from './dump.ts';
import { awaitRecovery, type PauseDependencies, whilePaused, writersOf } from './pause.ts';
import { type RunningOrder, repositoryOf } from './session.ts';

/** How a backup is repeated that failed because a writer was starting. */
const startingRetry = { everyMs: 5_000, retries: 4 };

/** A volume in the leader's request, with its directory. */
export interface LocatedVolume extends OrderedVolume {
  readonly path: string;
}

interface BackupDependencies extends PauseDependencies {
  readonly restic: Pick<Restic, 'backup' | 'discard'>;
  /** Returns undefined if the changes of this directory can't be found. */
  readonly trackChanges: (volume: LocatedVolume) => Promise<Changes | undefined>;
}

/** A volume to read. With a `parent` snapshot, only the files that differ from it are read. */
interface Reading {
  readonly volume: LocatedVolume;
  readonly parent?: string | undefined;
  /** Since before this backup first read the volume. */
  readonly changes?: Changes | undefined;
}

const filesOf = ({ path }: LocatedVolume) => ({ volume: path, beside: seedRecordPath(path) });

/** Makes one snapshot of each volume, consistent in the way that the leader's request says. */
export async function backUpVolumes(
  run: RunningOrder,
  volumes: readonly LocatedVolume[],
  deps: BackupDependencies,
): Promise<BackupOrderResult[]> {
  const { order, signal } = run;
  const { clock } = deps;
  if (order.Mode !== 'live') await awaitRecovery({ volumes, signal }, deps);

  let beganMs = 0;
  const when = (error: unknown): boolean =>
    backupFaultOf(error) === 'writer-starting' || isEarlyDump(error, writersOf(deps, volumes), beganMs);
  const onWait = (): void => void run.step('waiting for its task to start');
  return await retry({ clock, signal }, { ...startingRetry, when, onWait }, () => {
    beganMs = clock.nowMs();
    return new VolumeBackup(run, volumes, deps).run();
  });
}

class VolumeBackup {
  readonly #run: RunningOrder;
  readonly #volumes: readonly LocatedVolume[];
  readonly #deps: BackupDependencies;
  readonly #snapshots = new Map<LocatedVolume, { readonly id: string; readonly bytes: number }>();

  constructor(run: RunningOrder, volumes: readonly LocatedVolume[], deps: BackupDependencies) {
    this.#run = run;
    this.#volumes = volumes;
    this.#deps = deps;
  }

  async run(): Promise<BackupOrderResult[]> {
    const { order, signal } = this.#run;
    const volumes = this.#volumes;
    if (order.Mode === 'live') {
      for (const volume of volumes) await this.#readOnce(volume, signal);
      return this.#results('live', 0);
    }

    const running = writersOf(this.#deps, volumes).filter(({ task }) => task.isRunning);
    // Without a running writer, the files are consistent as they are.
    if (order.Mode === 'dump' && running.length > 0) {
      for (const volume of volumes)
        await withDumpAndFacts(running, { signal, clock: this.#deps.clock }, (dump) =>
          this.#takeSnapshot({ volume }, { dump, text: 'dumping', signal }),
        );
      return this.#results('dump', 0);
    }

    const mode = order.Mode === 'stop' ? 'stop' : 'freeze';
    try {
      return this.#results(mode, await (running.length > 0 ? this.#readInUse(mode) : this.#readUnused(mode)));
    } catch (error) {
      await this.#discardSnapshots();
      throw error;
    }
  }

  /** Backs up volumes without a running writer, and returns for how many milliseconds it delayed a task's start. */
  async #readUnused(mode: string): Promise<number> {
    return await this.#whilePaused(mode, this.#run.signal, async (signal) => {
      for (const volume of this.#volumes) await this.#readOnce(volume, signal);
    });
  }

  async #readOnce(volume: LocatedVolume, signal: AbortSignal): Promise<void> {
    const changes = await unlessAborted(this.#deps.trackChanges(volume), signal);
    const reading = { volume, parent: changes?.parent, changes };
    await this.#takeSnapshot(reading, { text: 'copying', signal });
    await this.#prepareNext(reading, signal);
  }

  /** Lets the next backup skip the files that did not change during this one, and have not changed since. */
  async #prepareNext(reading: Reading, signal: AbortSignal): Promise<void> {
    const exposed = reading.changes?.expose().catch(() => false);
    if (exposed && (await unlessAborted(exposed, signal))) await this.#keepAsParent(reading);
  }

  async #keepAsParent({ volume, changes }: Reading): Promise<void> {
    await changes?.keepAsParent(must(this.#snapshots.get(volume), 'snapshot of the volume').id);
  }

  /** Uploads while the tasks run, then pauses them for what has changed since. Returns the pause in milliseconds. */
  async #readInUse(mode: string): Promise<number> {
    const { order, signal, step } = this.#run;
    const ahead: Reading[] = [];
    for (const volume of this.#volumes) {
      const onProgress = step('uploading changes');
      const changes = await this.#deps.trackChanges(volume);
      const options = {
        tags: [incompleteTag],
        force: changes !== undefined && !changes.parent,
        parent: changes?.parent,
        mayBePartial: true,
        onProgress,
        signal,
      };
      const repository = repositoryOf(order, volume);
      const { id } = await this.#deps.restic.backup(repository, filesOf(volume), options);
      ahead.push({ volume, parent: id, changes });
    }

    // A task that must be stopped may have data that it writes only then.
    if (mode === 'freeze' && (await this.#readIfUnchanged(ahead))) {
      for (const each of ahead) await this.#keepAsParent(each);
      return 0;
    }

    const readings: Reading[] = [];
    for (const each of ahead) readings.push((await each.changes?.expose()) ? each : { volume: each.volume });
    return await this.#readPaused(mode, readings);
  }

  /** Tries a backup without a pause. If anything was written meanwhile, it discards that and returns false. */
  async #readIfUnchanged(readings: readonly Reading[]): Promise<boolean> {
    const areUnchanged = async (): Promise<boolean> => {
      for (const { changes } of readings) if (!(await changes?.isUnchanged())) return false;
      return true;
    };
    if (!(await areUnchanged())) return false;

    try {
      for (const each of readings)
        await this.#takeSnapshot(each, { text: 'copying', signal: this.#run.signal });
      if (await areUnchanged()) return true;
    } catch (error) {
      if (!hasResticFault(error, 'partial')) throw error;
    }
    await this.#discardSnapshots();
    return false;
  }

  /** Backs up with the tasks paused, and returns the pause in milliseconds. restic opens each repository beforehand. */
  async #readPaused(mode: string, readings: readonly Reading[]): Promise<number> {
    const failed = new AbortController();
    const fail = (error: unknown): void => failed.abort(error);
    const signal = AbortSignal.any([this.#run.signal, failed.signal]);
    const paused = Promise.withResolvers<void>();
    const text = `copying while tasks are ${mode === 'stop' ? 'stopped' : 'frozen'}`;

    const stored: Promise<void>[] = [];
    try {
      for (const reading of readings) {
        const opened = Promise.withResolvers<void>();
        const untilPaused = (): Promise<void> => {
          opened.resolve();
          return unlessAborted(paused.promise, signal);
        };
        stored.push(
          this.#takeSnapshot(reading, { text, signal, gate: { untilPaused, onStall: fail } }).catch(fail),
        );
        await unlessAborted(opened.promise, signal);
      }

      const { clock } = this.#deps;
      const halfwayMs = clock.monotonicMs() + this.#run.order.MaxPause / 2e6;
      return await this.#whilePaused(mode, signal, async (limited) => {
        // While tasks ran, a file in a directory that they were renaming could be missed.
        for (const { changes } of readings)
          if (changes && !(await unlessAborted(changes.expose(), limited)))
            throw new AppError('unavailable', 'the changed files could not be marked for the backup');
        paused.resolve();
        await unlessAborted(Promise.all(stored), limited);
        // This repeats the search above, and must not cost a complete backup its time limit.
        for (const each of readings)
          if (clock.monotonicMs() < halfwayMs) await this.#prepareNext(each, limited);
      });
    } catch (error) {
      fail(error);
      await Promise.all(stored);
      throw error;
    }
  }

  #whilePaused(
    mode: string,
    signal: AbortSignal,
    read: (signal: AbortSignal) => Promise<void>,
  ): Promise<number> {
    const limitMs = this.#run.order.MaxPause / 1e6;
    return whilePaused({ volumes: this.#volumes, mode, limitMs, signal }, this.#deps, read);
  }

  async #takeSnapshot(
    { volume, parent }: Reading,
    how: {
      readonly text: string;
      readonly signal: AbortSignal;
      readonly dump?: AsyncIterable<Uint8Array>;
      readonly gate?: ResticGate;
    },
  ): Promise<void> {
    const { text, signal, dump, gate } = how;
    const { order, step } = this.#run;
    const tags = [`volume=${volume.Namespace}/${volume.Name}`];
    const discard = (id: string): Promise<void> => this.#discardOne(volume, id);
    const options = { tags, force: !parent, parent, gate, discard, onProgress: step(text), signal };
    const input = dump ? { dump } : filesOf(volume);
    this.#snapshots.set(volume, await this.#deps.restic.backup(repositoryOf(order, volume), input, options));
  }

  async #discardSnapshots(): Promise<void> {
    for (const [volume, { id }] of this.#snapshots) await this.#discardOne(volume, id);
    this.#snapshots.clear();
  }

  /** Removes a snapshot that must not count. If the node may only append, it asks the leader to. */
  async #discardOne(volume: LocatedVolume, id: string): Promise<void> {
    const { order, signal, send } = this.#run;
    if (!order.Target.RESTUsername)
      return await this.#deps.restic.discard(repositoryOf(order, volume), id, signal);
    const Results = [make(BackupOrderResult, { VolumeID: volume.ID, Backup: id })];
    await send({ Signal: 'discarded', Results }).catch(() => {});
  }

  #results(Mode: string, pauseMs: number): BackupOrderResult[] {
    const Pause = Math.round(pauseMs) * 1e6;
    return [...this.#snapshots].map(([{ ID }, { id, bytes }]) =>
      make(BackupOrderResult, { VolumeID: ID, Backup: id, Bytes: bytes, Mode, Pause }),
    );
  }
}

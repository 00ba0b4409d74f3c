// SPDX-License-Identifier: MPL-2.0
// Stages: the new contents of volumes, kept by ID so that any leader can continue, query or discard a restore or a move.
// `BackupOrder` describes the actions.

import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type BackupOrderResult,
  bool,
  decode,
  make,
  type OrderedVolume,
  type Static,
  str,
  struct,
} from '@serai/api';
import {
  type ChangeMark,
  hasFiles,
  measureVolume,
  type Restic,
  receivePass,
  sendAhead,
  sendRest,
  stageRecordName,
  type VolumeRun,
  type VolumeStore,
} from '#backup';
import { AppError, type Clock, writeFileAtomic } from '#base';
import { downloadDump, downloadFiles } from './download.ts';
import { requireSpace, requireSpaceForBackup, spaceProblem, unlessDiskFills } from './free-space.ts';
import type { NodeVolumes } from './node-volumes.ts';
import { payloadSender, payloadsOf, type Session } from './session.ts';

const StageRecord = struct('StageRecord', {
  /** `partial`, `ahead`, `staged` or `abandoned`. A `staged` one is committed once its contents are gone. */
  state: str,
  backup: str,
  /** Stored before a commit creates the volume. */
  createsVolume: bool,
});
type StageRecord = Static<typeof StageRecord>;
type Result = Partial<BackupOrderResult>;

const contentsOf = (directory: string): string => join(directory, 'contents');

interface StageDependencies {
  readonly clock: Clock;
  readonly store: VolumeStore;
  readonly volumes: NodeVolumes;
  readonly restic: Restic;
  readonly whileUnused: <T>(volume: OrderedVolume, work: () => Promise<T>) => Promise<T>;
}

/** Carries out the leader's requests on this node's staging directories, which hold new contents for volumes. */
export class Stages {
  readonly #deps: StageDependencies;
  /** The latest request that works in each directory. */
  readonly #running = new Map<string, { readonly session: Session; readonly ended: Promise<unknown> }>();
  /** The change marks of copies sent ahead, by directory. They end with the agent, since the clock may be set meanwhile. */
  readonly #marks = new Map<string, ChangeMark | undefined>();

  constructor(dependencies: StageDependencies) {
    this.#deps = dependencies;
  }

  /** Sends the files at `path` for a node to stage: ahead while they are in use, the changes since, or all. */
  async copy(session: Session, path: string): Promise<void> {
    const { order, volume } = session;
    if (!['ahead', 'changes', 'all'].includes(order.Pass))
      throw new AppError('invalid', `unknown pass ${JSON.stringify(order.Pass)}`);
    const directory = this.#senderDirectory(session);
    await this.#exclusively(directory, session, async () => {
      const run = await this.#volumeRun(directory, path, session);
      const output = payloadSender(session);
      if (order.Pass !== 'changes') this.#marks.delete(directory);
      const rest = (): Promise<void> => sendRest(run, this.#marks.get(directory), output);
      if (order.Pass === 'ahead') this.#marks.set(directory, await sendAhead(run, output));
      else await (order.CopyID === '' ? this.#deps.whileUnused(volume, rest) : rest());
    });
  }

  /** Returns the size of the files at `path`, which `copy` would send. */
  async measure(session: Session, path: string): Promise<Result> {
    return {
      Bytes: await measureVolume(await this.#volumeRun(this.#senderDirectory(session), path, session)),
    };
  }

  /** Writes a volume's new contents into its staging directory and syncs them. It can be repeated. */
  async stage(session: Session): Promise<Result> {
    const { order, volume, step } = session;
    const { store, volumes } = this.#deps;
    return await this.#changeStage(session, async (directory, record) => {
      const isSame = order.Backup !== '' && order.Backup === record.backup;
      if (isSame && record.state === 'staged') return {};
      if (['committing', 'committed'].includes(await this.#stateOf(directory)))
        throw new AppError('conflict', 'the stage is already committed');
      if (order.MustBeNew && !(await this.#hasCreated(volume, record))) await volumes.requireNew(volume);

      const save = (state: string): Promise<void> =>
        writeRecord(directory, { ...record, state, backup: order.Backup });
      await save('partial');
      const contents = contentsOf(directory);
      if (order.Backup !== '' || record.backup !== '') await store.remove(contents);
      if (order.Backup === 'kept') await store.stageKept(contents, order.CopyID);
      else await mkdir(contents, { recursive: true, mode: 0o700 });
      const isComplete = await unlessDiskFills(session, this.#deps, () => this.#fill(session, directory));
      if (order.Mode !== 'dump' && order.Backup !== 'kept') await this.#requireFinalSpace(session, directory);

      step('writing to disk');
      await store.sync(contents);
      await save(isComplete ? 'staged' : 'ahead');
      return {};
    });
  }

  /** Fills a staging directory. Returns false if the files were copied while in use, and need another pass. */
  async #fill(session: Session, directory: string): Promise<boolean> {
    const { order } = session;
    const { restic } = this.#deps;
    const contents = contentsOf(directory);
    if (order.Backup === '')
      return await receivePass(await this.#volumeRun(directory, contents, session), payloadsOf(session));
    if (order.Mode === 'dump') await downloadDump(restic, session, join(contents, 'dump'));
    else if (order.Backup !== 'empty' && order.Backup !== 'kept') {
      await requireSpaceForBackup(session, restic, contents);
      await downloadFiles(restic, session, contents);
    }
    return true;
  }

  /** Refuses a commit to another disk, such as Docker's, unless the staged files fit there, and the present ones here. */
  async #requireFinalSpace(session: Session, directory: string): Promise<void> {
    const { volumes } = this.#deps;
    const present = await volumes.find(session.volume);
    const final = present ?? (await volumes.rootFor(session.volume));
    if (!final || !existsSync(final) || (await stat(final)).dev === (await stat(directory)).dev) return;

    const sizeOf = async (path: string): Promise<number> =>
      await measureVolume(await this.#volumeRun(directory, path, session));
    // The present files are set aside first.
    const freed = present ? await sizeOf(present) : 0;
    await requireSpace(directory, freed);
    await requireSpace(final, (await sizeOf(contentsOf(directory))) - freed, final);
  }

  /** Replaces a volume's contents with the staged ones, or finishes an interrupted commit. */
  async commit(session: Session): Promise<Result> {
    const { order, volume, step } = session;
    const { store, volumes, whileUnused } = this.#deps;
    return await this.#changeStage(session, async (directory, record) => {
      if (record.state !== 'staged')
        throw new AppError('not-found', 'the node has no complete stage to commit');

      step('putting the data in place');
      if (store.isCommitting(directory)) await whileUnused(volume, () => store.finishCommit(directory));
      if (!existsSync(contentsOf(directory))) return await volumes.offer(volume, order);
      return await whileUnused(volume, async () => {
        const hasCreated = await this.#hasCreated(volume, record);
        const createsVolume = hasCreated || (await volumes.find(volume)) === undefined;
        await writeRecord(directory, { ...record, createsVolume });
        const MustBeNew = order.MustBeNew && !hasCreated;
        const asStaged = { ...order, Backup: record.backup, MustBeNew };
        return await volumes.install(volume, asStaged, contentsOf(directory));
      });
    });
  }

  /** Returns the state of a staging directory. If there is none yet, it also reports whether the data may not fit. */
  async status({ order }: Session): Promise<Result> {
    const directory = this.#deps.store.stageDirectory(order.StageID);
    const running = this.#running.get(directory);
    if (running?.session.order.Action !== 'stage') await running?.ended;
    const Stage = await this.#stateOf(directory);
    if (Stage !== '' || !order.Bytes) return { Stage };
    const bytes = order.Bytes;
    if (order.MustFit) await this.#deps.store.withStaged((staging) => requireSpace(staging, bytes));
    return { Stage, Problem: await spaceProblem(this.#deps.store, bytes) };
  }

  /** Deletes staged data, but keeps the record of a commit. `abandon` also retires a volume that the commit created. */
  async discard(session: Session): Promise<Result> {
    const { order, volume } = session;
    const { store, volumes, whileUnused } = this.#deps;
    const source = this.#senderDirectory(session);
    await this.#exclusively(source, session, () => store.remove(source));
    this.#marks.delete(source);

    return await this.#changeStage(session, async (directory, record) => {
      const state = await this.#stateOf(directory);
      if (state === 'committing') return {};
      const isAbandoned =
        state === 'abandoned' ||
        (state === 'committed' && record.createsVolume && order.Action === 'abandon');
      if (state === 'committed' && !isAbandoned) {
        for (const name of await readdir(directory))
          if (name !== stageRecordName) await store.remove(join(directory, name));
        return {};
      }

      const copyId = order.CopyID || order.StageID;
      if (isAbandoned || (await this.#hasCreated(volume, record))) {
        await writeRecord(directory, { ...record, state: 'abandoned' });
        await whileUnused(volume, () => volumes.retire(volume, copyId));
      }
      await store.removeStage(directory);
      return { KeptPath: store.findKept(copyId) };
    });
  }

  /** Whether the volume is one that an interrupted commit has created. If it has files, someone else has since. */
  async #hasCreated(volume: OrderedVolume, { createsVolume }: StageRecord): Promise<boolean> {
    return createsVolume && !(await hasFiles((await this.#deps.volumes.find(volume)) ?? ''));
  }

  /** Returns the sender's work directory. It is separate, since a node that restores a kept copy also receives. */
  #senderDirectory({ order }: Session): string {
    return `${this.#deps.store.stageDirectory(order.StageID)}.source`;
  }

  /**
   * Returns a staging directory's recorded state, or how far its commit is. A commit moves the staged contents into the
   * volume, so it is complete once they are gone.
   */
  async #stateOf(directory: string): Promise<string> {
    const { state } = await readRecord(directory);
    if (this.#deps.store.isCommitting(directory)) return 'committing';
    return state === 'staged' && !existsSync(contentsOf(directory)) ? 'committed' : state;
  }

  /** Runs `work` alone in a request's staging directory, and adds the directory's new state to the result. */
  async #changeStage(
    session: Session,
    work: (directory: string, record: StageRecord) => Promise<Result>,
  ): Promise<Result> {
    const directory = this.#deps.store.stageDirectory(session.order.StageID);
    return await this.#exclusively(directory, session, async () => {
      const record = await readRecord(directory);
      const result = await work(directory, record);
      return {
        ...result,
        Stage: await this.#stateOf(directory),
        ...(record.backup === 'kept' && { TookCopy: true }),
      };
    });
  }

  /** Runs `work` alone in a directory. It cancels the earlier request, since a former leader's stream can stay open. */
  async #exclusively<T>(directory: string, session: Session, work: () => Promise<T>): Promise<T> {
    const earlier = this.#running.get(directory);
    const ended = Promise.withResolvers<void>();
    this.#running.set(directory, { session, ended: ended.promise });
    try {
      earlier?.session.cancel(new AppError('canceled', 'a later order took over the stage'));
      await earlier?.ended;
      session.signal.throwIfAborted();
      return await work();
    } finally {
      if (this.#running.get(directory)?.session === session) this.#running.delete(directory);
      ended.resolve();
    }
  }

  async #volumeRun(cwd: string, path: string, { signal }: Session): Promise<VolumeRun> {
    await mkdir(cwd, { recursive: true, mode: 0o700 });
    return { path, cwd, signal, clock: this.#deps.clock };
  }
}

async function readRecord(directory: string): Promise<StageRecord> {
  const file = join(directory, stageRecordName);
  return existsSync(file)
    ? decode(StageRecord, JSON.parse(await readFile(file, 'utf8')))
    : make(StageRecord, {});
}

async function writeRecord(directory: string, record: StageRecord): Promise<void> {
  await writeFileAtomic(join(directory, stageRecordName), JSON.stringify(record), { directoryMode: 0o700 });
}

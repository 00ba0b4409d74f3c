// SPDX-License-Identifier: MPL-2.0
// Task hook that downloads artifacts before the first start. Restarts do not download them again.

import { createHash } from 'node:crypto';
import { lstat, readFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import type { TaskArtifact } from '@serai/api';
import { decode, list, str } from '@serai/api';
import { fetchResultName, redactedSource } from '#artifact';
import { AppError, type Clock, KeyedSemaphore, SafeDir, type SafeOwner, writeFileAtomic } from '#base';
import type { TaskSetup } from '#drivers';
import { isPushedImage, placesOf, taskDirName } from '#model';
import type { AllocEgress, AllocNetworks } from '#network';
import { containerOwner } from '../../artifacts/container-owner.ts';
import { installArtifact } from '../../artifacts/install.ts';
import { followProgress } from '../../artifacts/progress.ts';
import type { TaskDownloads } from '../../artifacts/task-downloads.ts';
import type { NodeImages } from '../../images/node-images.ts';
import type { EgressFeed } from '../../networks/egress-feed.ts';
import { resolveAllocPath } from '../../task/alloc-path.ts';
import { taskEnv } from '../../task/env-builder.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import { visiblePaths } from '../../task/visible-paths.ts';

/** Maximum number of concurrent artifact downloads on a client, each a process of about 50 MB. Further ones wait. */
const maxDownloadsAtOnce = 16;
/** Maximum number of one namespace's concurrent artifact downloads on a client. Further ones wait. */
const maxDownloadsPerNamespace = 12;
/** Prefix of the directories in the allocation directory that hold incomplete downloads. It is not a valid task name. */
const stagingPrefix = '.artifact';
/** The fetcher's subdirectory. Its owner changes, while its parent stays inaccessible to tasks. */
const workName = 'work';
/** The file in a task's state directory that lists its downloaded artifacts. */
const recordName = 'artifacts.json';
/** An entry of that file that stands for all artifacts, whose keys are known only when the task starts. */
const adoptedEntry = 'adopted';

/** The services used by the task hook that downloads artifacts. */
export interface ArtifactHookDependencies {
  readonly clock: Clock;
  /** Undefined if this client cannot download artifacts. */
  readonly artifacts: TaskDownloads | undefined;
  /** Undefined if all tasks use the host network. */
  readonly networks?: AllocNetworks | undefined;
  readonly outbound?: EgressFeed | undefined;
  /** Asks the servers for the addresses of all nodes. */
  readonly nodeAddresses?: (signal: AbortSignal) => Promise<readonly string[]>;
  /** Provides the files that were pushed to the servers. */
  readonly images?: Pick<NodeImages, 'unpack'> | undefined;
}

interface PlannedDownload {
  readonly artifact: TaskArtifact;
  /** Identifies the artifact among those of the task. */
  readonly key: string;
  /** Relative to the allocation directory, like `to`. */
  readonly stagingDir: string;
  readonly to: string;
  readonly fileName: string;
}

/** Records that a Nomad client has downloaded a task's artifacts, so that a restart keeps the files as they are. */
export function adoptArtifacts(taskStateDir: string): Promise<void> {
  return writeFileAtomic(join(taskStateDir, recordName), JSON.stringify([adoptedEntry]), {
    directoryMode: 0o700,
  });
}

/** Returns outbound rules in the form that the fetcher takes. */
function byNetworks(egress: AllocEgress) {
  const places = egress.places();
  return egress.rules.map(({ to, ...rule }) => ({
    ...rule,
    networks: 'place' in to ? places[to.place] : [to.network],
  }));
}

/** Returns the addresses that outbound rules know as those of nodes, which include their public ones. */
function nodesOf(egress: AllocEgress | undefined): string[] {
  const loopback = placesOf([], []).node;
  return (egress?.places().node ?? []).filter((network) => !loopback.includes(network));
}

/** Returns the function that downloads one artifact into its staging directory. */
function stagingDownloader({
  artifacts,
  images,
  networks,
  nodeAddresses,
  outbound,
  clock,
}: ArtifactHookDependencies): (
  planned: PlannedDownload,
  context: TaskContext,
  owner: SafeOwner | undefined,
) => Promise<void> {
  const slots = new KeyedSemaphore({ total: maxDownloadsAtOnce, perKey: maxDownloadsPerNamespace });
  return async (planned, context, owner) => {
    const { artifact, stagingDir } = planned;
    const { GetterSource: source, GetterMode: mode } = artifact;
    const { alloc, signal } = context;
    const directory = join(context.allocDir.path, stagingDir, workName);
    const dir = new SafeDir(context.allocDir.path);
    await dir.remove(stagingDir, { recursive: true });
    await dir.mkdir(`${stagingDir}/${workName}`, { recursive: true, mode: 0o700 });
    const report = (text: string): void => context.emit(taskEvents.downloading(text));
    await slots.for(alloc.Namespace).run(signal, async () => {
      if (images && isPushedImage(source)) {
        await new SafeDir(directory).mkdir(fetchResultName);
        const into = new SafeDir(join(directory, fetchResultName));
        return await images.unpack({ allocId: alloc.ID, reference: source, signal, report }, { into, owner });
      }
      if (!artifacts) throw new AppError('unsupported', 'this client cannot download artifacts');
      const egress = outbound?.egress.of(alloc.ID);
      const confinement =
        context.job.ConfinedAs || egress
          ? {
              ...(!context.job.ConfinedAs && { isOperators: true }),
              taskNetworks: networks?.taskNetworks() ?? [],
              nodeAddresses: [...((await nodeAddresses?.(signal)) ?? []), ...nodesOf(egress)],
              ...(egress && { outbound: { namespace: alloc.Namespace, rules: byNetworks(egress) } }),
            }
          : undefined;
      const progress = followProgress(redactedSource(source), { clock, report });
      await artifacts.downloader
        .get(
          {
            source,
            options: artifact.GetterOptions ?? {},
            headers: artifact.GetterHeaders ?? {},
            mode: mode === 'file' || mode === 'dir' ? mode : 'any',
            fileName: planned.fileName,
            insecure: artifact.GetterInsecure ?? false,
            ...(confinement && { confinement }),
          },
          { directory, owner, signal, onProgress: progress.update },
        )
        .finally(progress.stop);
    });
  };
}

/** Creates the task hook that downloads artifacts. */
export const artifactsHook = (dependencies: ArtifactHookDependencies): TaskHook => {
  const { artifacts } = dependencies;
  const download = stagingDownloader(dependencies);
  return {
    name: 'artifacts',
    prestart: async (context, setup) => {
      const requested = context.task.Artifacts ?? [];
      if (requested.length === 0) return {};
      const recordPath = join(context.paths.stateDir, recordName);
      const planned = requested.map((artifact, index) => planDownload(artifact, { index, context, setup }));
      const done = await loadDone(recordPath, planned, context);
      await forgetLostSecrets(done, context);
      const missing = planned.filter(({ key }) => !done.has(key));
      if (missing.length === 0) return {};
      context.emit(taskEvents.downloading('Client is downloading artifacts'));
      const dir = new SafeDir(context.allocDir.path);
      const { Name: task } = context.task;
      const secrets = { path: `${taskDirName(task)}/secrets`, location: context.allocDir.secretsDir(task) };
      const user = await taskOwner(missing, context, setup);
      const ownerOf = ({ Chown }: TaskArtifact): SafeOwner | undefined => (Chown ? user : undefined);
      const results = await Promise.allSettled(
        missing.map((each) => download(each, context, ownerOf(each.artifact))),
      );
      try {
        // Install in job order, so that the later of two files with the same name wins.
        for (const [index, { artifact, key, stagingDir, to }] of missing.entries()) {
          const result = results[index];
          if (result?.status === 'rejected') throw failed(artifact, result.reason);
          const owner = ownerOf(artifact);
          const inspect = artifacts?.inspect ?? true;
          const secret = await installArtifact(dir, {
            from: `${stagingDir}/${workName}/${fetchResultName}`,
            to,
            secrets,
            owner,
            inspect,
          }).catch((error: unknown) => {
            throw failed(artifact, error);
          });
          done.add(key);
          if (secret !== undefined) done.add(`${key} ${secret}`);
        }
      } catch (error) {
        context.emit(taskEvents.downloadFailed(AppError.from(error).message));
        throw error;
      } finally {
        await writeFileAtomic(recordPath, JSON.stringify([...done]));
        for (const { stagingDir } of missing) await dir.remove(stagingDir, { recursive: true });
      }
      return {};
    },
  };
};

/** Returns the owner for `chown = true`, or undefined for the agent's user. Emits an event if it can't be applied. */
async function taskOwner(
  downloads: readonly PlannedDownload[],
  context: TaskContext,
  setup: TaskSetup,
): Promise<SafeOwner | undefined> {
  if (!downloads.some(({ artifact }) => artifact.Chown)) return undefined;
  if (context.driver.capabilities.fsIsolation !== 'image') return setup.user ?? undefined;
  const isRoot = process.getuid?.() === 0;
  const owner = isRoot
    ? await containerOwner(taskEnv(setup.env, context).replace(context.task.User))
    : undefined;
  const reason = isRoot
    ? `the node does not know the container's user. Set the task's user to numeric IDs, such as "1000:1000"`
    : 'the agent does not run as root';
  if (!owner) context.emit(taskEvents.downloading(`chown has no effect: ${reason}`));
  return owner;
}

function planDownload(
  given: TaskArtifact,
  of: { readonly index: number; readonly context: TaskContext; readonly setup: TaskSetup },
): PlannedDownload {
  const { context, setup, index } = of;
  const { task, driver, paths } = context;
  const artifact = taskEnv({ ...setup.env, ...setup.secrets }, context).replace(given);
  const visible = visiblePaths(paths, driver.capabilities.fsIsolation);
  const location = resolveAllocPath(artifact.RelativeDest, { taskName: task.Name, visible });
  // In mode "file", the last path element is the file name, unless it ends with a slash.
  const isFile = artifact.GetterMode === 'file' && !location.endsWith('/');
  return {
    artifact,
    key: createHash('sha256').update(JSON.stringify(artifact)).digest('hex'),
    // Hashed, because the path ends up in options of git and ssh.
    stagingDir: `${stagingPrefix}-${createHash('sha256').update(task.Name).digest('hex').slice(0, 16)}-${index}`,
    to: isFile ? posix.dirname(location) : location,
    fileName: isFile ? posix.basename(location) : '',
  };
}

/**
 * Reads which artifacts have been downloaded. For a task adopted from Nomad, those are all except the ones in the
 * secrets directory: a reboot may have emptied it, and Nomad left no list of their files.
 */
async function loadDone(
  recordPath: string,
  planned: readonly PlannedDownload[],
  { task }: TaskContext,
): Promise<Set<string>> {
  const done = new Set(await readDone(recordPath));
  if (!done.delete(adoptedEntry)) return done;
  for (const { key, to } of planned)
    if (!`${to}/`.startsWith(`${taskDirName(task.Name)}/secrets/`)) done.add(key);
  await writeFileAtomic(recordPath, JSON.stringify([...done]));
  return done;
}

/**
 * The secrets directory is in memory, so a reboot empties it. An artifact that went there has a second entry, `<key> <path>`,
 * and is downloaded again if that path is gone.
 */
async function forgetLostSecrets(done: Set<string>, { allocDir, task }: TaskContext): Promise<void> {
  for (const entry of done) {
    const [, key, location] = /^(\w+) (.+)$/s.exec(entry) ?? [];
    if (key === undefined || location === undefined) continue;
    const path = join(
      allocDir.secretsDir(task.Name),
      posix.relative(`${taskDirName(task.Name)}/secrets`, location),
    );
    if (await lstat(path).catch(() => undefined)) continue;
    done.delete(key);
    done.delete(entry);
  }
}

function failed({ GetterSource }: TaskArtifact, reason: unknown): AppError {
  const cause = AppError.from(reason);
  return new AppError(cause.code, `artifact ${redactedSource(GetterSource)}: ${cause.message}`, { cause });
}

async function readDone(path: string): Promise<readonly string[]> {
  try {
    return decode(list(str), JSON.parse(await readFile(path, 'utf8'))) ?? [];
  } catch {
    return [];
  }
}

// SPDX-License-Identifier: MPL-2.0
// Moves a stopped server's state between the embedded engine and etcd. The old state is kept under another name.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import {
  DirectoryLock,
  type Engine,
  type EngineOptions,
  embeddedDirectory,
  type ManagedEtcd,
  managedDirectory,
  nodeDisk,
  openEngine,
} from '#engine';
import { loadServerId } from './data-directory.ts';

/** The storage engines between which a server's state can move. */
type EngineKind = 'embedded' | 'etcd';

/**
 * Options for moving a stopped server's cluster state between the embedded storage engine and etcd: its data directory,
 * its region and the target engine.
 */
export interface StateMigrationOptions {
  readonly dataDir: string;
  readonly region: string;
  readonly to: EngineKind;
  /** The options of the managed etcd. */
  readonly etcd: Extract<EngineOptions, { kind: 'managed' }>;
}

/** The result of moving a server's state to another storage engine. */
interface StateMigration {
  readonly rows: number;
  /** The state's index in the old and the new engine. */
  readonly index: { readonly before: number; readonly after: number };
  /** The path to which the old state was renamed. */
  readonly kept: string;
}

/**
 * The runtime services with which maintenance commands open the storage engine in a stopped server's data directory.
 */
export interface OfflineStateDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
}

const directories: Readonly<Record<EngineKind, string>> = {
  embedded: embeddedDirectory,
  etcd: managedDirectory,
};

/**
 * Copies a stopped server's cluster state from one storage engine to another, verifies the copy, and sets the original
 * aside.
 */
export async function migrateState(
  options: StateMigrationOptions,
  dependencies: OfflineStateDependencies,
): Promise<StateMigration> {
  const { dataDir, to } = options;
  const from = to === 'etcd' ? 'embedded' : 'etcd';
  const directory = join(dataDir, 'server');
  const source = join(directory, directories[from]);
  const target = join(directory, directories[to]);
  if (!existsSync(source)) {
    throw new AppError('not-found', `there is no state in the ${from} engine below "${dataDir}"`);
  }
  if (existsSync(target)) {
    throw new AppError(
      'conflict',
      `"${target}" already exists, from an earlier state or an interrupted migration: move it away first`,
    );
  }
  // Fails if the agent is running.
  const lock = await DirectoryLock.acquire(nodeDisk, dataDir);
  try {
    const serverId = await loadServerId(directory, dependencies.random);
    const moved = await copy({ ...options, from, directory, serverId }, dependencies);
    const kept = `${source}.before-${moved.index.after}`;
    await rename(source, kept);
    return { ...moved, kept };
  } catch (error) {
    if (existsSync(target)) await rename(target, `${target}.failed-${dependencies.clock.nowMs()}`);
    throw error;
  } finally {
    lock.release();
  }
}

/** How long to wait for etcd to respond, in milliseconds. Without a quorum it never does. */
const majorityMs = 30_000;

interface Copy extends StateMigrationOptions {
  readonly from: EngineKind;
  readonly directory: string;
  readonly serverId: string;
}

async function copy(
  options: Copy,
  dependencies: OfflineStateDependencies,
): Promise<Omit<StateMigration, 'kept'>> {
  const source = await open(options, options.from, dependencies);
  try {
    const before = await stateDigest(source);
    const target = await open(options, options.to, dependencies);
    try {
      // Opens the engine. Its rows must be read, or their files stay open.
      await stateDigest(target);
      await target.restore(source.snapshot());
      const after = await stateDigest(target);
      if (after.digest !== before.digest) {
        throw new AppError('internal', 'the copy differs from the original: the old state is unchanged');
      }
      return { rows: after.rows, index: { before: before.index, after: after.index } };
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

async function open(
  options: Copy,
  kind: EngineKind,
  dependencies: OfflineStateDependencies,
): Promise<Engine> {
  const engineOptions: EngineOptions = kind === 'embedded' ? { kind } : options.etcd;
  const { engine, managed } = await openEngine(engineOptions, options, {
    ...dependencies,
    certificate: () => undefined,
  });
  if (!managed || options.from !== 'etcd') return engine;
  const members = await membersSoon(managed, dependencies.clock);
  if (members?.length === 1) return engine;
  await engine.close();
  throw new AppError(
    'conflict',
    members
      ? `${members.length} servers share this state: run "serai down -leave" on the others first, so that none of them keeps writing`
      : 'other servers share this state, and too few of them are running: start them and run "serai down -leave" on each; if they are permanently lost, run "serai server recover-state -alone" first',
  );
}

/** Returns etcd's members, or undefined if it does not respond in time. */
async function membersSoon(
  { members }: ManagedEtcd,
  clock: Clock,
): Promise<readonly { readonly name: string }[] | undefined> {
  const endMs = clock.monotonicMs() + majorityMs;
  do {
    const found = await members.list().catch(() => undefined);
    if (found) return found;
  } while (clock.monotonicMs() < endMs);
  return undefined;
}

/**
 * Returns the commit index, row count and content hash of the cluster state in a storage engine, for comparing copies.
 * The hash does not depend on row order.
 */
export async function stateDigest(
  engine: Pick<Engine, 'open'>,
): Promise<{ index: number; rows: number; digest: string }> {
  const { index, rows } = await engine.open();
  const sum = Buffer.alloc(32);
  let count = 0;
  for await (const { key, value } of rows) {
    const hash = createHash('sha256')
      .update(`${Buffer.byteLength(key)} ${key}`)
      .update(value)
      .digest();
    for (const [at, byte] of hash.entries()) sum[at] = (sum[at] ?? 0) ^ byte;
    count += 1;
  }
  return { index, rows: count, digest: `${count} ${sum.toString('hex')}` };
}

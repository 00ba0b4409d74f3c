// SPDX-License-Identifier: MPL-2.0
// Moves the state of a server that is stopped from one engine to the other. The old one is kept, under another name.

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

export type StateKind = 'embedded' | 'etcd';

export interface MigrationOptions {
  readonly dataDir: string;
  readonly region: string;
  readonly to: StateKind;
  /** how the managed etcd is started */
  readonly etcd: Extract<EngineOptions, { kind: 'managed' }>;
}

export interface Migration {
  readonly rows: number;
  /** of the state before, and of the same rows in their new place */
  readonly index: { readonly before: number; readonly after: number };
  /** where the old state lies now */
  readonly kept: string;
}

export interface StateDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
}

const directories: Readonly<Record<StateKind, string>> = {
  embedded: embeddedDirectory,
  etcd: managedDirectory,
};

export async function migrateState(
  options: MigrationOptions,
  dependencies: StateDependencies,
): Promise<Migration> {
  const { dataDir, to } = options;
  const from = to === 'etcd' ? 'embedded' : 'etcd';
  const directory = join(dataDir, 'server');
  const [source, target] = [join(directory, directories[from]), join(directory, directories[to])];
  if (!existsSync(source)) {
    throw new AppError('not-found', `there is no state in the ${from} engine below "${dataDir}"`);
  }
  if (existsSync(target)) {
    throw new AppError(
      'conflict',
      `"${target}" exists already: an earlier state, or a move that broke off. Move it away first`,
    );
  }
  // A running agent has it.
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

/** For etcd to answer after its start. Without a majority of its members it never does. Milliseconds. */
const majorityMs = 30_000;

interface Copy extends MigrationOptions {
  readonly from: StateKind;
  readonly directory: string;
  readonly serverId: string;
}

async function copy(options: Copy, dependencies: StateDependencies): Promise<Omit<Migration, 'kept'>> {
  const source = await open(options, options.from, dependencies);
  try {
    const before = await summary(source);
    const target = await open(options, options.to, dependencies);
    try {
      await target.open();
      await target.restore(source.snapshot());
      const after = await summary(target);
      if (after.digest !== before.digest) {
        throw new AppError(
          'internal',
          'what was written is not what was read: the old state is still in its place',
        );
      }
      return { rows: after.rows, index: { before: before.index, after: after.index } };
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

async function open(options: Copy, kind: StateKind, dependencies: StateDependencies): Promise<Engine> {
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
      ? `${members.length} servers share this state: let the others leave first ("serai down -leave" there), so that none of them goes on writing`
      : 'other servers share this state, and too few of them run: start them and let them leave ("serai down -leave" there); when they are lost for good, "serai server recover-state -alone" comes first',
  );
}

/** undefined: etcd does not answer. */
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

/** Returns the index, row count and digest of an engine's state. The digest does not depend on row order. */
export async function summary(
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

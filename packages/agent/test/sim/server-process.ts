// SPDX-License-Identifier: MPL-2.0
// The server's simulated machine: its disk, and successive runs of the server process.

import { isDeepStrictEqual } from 'node:util';
import type { Allocation } from '@serai/api';
import { AppError, type Logger, nullMetrics, type Random, seededRandom } from '#base';
import { EmbeddedEngine } from '#engine';
import { Server, type ServerOptions } from '#server';
import { type CommitListener, type StateSnapshot, StateStore, type TableName, tableNames } from '#state';
import { memoryServerOptions, ProcessClock, SimDisk, type SimNetwork, type SimTime } from '#testing';
import type { BackupTools } from '../../src/server/backup/context.ts';
import type { Trace } from './trace.ts';
import { collectRows, Ledger, WitnessEngine } from './witness-engine.ts';

const second = 1_000;
const minute = 60 * second;

const serverOptions: ServerOptions = {
  ...memoryServerOptions,
  rpcBind: null,
  rpcAdvertise: { host: '192.0.2.1', port: 4647 },
  numSchedulers: 2,
  heartbeat: { minTtlMs: 10 * second, maxPerSecond: 50, graceMs: 10 * second, failoverTtlMs: 60 * second },
  gc: {
    intervalMs: 2 * minute,
    jobThresholdMs: 4 * minute,
    evalThresholdMs: 3 * minute,
    batchEvalThresholdMs: 5 * minute,
    deploymentThresholdMs: 3 * minute,
    nodeThresholdMs: 6 * minute,
    csiClaimIntervalMs: 300_000,
    csiClaimThresholdMs: 300_000,
  },
};

/** Checkpoint threshold in bytes. It is small, so that a run has many checkpoints. */
const checkpointBytes = 128 * 1024;

export interface ServerProcessDependencies {
  readonly time: SimTime;
  readonly network: SimNetwork;
  readonly trace: Trace;
  readonly log: Logger;
  readonly onCommit: CommitListener;
  readonly violation: (rule: string, detail: string) => void;
  /** Called when the process dies from a disk failure or a power loss. */
  readonly onDeath: () => void;
  readonly hasAcls: boolean;
  readonly backupTools: (clock: ProcessClock) => BackupTools | undefined;
}

interface Life {
  readonly number: number;
  readonly clock: ProcessClock;
  readonly server: Server;
}

export class ServerProcess {
  readonly disk: SimDisk;
  readonly #deps: ServerProcessDependencies;
  readonly #seed: number;
  readonly #ledger = new Ledger();
  #lives = 0;
  #life: Life | undefined;
  /** The tables of the previous server process, as they were acknowledged. */
  #before: StateSnapshot | undefined;
  #booting = false;
  offsetMs = 0;

  constructor(seed: number, dependencies: ServerProcessDependencies) {
    this.#seed = seed;
    this.#deps = dependencies;
    const random = seededRandom(`${seed}/disk`);
    this.disk = new SimDisk({ time: dependencies.time, random, onOperation: () => {} });
  }

  get lives(): number {
    return this.#lives;
  }
  get isUp(): boolean {
    return this.#life !== undefined && !this.#booting;
  }
  get isBooting(): boolean {
    return this.#booting;
  }
  get server(): Server | undefined {
    return this.isUp ? this.#life?.server : undefined;
  }
  get clock(): ProcessClock | undefined {
    return this.#life?.clock;
  }

  /**
   * Starts the server, and resolves when it responds or has failed to start. A crash in the meantime aborts this start
   * permanently.
   */
  async boot(): Promise<void> {
    if (this.#life) return;
    this.#lives += 1;
    const number = this.#lives;
    const { trace } = this.#deps;
    const clock = new ProcessClock(this.#deps.time, this.offsetMs);
    const server = this.#make(number, clock);
    this.#life = { number, clock, server: server.server };
    this.#booting = true;
    try {
      await this.#checkDisk(server.engine, clock);
      await server.server.start();
    } catch (error) {
      // Ignores errors from a server process that has already died.
      if (this.#lives !== number || !clock.alive) return;
      this.#refused(AppError.from(error));
      this.#end();
      return;
    }
    if (this.#lives !== number || !clock.alive) return;
    this.#booting = false;
    const { store } = server.server.context;
    store.onCommit(this.#deps.onCommit);
    this.#deps.network.listen({ router: server.server.router, life: number });
    trace.add(`server up, life ${number}, index ${store.index}`);
  }

  /** Simulates a power loss. */
  crash(why: string): void {
    const life = this.#life;
    if (!life) return;
    const { store } = life.server.context;
    this.#deps.trace.add(`fault: server crashes (${why}) at index ${store.index}`);
    if (!this.#booting) this.#before = store.snapshot();
    this.#end();
    this.disk.powerLoss();
    this.#deps.onDeath();
  }

  /** Shuts the server down gracefully. The disk keeps everything. */
  async stop(): Promise<Life | undefined> {
    const life = this.#life;
    if (!life) return undefined;
    this.#before = life.server.context.store.snapshot();
    await life.server.stop();
    this.#before = life.server.context.store.snapshot();
    this.#deps.network.listen(undefined);
    this.#life = undefined;
    return life;
  }

  #end(): void {
    this.#life?.clock.kill();
    this.#life = undefined;
    this.#booting = false;
    this.#deps.network.listen(undefined);
  }

  #make(number: number, clock: ProcessClock): { server: Server; engine: EmbeddedEngine } {
    const { log, trace } = this.#deps;
    const random: Random = seededRandom(`${this.#seed}/server/${number}`);
    const disk = this.disk.mount(() => this.crash('at a write'));
    const engine = new EmbeddedEngine(
      { directory: '/state', checkpointBytes },
      { log: log.child('engine'), disk, lock: async () => this.disk.lock() },
    );
    const witness = new WitnessEngine(engine, this.#ledger, (batch) => {
      for (const { key, value } of batch.changes) {
        trace.digest(key);
        if (value) trace.digest(value);
      }
    });
    const backupTools = this.#deps.backupTools(clock);
    const acl = { ...serverOptions.acl, enabled: this.#deps.hasAcls };
    const server = new Server(
      { ...serverOptions, acl },
      {
        ...(backupTools && { backupTools }),
        // No simulated address may be dialed.
        probeHost: async () => true,
        engine: witness,
        clock,
        random,
        log,
        metrics: nullMetrics,
        // Every other start packs nearly all allocations, as a large cluster does.
        allocLimits: number % 2 === 1 ? { written: 4, decoded: 2 } : undefined,
      },
    );
    return { server, engine };
  }

  #refused(error: AppError): void {
    const { trace, violation } = this.#deps;
    trace.add(`server did not start: ${error.message}`);
    const { faults } = this.disk;
    const excused = faults.syncError + faults.writeError + faults.nameError > 0 || faults.capacity < 1e12;
    if (!excused || error.message.includes('damaged')) violation('restart', error.message);
    this.#deps.onDeath();
  }

  /** Checks that all acknowledged writes are on disk and produce the same tables. */
  async #checkDisk(engine: EmbeddedEngine, clock: ProcessClock): Promise<void> {
    const opened = await engine.open();
    const rows = await collectRows(opened.rows);
    const found = new Map(rows.map(({ key, value }) => [key, value]));
    const acknowledged = this.#ledger.index;
    for (const wrong of this.#ledger.compare(opened.index, found)) this.#deps.violation('durability', wrong);
    if (this.#before?.index !== opened.index || acknowledged !== opened.index) return;
    const store = new StateStore({}, { clock });
    await store.load({
      index: opened.index,
      rows: (async function* () {
        yield* rows;
      })(),
    });
    for (const wrong of differences(this.#before, store.snapshot())) this.#deps.violation('replay', wrong);
  }
}

/** Returns the rows that differ between two snapshots. */
function differences(before: StateSnapshot, after: StateSnapshot): string[] {
  const wrong: string[] = [];
  for (const table of tableNames) {
    const old = rowsOf(before, table);
    const now = rowsOf(after, table);
    for (const key of new Set([...old.keys(), ...now.keys()])) {
      if (!isDeepStrictEqual(comparable(old.get(key)), comparable(now.get(key)))) {
        wrong.push(`${table} "${key}" is not what it was before the restart`);
      }
    }
  }
  return wrong.slice(0, 10);
}

function rowsOf(state: StateSnapshot, table: TableName): Map<string, unknown> {
  return new Map<string, unknown>([...state.tables[table].rows.entries()] as [string, unknown][]);
}

/** Reduces an allocation's embedded job to a reference, because jobs are compared once, as versions. */
function comparable(row: unknown): unknown {
  if (typeof row !== 'object' || row === null || !('AllocModifyIndex' in row)) return row;
  const alloc = row as Allocation;
  return { ...alloc, Job: [alloc.Job?.ID, alloc.Job?.Version, alloc.Job?.JobModifyIndex] };
}

// SPDX-License-Identifier: MPL-2.0
// Keeps what running tasks were started with off the disk, because their environment holds rendered secrets and tokens.
// Only an agent that restarts needs it, and only until the next boot, so shared memory is enough.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomic } from '#base';
import { emptyTaskSetup } from '#drivers';
import type { SharedMemorySecrets } from '../task/shared-memory-secrets.ts';
import { type AllocRecord, type DriverTaskRecord, decodeTaskSetup } from './alloc-record.ts';

type Change = (started: DriverTaskRecord, taskName: string) => Promise<DriverTaskRecord>;

/** Moves the task setups of allocation records to shared memory and back. */
export class SetupsInMemory {
  readonly #memory: SharedMemorySecrets;
  /** The starts whose setup is in shared memory. */
  readonly #written = new WeakSet<DriverTaskRecord>();

  constructor(memory: SharedMemorySecrets) {
    this.#memory = memory;
  }

  /** Returns the record to write to disk. On a host without shared memory, it keeps its setups. */
  async withhold(record: AllocRecord): Promise<AllocRecord> {
    const { ID } = record.alloc;
    if (Object.values(record.tasks).every(({ state }) => state.State === 'dead')) await this.drop(ID);
    return await changeStarts(record, async (started, taskName) => {
      if (!started.setup) return started;
      if (!this.#written.has(started)) {
        if (!(await this.#memory.make(ID, taskName))) return started;
        const text = `${started.id}\n${JSON.stringify(started.setup)}`;
        // If shared memory is full, the next agent has only the part on the disk.
        await writeFileAtomic(this.#fileOf(ID, taskName), text, { durable: false }).then(
          () => this.#written.add(started),
          () => {},
        );
      }
      return withoutSecrets(started);
    });
  }

  /** Returns a record from the disk with the setups that are still in memory. */
  async restore(record: AllocRecord): Promise<AllocRecord> {
    const { ID } = record.alloc;
    return await changeStarts(record, async (started, taskName) => {
      if (!this.#memory.has(ID, taskName)) return started;
      const text = await readFile(this.#fileOf(ID, taskName), 'utf8').catch(() => '');
      if (!text.startsWith(`${started.id}\n`)) return started;
      return { ...started, setup: decodeTaskSetup(JSON.parse(text.slice(started.id.length))) };
    });
  }

  async drop(allocId: string): Promise<void> {
    await this.#memory.drop(allocId);
  }

  #fileOf(allocId: string, taskName: string): string {
    return join(this.#memory.pathOf(allocId, taskName), 'setup');
  }
}

/** An agent that can't read the whole setup, as after a downgrade, would restart a task whose network it doesn't know. */
function withoutSecrets({ setup, jobEnv: env, ...started }: DriverTaskRecord): DriverTaskRecord {
  if (!setup?.network || !env) return { ...started, setup: undefined };
  return { ...started, setup: { ...emptyTaskSetup, env, user: setup.user, network: setup.network } };
}

async function changeStarts(record: AllocRecord, change: Change): Promise<AllocRecord> {
  const tasks = { ...record.tasks };
  for (const [name, task] of Object.entries(tasks))
    if (task.driverTask) tasks[name] = { ...task, driverTask: await change(task.driverTask, name) };
  return { ...record, tasks };
}

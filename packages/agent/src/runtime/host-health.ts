// SPDX-License-Identifier: MPL-2.0
// Detects host conditions that impair a server: a full disk, an unwritable audit log or low memory.

import { statfs } from 'node:fs/promises';
import { freemem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { Trouble } from '@serai/api';
import { type Clock, type Logger, TaskSet } from '#base';

/** Between two looks at the disk. Milliseconds. */
const lookEveryMs = 1_000;
/** With less on its disk a server can't work. Bytes. */
const fullBytes = 1024 * 1024;
/** With less etcd can't begin its next log file, which takes 64 MiB at once. Bytes. */
const lowBytes = 64 * 1024 * 1024;
/** With less memory on the machine its processes will soon be ended, or stand still. Bytes. */
const lowMemoryBytes = 32 * 1024 * 1024;
/**
 * Maximum fraction of the heap limit in use before the agent reports that it is out of memory. Above it, the process
 * does little but collect garbage.
 */
const maxHeapPart = 0.95;

export interface MachineReading {
  readonly directory: string;
  /** on the disk of that directory, for this process; undefined: not known */
  readonly diskBytes: number | undefined;
  /** the state is etcd's, and lies there */
  readonly holdsEtcd: boolean;
  readonly memoryBytes: number;
  readonly heapPart: number;
  /** why calls are refused; undefined: they are not */
  readonly audit: string | undefined;
}

export function troublesOf(machine: MachineReading): readonly Trouble[] {
  const { audit, directory, diskBytes = Infinity, holdsEtcd, memoryBytes, heapPart } = machine;
  const found: Trouble[] = [];
  if (audit !== undefined) found.push({ Stops: true, Text: audit });
  if (diskBytes < fullBytes) found.push({ Stops: true, Text: `the disk of ${directory} is full` });
  else if (holdsEtcd && diskBytes < lowBytes)
    found.push({ Stops: false, Text: `the disk of ${directory} has only ${mebibytes(diskBytes)} left` });
  if (memoryBytes < lowMemoryBytes)
    found.push({ Stops: false, Text: `the machine has only ${mebibytes(memoryBytes)} of memory left` });
  if (heapPart > maxHeapPart)
    found.push({
      Stops: false,
      Text: 'the agent has used up the memory that it may have (--max-old-space-size)',
    });
  return found;
}

const mebibytes = (bytes: number): string => `${Math.floor(bytes / 1024 / 1024)} MiB`;

export interface MachineTroublesDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly auditTrouble: () => string | undefined;
}

export class MachineTroubles {
  readonly #of: Pick<MachineReading, 'directory' | 'holdsEtcd'>;
  readonly #with: MachineTroublesDependencies;
  readonly #tasks: TaskSet;
  #diskBytes: number | undefined;

  constructor(
    of: Pick<MachineReading, 'directory' | 'holdsEtcd'>,
    dependencies: MachineTroublesDependencies,
  ) {
    this.#of = of;
    this.#with = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    this.#tasks.run('look at the disk', async (signal) => {
      while (!signal.aborted) {
        this.#diskBytes = await freeBytes(this.#of.directory);
        await this.#with.clock.sleep(lookEveryMs, signal).catch(() => {});
      }
    });
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
  }

  get list(): readonly Trouble[] {
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
    return troublesOf({
      ...this.#of,
      diskBytes: this.#diskBytes,
      memoryBytes: freemem(),
      heapPart: used / limit,
      audit: this.#with.auditTrouble(),
    });
  }
}

/** Root may use what is kept back for it. */
async function freeBytes(directory: string): Promise<number | undefined> {
  try {
    const { bsize, bfree, bavail, files, ffree } = await statfs(directory);
    if (files > 0 && ffree === 0) return 0;
    return bsize * (process.getuid?.() === 0 ? bfree : bavail);
  } catch {
    return undefined;
  }
}

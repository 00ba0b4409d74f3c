// SPDX-License-Identifier: MPL-2.0
// Detects host conditions that impair a server: a full disk, an unwritable audit log or low memory.

import { freemem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import {
  type Clock,
  type Condition,
  type Conditions,
  fileSystemUsage,
  type Logger,
  Notifier,
  nextCheckMs,
  shellQuote,
  shortestCheckMs,
  TaskSet,
} from '#base';

/** Free disk space in bytes below which a server cannot work. */
const fullBytes = 1024 * 1024;
/** Free disk space in bytes that etcd needs to preallocate its next log file. */
const lowBytes = 64 * 1024 * 1024;
/** Free memory in bytes below which the host will soon kill or stall processes. */
const lowMemoryBytes = 32 * 1024 * 1024;
/**
 * Maximum fraction of the heap limit in use before the agent reports that it is out of memory. Above it, the process
 * does little but collect garbage.
 */
const maxHeapPart = 0.95;

/** One sample of a server's disk, memory and audit log state. */
export interface HostSample {
  readonly directory: string;
  /** Free bytes on that directory's disk; undefined if unknown. */
  readonly diskBytes: number | undefined;
  /** A managed etcd stores its data there. */
  readonly holdsEtcd: boolean;
  readonly memoryBytes: number;
  /** The fraction of the heap limit that is in use. */
  readonly heapPart: number;
  /** Why the audit log rejects requests; undefined if it does not. */
  readonly audit: string | undefined;
}

/** Derives a server's health conditions from a sample of its host. */
export function hostHealthConditions(machine: HostSample): readonly Condition[] {
  const { audit, directory, diskBytes = Infinity, holdsEtcd, memoryBytes, heapPart } = machine;
  const found: Condition[] = [];
  if (audit !== undefined)
    found.push({ id: 'audit-log', kind: 'failure', what: audit, fix: 'make the audit log writable' });
  const disk = {
    id: 'disk',
    fix: 'delete files or enlarge the disk',
    command: `df -h ${shellQuote(directory)}`,
  };
  if (diskBytes < fullBytes)
    found.push({ ...disk, kind: 'failure', what: `the disk of ${directory} is full` });
  else if (holdsEtcd && diskBytes < lowBytes) {
    const what = `the disk of ${directory} has only ${mebibytes(diskBytes)} left`;
    found.push({ ...disk, kind: 'pressure', what });
  }
  if (memoryBytes < lowMemoryBytes)
    found.push({
      id: 'memory',
      kind: 'pressure',
      what: `the machine has only ${mebibytes(memoryBytes)} of memory left`,
      fix: 'stop processes or add memory',
      command: 'ps -eo rss,args --sort=-rss',
    });
  if (heapPart > maxHeapPart)
    found.push({
      id: 'heap',
      kind: 'pressure',
      what: 'the agent has reached its heap limit (--max-old-space-size)',
      fix: 'raise the limit, and restart the agent',
    });
  return found;
}

const mebibytes = (bytes: number): string => `${Math.floor(bytes / 1024 / 1024)} MiB`;

/** The services that the host health monitor uses. */
interface HostHealthDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly conditions: Conditions;
  readonly auditError: () => string | undefined;
  /** Registers a listener that is called when the audit log starts to fail. */
  readonly onAuditFailure: (listener: () => void) => void;
}

/** Monitors the disk, memory and audit log of a server's host, and raises their problems as conditions. */
export class HostHealthMonitor {
  readonly #of: Pick<HostSample, 'directory' | 'holdsEtcd'>;
  readonly #with: HostHealthDependencies;
  readonly #tasks: TaskSet;
  #raised: readonly Condition[] = [];

  constructor(of: Pick<HostSample, 'directory' | 'holdsEtcd'>, dependencies: HostHealthDependencies) {
    this.#of = of;
    this.#with = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    const due = new Notifier();
    this.#with.onAuditFailure(() => due.notify());
    this.#tasks.run('check the host', async (signal) => {
      while (!signal.aborted) {
        const pauseMs = this.#report(await freeSpace(this.#of.directory));
        await Notifier.anyWithin([due], pauseMs, { clock: this.#with.clock, signal });
      }
    });
  }

  async stop(): Promise<void> {
    await this.#tasks.stop();
  }

  /** Updates the conditions, and returns the milliseconds until the next check. */
  #report(disk: FreeSpace | undefined): number {
    const { conditions, auditError } = this.#with;
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
    const memoryBytes = freemem();
    const sample = { diskBytes: disk?.bytes, memoryBytes, heapPart: used / limit, audit: auditError() };
    const found = hostHealthConditions({ ...this.#of, ...sample });
    for (const { id } of this.#raised) if (!found.some((each) => each.id === id)) conditions.clear(id);
    for (const condition of found) conditions.raise(condition);
    this.#raised = found;
    if (found.length > 0 || !disk) return shortestCheckMs;
    return nextCheckMs({
      diskBytes: disk.bytes - lowBytes,
      inodes: disk.inodes,
      memoryBytes: Math.min(memoryBytes - lowMemoryBytes, limit * maxHeapPart - used),
    });
  }
}

interface FreeSpace {
  readonly bytes: number;
  readonly inodes: number;
}

/** Returns the free disk space. For root, that includes the reserved blocks. */
async function freeSpace(directory: string): Promise<FreeSpace | undefined> {
  try {
    const disk = await fileSystemUsage(directory);
    const inodes = disk.inodes > 0 ? disk.inodesFree : Infinity;
    return { bytes: inodes === 0 ? 0 : process.getuid?.() === 0 ? disk.free : disk.available, inodes };
  } catch {
    return undefined;
  }
}

// SPDX-License-Identifier: MPL-2.0
// Compares the cluster state with the processes that are actually running, and reports every difference.

import { readdirSync, readFileSync } from 'node:fs';
import { eventually, waitTimeoutMs } from '../../stage/program.ts';
import type { Cluster } from './cluster.ts';

/** The argument that identifies the task processes of these tests. */
export const mark = '86413';

export interface AllocRow {
  readonly ID: string;
  readonly Name: string;
  readonly JobID: string;
  readonly JobType: string;
  readonly JobVersion: number;
  readonly TaskGroup: string;
  readonly NodeName: string;
  readonly ClientStatus: string;
  readonly DesiredStatus: string;
  readonly CreateIndex: number;
}

export interface TaskProcess {
  readonly pid: number;
  readonly alloc: string;
  readonly task: string;
  readonly host: string;
  readonly ports: readonly string[];
}

/**
 * Returns the processes of tasks whose allocation directory is in the cluster's directory, excluding their child
 * processes.
 */
export function taskProcesses(directory: string): readonly TaskProcess[] {
  const found = readdirSync('/proc').flatMap((pid) => (/^\d+$/.test(pid) ? taskProcess(pid, directory) : []));
  const pids = new Set(found.map(({ pid }) => pid));
  return found.filter(({ parent }) => !pids.has(parent));
}

function taskProcess(pid: string, directory: string): (TaskProcess & { parent: number })[] {
  const environment = read(`/proc/${pid}/environ`).split('\0');
  const value = (name: string): string =>
    environment.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
  const allocDir = value('NOMAD_ALLOC_DIR');
  if (!allocDir.startsWith(`${directory}/`)) return [];
  if (!read(`/proc/${pid}/cmdline`).split('\0').includes(mark)) return [];
  const status = read(`/proc/${pid}/status`);
  if (status === '' || /^State:\s+[ZX]/m.test(status)) return [];
  return [
    {
      pid: Number(pid),
      parent: Number(/^PPid:\s+(\d+)/m.exec(status)?.[1]),
      alloc: value('NOMAD_ALLOC_ID'),
      task: value('NOMAD_TASK_NAME'),
      host: allocDir.slice(directory.length + 1).split('/')[0] ?? '',
      ports: environment
        .filter((entry) => entry.startsWith('NOMAD_HOST_PORT_'))
        .map((entry) => entry.slice(entry.indexOf('=') + 1)),
    },
  ];
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** The number of running allocations that each job must have. Unlisted jobs may have any number. */
export type Counts = Readonly<Record<string, number>>;

export class Truth {
  readonly #cluster: Cluster;
  readonly #tasksPerAlloc: number;

  constructor(cluster: Cluster, tasksPerAlloc = 1) {
    this.#cluster = cluster;
    this.#tasksPerAlloc = tasksPerAlloc;
  }

  processes(): readonly TaskProcess[] {
    return taskProcesses(this.#cluster.directory);
  }
  allocs(): Promise<readonly AllocRow[]> {
    return this.#cluster.api.get('/v1/allocations?namespace=*');
  }
  async allocsOf(job: string): Promise<readonly AllocRow[]> {
    return (await this.allocs()).filter(({ JobID }) => JobID === job);
  }
  async running(job: string): Promise<readonly AllocRow[]> {
    return (await this.allocsOf(job)).filter(({ ClientStatus }) => ClientStatus === 'running');
  }
  /** Returns the PID of each running task by allocation. */
  pids(): ReadonlyMap<string, number> {
    return new Map(this.processes().map(({ alloc, pid }) => [alloc, pid]));
  }

  /**
   * Waits until the state matches the processes and every job has its expected count. On timeout, fails with the last
   * differences.
   */
  async settled(counts: Counts, timeoutMs = waitTimeoutMs): Promise<void> {
    let last: readonly string[] = [];
    await eventually('tables and processes agree', timeoutMs, async () => {
      last = await this.differences(counts);
      return last.length === 0 ? true : undefined;
    }).catch((error: Error) => {
      throw new Error(`${error.message}:\n  ${last.join('\n  ')}`);
    });
  }

  async differences(counts: Counts): Promise<readonly string[]> {
    const allocs = await this.allocs();
    const processes = this.processes();
    return [
      ...wrongProcesses(allocs, processes),
      ...missingProcesses(allocs, processes, this.#tasksPerAlloc),
      ...wrongCounts(allocs, counts),
      ...doubledNames(allocs),
      ...doubledPorts(processes),
    ];
  }
}

function wrongProcesses(allocs: readonly AllocRow[], processes: readonly TaskProcess[]): string[] {
  const byId = new Map(allocs.map((alloc) => [alloc.ID, alloc]));
  return processes.flatMap(({ pid, alloc: id, host }) => {
    const alloc = byId.get(id);
    if (!alloc) return [`process ${pid} on ${host}: no allocation ${id}`];
    if (alloc.NodeName !== host) return [`process ${pid} of ${shown(alloc)} is on ${host}`];
    if (alloc.DesiredStatus !== 'run' || alloc.ClientStatus !== 'running')
      return [`process ${pid} on ${host} lives, but: ${shown(alloc)}`];
    return [];
  });
}

function missingProcesses(
  allocs: readonly AllocRow[],
  processes: readonly TaskProcess[],
  tasksPerAlloc: number,
): string[] {
  return allocs.flatMap((alloc) => {
    if (alloc.ClientStatus === 'pending' && alloc.DesiredStatus === 'run') return [`waits: ${shown(alloc)}`];
    if (alloc.ClientStatus === 'unknown') return [`unknown: ${shown(alloc)}`];
    if (alloc.ClientStatus !== 'running') return [];
    if (alloc.DesiredStatus !== 'run') return [`to be stopped: ${shown(alloc)}`];
    const own = processes.filter((each) => each.alloc === alloc.ID).length;
    return own === tasksPerAlloc ? [] : [`${own} processes of ${shown(alloc)}`];
  });
}

function wrongCounts(allocs: readonly AllocRow[], counts: Counts): string[] {
  return Object.entries(counts).flatMap(([job, count]) => {
    const running = allocs.filter(({ JobID, ClientStatus }) => JobID === job && ClientStatus === 'running');
    if (running.length === count) return [];
    const all = allocs.filter(({ JobID }) => JobID === job).map(shown);
    return [`${job} has ${running.length} running, must have ${count}; ${all.join(', ')}`];
  });
}

function doubledNames(allocs: readonly AllocRow[]): string[] {
  const running = allocs.filter(
    ({ ClientStatus, DesiredStatus }) => ClientStatus === 'running' && DesiredStatus === 'run',
  );
  // A canary has the same name as the allocation that it replaces, and a system job uses the same name on every node.
  const key = (alloc: AllocRow): string =>
    `${alloc.Name} ${alloc.JobVersion} ${alloc.JobType.startsWith('sys') ? alloc.NodeName : ''}`;
  return doubled(running.map((alloc) => ({ key: key(alloc), alloc })));
}

function doubled(named: readonly { key: string; alloc: AllocRow }[]): string[] {
  const seen = new Map<string, AllocRow>();
  return named.flatMap(({ key, alloc }) => {
    const other = seen.get(key);
    seen.set(key, alloc);
    return other ? [`${shown(alloc)} and ${shown(other)} have one name`] : [];
  });
}

function doubledPorts(processes: readonly TaskProcess[]): string[] {
  const owners = new Map<string, string>();
  return processes.flatMap(({ host, ports, alloc }) =>
    ports.flatMap((port) => {
      const key = `${host}:${port}`;
      const owner = owners.get(key);
      owners.set(key, alloc);
      return owner !== undefined && owner !== alloc ? [`${key} belongs to ${owner} and ${alloc}`] : [];
    }),
  );
}

function shown(alloc: AllocRow): string {
  return `${alloc.Name} ${alloc.ID.slice(0, 8)} (${alloc.DesiredStatus}, ${alloc.ClientStatus}, ${alloc.NodeName})`;
}

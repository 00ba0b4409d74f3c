// SPDX-License-Identifier: MPL-2.0
// The logs of garbage-collected allocations, one directory each. A directory's name holds all that limits and lookups
// need, so nothing is kept in memory: `<namespace>.<job hash>.<parent job hash>.<last output>.<bytes>.<allocation>`.

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, int, list, str, struct } from '@serai/api';
import { type Clock, diskReserves, type Metrics, Semaphore } from '#base';
import { LogTimeReader } from '#supervisor';
import type { HostReader } from '../host/host-reader.ts';
import {
  type LogRetentionOptions,
  newestOutput,
  planLogRemoval,
  type RetainedSize,
  retainedBytesOf,
  streamBytesOf,
} from './retention-plan.ts';
import {
  type AllocLogs,
  type LogDirectory,
  type LoggedAlloc,
  readLogRange,
  type StreamFile,
} from './stream-files.ts';

/** Bytes that each retained allocation counts for besides its files, which limits their number. */
const allocOverheadBytes = 64 * 1024;
/** Bytes that each retained file counts for besides its content. */
const fileOverheadBytes = 4096;
const copyChunkBytes = 256 * 1024;

const file = struct('RetainedLogFile', { name: str, index: int, start: int, end: int, modifiedMs: int });
const manifest = struct('RetainedLogs', {
  group: str,
  createIndex: int,
  createdMs: int,
  timeIndex: str,
  streams: list(struct('RetainedLogStream', { task: str, type: str, files: list(file) })),
});

/** The directory of one allocation's retained logs. */
export interface RetainedLogs extends RetainedSize {
  readonly name: string;
  readonly allocId: string;
  readonly jobHashes: readonly string[];
}

const timesNameOf = ({ name }: StreamFile): string => `${name}.times`;
const hashOf = (jobId: string): string => createHash('sha256').update(jobId).digest('base64url').slice(0, 22);

interface ArchiveDependencies {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly host: Pick<HostReader, 'usage'>;
}

/** Stores the task logs of garbage-collected allocations on a node, within limits of age and size. */
export class LogArchive {
  readonly #path: string;
  readonly #limits: LogRetentionOptions;
  readonly #deps: ArchiveDependencies;
  readonly #changing = new Semaphore(1);
  readonly #neverAborted = new AbortController().signal;

  constructor(path: string, limits: LogRetentionOptions, dependencies: ArchiveDependencies) {
    this.#path = path;
    this.#limits = limits;
    this.#deps = dependencies;
  }

  /** Lists the retained logs of a job and of the jobs that it launched. */
  async ofJob(namespace: string, jobId: string): Promise<RetainedLogs[]> {
    const hash = hashOf(jobId);
    return (await this.#list()).filter(
      (each) => each.namespace === namespace && each.jobHashes.includes(hash),
    );
  }

  async open({ name }: RetainedLogs): Promise<AllocLogs> {
    const stored = decode(
      manifest,
      JSON.parse(await readFile(join(this.#path, name, 'manifest.json'), 'utf8')),
    );
    const streams = (stored.streams ?? []).map((stream) => ({ ...stream, files: stream.files ?? [] }));
    const timesPath: AllocLogs['timesPath'] = (_, each) => join(this.#path, name, timesNameOf(each));
    return { ...stored, streams, timesPath, directory: { root: this.#path, path: name } };
  }

  /** Copies an allocation's newest output, up to a quarter of its namespace's limit. */
  async keep({ id, alloc }: LoggedAlloc, { directory, timesPath, ...logs }: AllocLogs): Promise<void> {
    const { maxSizeBytes, maxNamespaceSizeBytes } = this.#limits;
    const streams = newestOutput(logs.streams, Math.min(maxSizeBytes, maxNamespaceSizeBytes) / 4);
    const files = streams.flatMap((stream) => stream.files);
    if (files.length === 0) return;
    const text = JSON.stringify({ ...logs, streams });
    const times: { path: string; name: string; start: number; bytes: number }[] = [];
    for (const stream of streams)
      for (const each of stream.files) {
        const path = timesPath(stream, each);
        const range = await new LogTimeReader(path).storedRangeFrom(each.start);
        if (range.bytes > 0) times.push({ ...range, path, name: timesNameOf(each) });
      }
    const overhead = times.reduce(
      (sum, each) => sum + each.bytes,
      allocOverheadBytes + text.length + (files.length + times.length) * fileOverheadBytes,
    );
    const bytes = streams.reduce((sum, stream) => sum + streamBytesOf(stream), overhead);
    // A task can set the time of its files, which must not extend their retention.
    const lastMs = files.reduce((last, { modifiedMs }) => Math.max(last, modifiedMs), 0);
    const endedMs = Math.min(this.#deps.clock.nowMs(), lastMs);
    const jobHashes = [alloc.JobID, alloc.Job?.ParentID || alloc.JobID].map(hashOf);
    const name = [alloc.Namespace, ...jobHashes, endedMs, bytes, id].join('.');
    const added = { name, namespace: alloc.Namespace, jobHashes, endedMs, bytes, allocId: id };
    await this.#changing.run(this.#neverAborted, async () => {
      await mkdir(this.#path, { recursive: true, mode: 0o700 });
      if (!(await this.#makeRoom(added))) return;
      const incoming = join(this.#path, 'incoming');
      await rm(incoming, { recursive: true, force: true });
      await mkdir(incoming, { mode: 0o700 });
      try {
        for (const each of files)
          await writeFile(join(incoming, each.name), chunksOf(directory, each), { mode: 0o600, flush: true });
        for (const { name, path, start } of times)
          await writeFile(join(incoming, name), createReadStream(path, { start }), {
            mode: 0o600,
            flush: true,
          });
        await writeFile(join(incoming, 'manifest.json'), text, { mode: 0o600, flush: true });
        await rename(incoming, join(this.#path, name));
      } finally {
        await rm(incoming, { recursive: true, force: true });
      }
    });
  }

  /** Deletes the logs that exceed a limit. */
  async prune(): Promise<void> {
    await this.#changing.run(this.#neverAborted, () => this.#makeRoom(undefined));
  }

  /** Applies the limits as if `added` were stored, and returns whether it should be. */
  async #makeRoom(added: RetainedLogs | undefined): Promise<boolean> {
    const { clock, host, metrics } = this.#deps;
    const stored = await this.#list();
    if (stored.some(({ allocId }) => allocId === added?.allocId)) return false;
    const all = added ? [added, ...stored] : stored;
    if (all.length === 0) return false;
    const disk = await host.usage(this.#path);
    const spareBytes = disk ? disk.available - diskReserves(disk.size).logs : Infinity;
    const maxSizeBytes = Math.min(this.#limits.maxSizeBytes, retainedBytesOf(stored) + spareBytes);
    const plan = planLogRemoval(all, { ...this.#limits, maxSizeBytes }, clock.nowMs());
    for (const { logs, reason } of plan) {
      await rm(join(this.#path, logs.name), { recursive: true, force: true });
      metrics.incr('nomad.client.logs.removed', 1, { namespace: logs.namespace, reason });
    }
    const removed = plan.map(({ logs }) => logs);
    metrics.gauge('nomad.client.logs.retained_bytes', retainedBytesOf(all) - retainedBytesOf(removed));
    return added !== undefined && !removed.includes(added);
  }

  async #list(): Promise<RetainedLogs[]> {
    return (await namesIn(this.#path)).flatMap((name) => {
      const [namespace = '', job = '', parent = '', endedMs, bytes, allocId] = name.split('.');
      const size = { namespace, endedMs: Number(endedMs), bytes: Number(bytes) };
      return allocId && size.bytes > 0 ? [{ ...size, name, allocId, jobHashes: [job, parent] }] : [];
    });
  }
}

/** Lists the names in one of the client's log directories, which exists only once it was needed. */
export async function namesIn(path: string): Promise<string[]> {
  return await readdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
}

async function* chunksOf(directory: LogDirectory, each: StreamFile): AsyncGenerator<Buffer> {
  for (let from = each.start; from < each.end; from += copyChunkBytes)
    yield await readLogRange(directory, { ...each, start: 0 }, [
      from,
      Math.min(each.end, from + copyChunkBytes),
    ]);
}

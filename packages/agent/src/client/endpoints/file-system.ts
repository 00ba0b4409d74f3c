// SPDX-License-Identifier: MPL-2.0
// FileSystem.*: files and logs of the allocations on this node.

import {
  FileSystem_List,
  FileSystem_Logs,
  FileSystem_Snapshot,
  FileSystem_Stat,
  FileSystem_Stream,
  make,
  type RequestOf,
} from '@serai/api';
import { AppError, type Clock, SharedSlots } from '#base';
import type { Router, RpcContext, RpcStream } from '#rpc';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { AllocFiles } from '../files/alloc-files.ts';
import { FileFollower } from '../files/file-follower.ts';
import { FrameWriter } from '../files/frame-writer.ts';
import { type LogReaderOptions, readLog } from '../files/log-reader.ts';
import type { AllocLogs } from '../logs/stream-files.ts';
import { ChunkTimes, findLogStart, type LogRange } from '../logs/timed-log.ts';
import type { Timed } from './timed.ts';

/** Interval in milliseconds between heartbeats on an idle file stream. */
export const heartbeatMs = 1_000;
/**
 * Maximum number of concurrent file and log streams on a client, each holding a file and up to 64 KiB. One namespace
 * gets three quarters of what the others leave. Further ones are rejected.
 */
const maxFileStreams = 512;

/** Dependencies of the client's endpoints for allocation files and logs. */
export interface FileSystemDependencies {
  readonly clock: Clock;
  readonly timed: Timed;
  readonly runner: (allocId: string) => AllocRunner;
  readonly logsOf: (runner: AllocRunner) => Promise<AllocLogs>;
}

/** Serves `FileSystem.*`: lists, reads and follows the files and logs of allocations. */
export class FileSystemEndpoint {
  readonly #clock: Clock;
  readonly #runner: (allocId: string) => AllocRunner;
  readonly #logsOf: FileSystemDependencies['logsOf'];
  readonly #timed: Timed;
  readonly #streams = new SharedSlots(maxFileStreams);

  constructor(dependencies: FileSystemDependencies) {
    this.#clock = dependencies.clock;
    this.#runner = dependencies.runner;
    this.#logsOf = dependencies.logsOf;
    this.#timed = dependencies.timed;
  }

  register(router: Router): void {
    const timed = this.#timed;
    router
      .handle(FileSystem_List, ({ AllocID, Path }) =>
        timed('file_system.list', async () =>
          make(FileSystem_List.reply, { Files: await this.#files(AllocID).list(Path) }),
        ),
      )
      .handle(FileSystem_Stat, ({ AllocID, Path }) =>
        timed('file_system.stat', async () =>
          make(FileSystem_Stat.reply, { Info: await this.#files(AllocID).stat(Path) }),
        ),
      )
      .handleStream(FileSystem_Logs, (request, stream, context) =>
        timed('file_system.logs', () =>
          this.#limited(request.AllocID, context, (signal) => this.#logs(request, stream, signal)),
        ),
      )
      .handleStream(FileSystem_Snapshot, (request, stream, context) =>
        timed('file_system.snapshot', () =>
          this.#limited(request.AllocID, context, (signal) => this.#snapshot(request, stream, signal)),
        ),
      )
      .handleStream(FileSystem_Stream, (request, stream, context) =>
        timed('file_system.stream', () =>
          this.#limited(request.AllocID, context, (signal) => this.#stream(request, stream, signal)),
        ),
      );
  }

  #files(allocId: string): AllocFiles {
    return new AllocFiles(this.#find(allocId).dir.path);
  }

  #find(allocId: string): AllocRunner {
    if (allocId === '') throw new AppError('invalid', 'must provide a valid alloc id');
    return this.#runner(allocId);
  }

  async #limited(
    allocId: string,
    { signal }: RpcContext,
    serve: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const { Namespace } = this.#find(allocId).alloc;
    using slot = this.#streams.take(Namespace);
    if (!slot)
      throw new AppError(
        'limit',
        `namespace "${Namespace}" already uses its share of this client's ${maxFileStreams} file streams; close some, or try again later`,
      );
    try {
      await serve(signal);
    } catch (error) {
      // If the reader has disconnected, there is nobody to report the error to.
      if (!signal.aborted) throw error;
    }
  }

  async #logs(
    request: RequestOf<typeof FileSystem_Logs>,
    stream: RpcStream,
    signal: AbortSignal,
  ): Promise<void> {
    const runner = this.#find(request.AllocID);
    if (request.Task === '') throw new AppError('invalid', 'must provide task name');
    const type = request.LogType;
    if (type !== 'stdout' && type !== 'stderr')
      throw new AppError('invalid', 'must provide log type (stdout/stderr)');
    const task = runner.tasks.get(request.Task);
    if (!task) throw new AppError('invalid', `unknown task name "${request.Task}"`);
    if (!task.hasStarted)
      throw new AppError('not-found', `task "${request.Task}" not started yet. No logs available`);
    const options = {
      root: runner.dir.path,
      task: request.Task,
      type,
      origin: originOf(request.Origin),
      offset: request.Offset,
      follow: request.Follow,
      isOver: () => runner.isOver,
    } as const;
    const writer = new FrameWriter(stream, request.PlainText);
    if (request.Timed) {
      const { Tail, SinceMs, UntilMs } = request.Timed;
      const range = {
        task: request.Task,
        type,
        bytes: request.Offset,
        lines: Tail < 0 ? Infinity : Tail,
        sinceUs: SinceMs * 1_000,
        untilUs: UntilMs > 0 ? UntilMs * 1_000 + 999 : Infinity,
      };
      return await this.#timedLogs(await this.#logsOf(runner), { options, range, writer }, signal);
    }
    const beat = this.#heartbeat(writer);
    for await (const chunk of readLog(options, this.#clock, signal)) {
      if (chunk) await writer.write(chunk);
      else await beat();
    }
  }

  /** Sends a log with its times. A heartbeat follows the existing output at once, so that readers can merge logs. */
  async #timedLogs(
    logs: AllocLogs,
    { options, range, writer }: { options: LogReaderOptions; range: LogRange; writer: FrameWriter },
    signal: AbortSignal,
  ): Promise<void> {
    const { index, offset, isCut } = await findLogStart(logs, range, signal);
    await writer.write({
      mark: isCut ? 'cut' : 'start',
      file: `${range.task}.${range.type}.${index}`,
      offset,
    });
    const times = new ChunkTimes(logs, range);
    const beat = this.#heartbeat(writer);
    let isCaughtUp = false;
    for await (const chunk of readLog({ ...options, origin: { index }, offset }, this.#clock, signal)) {
      if (chunk) await writer.write({ ...chunk, times: await times.of(chunk, this.#clock.nowMs()) });
      else await (isCaughtUp ? beat() : writer.heartbeat());
      isCaughtUp ||= !chunk;
    }
    if (!signal.aborted) await writer.write({ mark: 'end' });
  }

  async #snapshot(
    request: RequestOf<typeof FileSystem_Snapshot>,
    stream: RpcStream,
    signal: AbortSignal,
  ): Promise<void> {
    const runner = this.#find(request.AllocID);
    for await (const chunk of runner.copyDisk({ ended: request.Ended, signal })) {
      signal.throwIfAborted();
      await stream.send({ Error: null, Payload: chunk });
    }
  }

  async #stream(
    request: RequestOf<typeof FileSystem_Stream>,
    stream: RpcStream,
    signal: AbortSignal,
  ): Promise<void> {
    const files = this.#files(request.AllocID);
    if (request.Path === '') throw new AppError('invalid', 'must provide a file path');
    const origin = originOf(request.Origin);
    const file = await files.open(request.Path).catch(noSuchFile);
    const { size } = await file.stat();
    const from =
      origin === 'start' ? Math.max(0, request.Offset) : Math.max(0, size - Math.max(0, request.Offset));
    const follower = new FileFollower(file, from, this.#clock);
    const writer = new FrameWriter(stream, request.PlainText);
    const beat = this.#heartbeat(writer);
    let left = request.Limit > 0 ? request.Limit : Number.POSITIVE_INFINITY;
    try {
      while (!signal.aborted && left > 0) {
        const chunk = await follower.next(left);
        if (chunk.kind === 'data') {
          left -= chunk.data.length;
          await writer.write({ data: chunk.data, file: request.Path, offset: chunk.offset });
        } else if (!request.Follow) return;
        else if (chunk.kind === 'truncated')
          await writer.write({ file: request.Path, event: 'file truncated' });
        else if (chunk.kind === 'deleted') {
          await writer.write({ file: request.Path, offset: follower.offset, event: 'file deleted' });
          return;
        } else {
          await beat();
          await follower.wait(signal);
        }
      }
    } finally {
      await follower.close();
    }
  }

  /** Returns a function to call while idle, which sends a heartbeat when one is due. */
  #heartbeat(writer: FrameWriter): () => Promise<void> {
    let lastMs = this.#clock.monotonicMs();
    return async () => {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs - lastMs < heartbeatMs) return;
      lastMs = nowMs;
      await writer.heartbeat();
    };
  }
}

/** Nomad returns 400 for a missing file, and 404 only for a missing allocation. */
function noSuchFile(error: unknown): never {
  const known = AppError.from(error);
  if (known.code !== 'not-found') throw error;
  throw new AppError('invalid', known.message, { cause: error });
}

function originOf(text: string): 'start' | 'end' {
  if (text === '' || text === 'start') return 'start';
  if (text === 'end') return 'end';
  throw new AppError('invalid', 'origin must be start or end');
}

// SPDX-License-Identifier: MPL-2.0
// A client's handling of task logs beyond their files: the time index, retention, search and shipping.

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ClientLogs_Search, make, type ReplyOf, type RequestOf } from '@serai/api';
import {
  type Clock,
  type Conditions,
  KeyedSemaphore,
  type Logger,
  type Metrics,
  TaskSet,
  writeFileAtomic,
} from '#base';
import { NewestLogLines } from '#model';
import type { HostReader } from '../host/host-reader.ts';
import { LogArchive, namesIn } from './archive.ts';
import type { LogRetentionOptions } from './retention-plan.ts';
import { hasAdvanced, type LogScan, type LogSearch, runLogScans, scanOfAlloc } from './search.ts';
import type { LogShipper } from './shipper.ts';
import type { LogSinkOptions } from './sink-options.ts';
import { type AllocLogs, currentLogsOf, type LoggedAlloc, type LogStream } from './stream-files.ts';
import { extendTimeIndex, readTimeIndex, unindexedLogStreams } from './time-index.ts';

/** Interval in milliseconds at which growing logs are indexed, and so the precision of estimated times. */
const indexIntervalMs = 10_000;
/** Retention limits are applied after this many rounds of indexing. */
const roundsPerPruning = 6;
/** Time in milliseconds that a node spends on one log search. It then returns what it has, with a cursor for the rest. */
const logSearchTimeoutMs = 3_500;
/** Maximum number of log searches that run on a node at the same time. One namespace gets half. Others wait. */
const maxLogSearchesAtOnce = 4;

/** The client options for retaining and shipping task logs. */
export interface TaskLogOptions {
  readonly stateDir: string;
  /** Without it, logs are deleted with their allocation. */
  readonly logRetention?: LogRetentionOptions | undefined;
  /** The receivers of task logs, by name. */
  readonly logSinks?: Readonly<Record<string, LogSinkOptions>>;
}

interface TaskLogDependencies {
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly conditions: Conditions;
  readonly host: Pick<HostReader, 'usage'>;
  readonly node: () => { readonly Name: string };
  /** Whether the cluster is a trial restore. Undefined until a server has responded. */
  readonly isTrial?: () => boolean | undefined;
  readonly runners: () => readonly LoggedAlloc[];
}

/** Returns the streams whose writer records no times. */
const unrecordedStreams = ({ streams, timesPath }: AllocLogs): LogStream[] =>
  streams.filter((stream) => stream.files.slice(-1).some((file) => !existsSync(timesPath(stream, file))));

/** Indexes, retains, searches and ships the task logs of a node. */
export class TaskLogs {
  readonly #options: TaskLogOptions;
  readonly #deps: TaskLogDependencies;
  readonly #log: Logger;
  readonly #work: TaskSet;
  readonly #archive: LogArchive | undefined;
  readonly #shippers: LogShipper[] = [];
  #wasTrial: boolean | undefined;
  readonly #searches = new KeyedSemaphore({ total: maxLogSearchesAtOnce, perKey: maxLogSearchesAtOnce / 2 });

  constructor(options: TaskLogOptions, dependencies: TaskLogDependencies) {
    this.#options = options;
    this.#deps = dependencies;
    this.#log = dependencies.log.child('task_logs');
    this.#work = new TaskSet(this.#log);
    const { logRetention } = options;
    this.#archive = logRetention && new LogArchive(this.#path('retained'), logRetention, dependencies);
  }

  async start(): Promise<void> {
    if (!this.#archive) await rm(this.#path('retained'), { recursive: true, force: true });
    for (const [name, sink] of Object.entries(this.#options.logSinks ?? {}))
      await this.#startShipper(name, sink);
    this.#work.run('task logs', (signal) => this.#maintain(signal));
  }

  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Ships and retains an allocation's logs before its directory is removed. Never rejects, since the removal must go on. */
  async release(runner: LoggedAlloc): Promise<void> {
    await Promise.allSettled(this.#shippers.map((shipper) => shipper.release(runner)));
    try {
      await this.#archive?.keep(runner, await this.current(runner));
    } catch (error) {
      this.#deps.metrics.incr('nomad.client.logs.removed', 1, {
        namespace: runner.alloc.Namespace,
        reason: 'error',
      });
      this.#log.warn('could not retain the logs of an allocation', { alloc_id: runner.id, error });
    }
  }

  /** Serves `ClientLogs.Search`. */
  async search(query: RequestOf<typeof ClientLogs_Search>): Promise<ReplyOf<typeof ClientLogs_Search>> {
    const { clock } = this.#deps;
    const deadlineMs = clock.monotonicMs() + logSearchTimeoutMs;
    const found = new NewestLogLines(query.Limit);
    const search = { query, found };
    let hasFailed = false;
    const Cursor = await this.#searches.for(query.Namespace).run(this.#work.signal, async () =>
      runLogScans(await this.#scans(search), {
        hasTime: () => clock.monotonicMs() <= deadlineMs,
        onError: (allocId, error) => {
          if (!hasFailed) this.#log.debug('a log search is incomplete', { alloc_id: allocId, error });
          hasFailed = true;
        },
      }),
    );
    const Result = {
      Lines: found.lines,
      Truncated: found.isTruncated,
      MissingNodes: hasFailed || Cursor ? 1 : 0,
      ...(Cursor && !hasFailed && hasAdvanced(search, Cursor) ? { Unfinished: { Nodes: 1, Cursor } } : {}),
    };
    return make(ClientLogs_Search.reply, { Result });
  }

  async #scans(search: LogSearch): Promise<LogScan[]> {
    const { Namespace, JobID, NamespaceCreateIndex, Allocs, Except } = search.query;
    const current = this.#deps
      .runners()
      .filter(
        ({ alloc }) =>
          alloc.Namespace === Namespace &&
          alloc.CreateIndex >= NamespaceCreateIndex &&
          [alloc.JobID, alloc.Job?.ParentID].includes(JobID),
      );
    const retained = (await this.#archive?.ofJob(Namespace, JobID)) ?? [];
    return [
      ...current
        // An allocation that is being removed is in both lists.
        .filter(({ id }) => !retained.some(({ allocId }) => allocId === id))
        .map((runner) => scanOfAlloc(search, { allocId: runner.id }, () => this.#indexed(runner))),
      ...retained.map((each) =>
        scanOfAlloc(search, each, async () => {
          const logs = await this.#archive?.open(each);
          return logs && logs.createIndex >= NamespaceCreateIndex ? logs : undefined;
        }),
      ),
    ].filter(({ allocId }) => {
      const isNamed = (prefix: string): boolean => allocId.startsWith(prefix);
      return (!Allocs?.length || Allocs.some(isNamed)) && !Except?.some(isNamed);
    });
  }

  async #startShipper(name: string, options: LogSinkOptions): Promise<void> {
    // Loaded on demand, since most clients have no sink.
    const [{ LogShipper }, { openLogSink }] = await Promise.all([
      import('./shipper.ts'),
      import('./sinks.ts'),
    ]);
    const shipper = new LogShipper(
      { name, path: this.#path('sinks', `${encodeURIComponent(name)}.json`), namespaces: options.namespaces },
      {
        ...this.#deps,
        logsOf: (runner) => this.current(runner),
        isMuted: () => this.#isTrial(),
        log: this.#log,
        sink: openLogSink(options, this.#deps.clock),
      },
    );
    this.#shippers.push(shipper);
    this.#work.run(`log sink ${name}`, (signal) => shipper.run(signal));
  }

  /** The servers' last response is stored, since logs are also shipped while none can be reached. */
  async #isTrial(): Promise<boolean> {
    const path = this.#path('trial');
    this.#wasTrial ??= existsSync(path);
    const isTrial = this.#deps.isTrial?.() ?? this.#wasTrial;
    if (isTrial === this.#wasTrial) return isTrial;
    this.#wasTrial = isTrial;
    await (isTrial ? writeFileAtomic(path, '', { directoryMode: 0o700 }) : rm(path, { force: true }));
    return isTrial;
  }

  /** Describes the logs of an allocation that is on this node. */
  async current(runner: LoggedAlloc): Promise<AllocLogs> {
    return await currentLogsOf(runner, await readTimeIndex(this.#path('times', runner.id)));
  }

  /** Indexes the logs as a search sees them. Otherwise, new output would change their times before the next page. */
  async #indexed(runner: LoggedAlloc): Promise<AllocLogs> {
    const logs = await this.current(runner);
    await extendTimeIndex(
      this.#path('times', runner.id),
      unindexedLogStreams(logs.timeIndex, unrecordedStreams(logs)),
      0,
    ).catch((error: unknown) => this.#log.debug('could not index logs', { alloc_id: runner.id, error }));
    return logs;
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    const { clock, runners } = this.#deps;
    for (let round = 0, sinceMs = 0; !signal.aborted; round++) {
      // File times come from a coarser clock.
      const startedMs = clock.nowMs() - 100;
      for (const runner of runners().filter(({ isOver }) => !isOver))
        await currentLogsOf(runner, '')
          .then((logs) => extendTimeIndex(this.#path('times', runner.id), unrecordedStreams(logs), sinceMs))
          .catch((error: unknown) => this.#log.debug('could not index logs', { alloc_id: runner.id, error }));
      sinceMs = startedMs;
      if (round % roundsPerPruning === 0)
        await this.#prune().catch((error: unknown) => this.#log.warn('could not delete old logs', { error }));
      await clock.sleep(indexIntervalMs, signal);
    }
  }

  async #prune(): Promise<void> {
    await this.#archive?.prune();
    const indexed = await namesIn(this.#path('times'));
    const current = new Set(this.#deps.runners().map(({ id }) => id));
    for (const id of indexed) if (!current.has(id)) await rm(this.#path('times', id), { force: true });
  }

  #path(...names: string[]): string {
    return join(this.#options.stateDir, 'task-logs', ...names);
  }
}

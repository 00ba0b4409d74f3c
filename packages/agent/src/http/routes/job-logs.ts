// SPDX-License-Identifier: MPL-2.0
// Streams the merged logs of all of a job's tasks, on any node, including allocations that start later.

import {
  type AllocListStub,
  decode,
  type FileSystem_Logs,
  Job_Allocations,
  type JobLogLine,
  logInterruptedPrefix,
  Project_Get,
  type routes,
  type TaskState,
  TimedLogFrame,
} from '@serai/api';
import { AppError, backoffMs } from '#base';
import { isClientTerminal } from '#model';
import { payloads } from '#rpc';
import { followBackoff, followLog, isLastingFailure } from '../logs/followed-log.ts';
import { JobLog } from '../logs/job-log.ts';
import { logPeriodOf } from '../logs/period.ts';
import type { LogPiece, LogSource } from '../logs/source-lines.ts';
import type { Call } from '../request/call.ts';
import { untrustedHeaders } from '../response/headers.ts';
import type { Outcome } from '../response/outcome.ts';

/** Maximum number of task log streams merged for one job at a time, running allocations first. A notice counts the rest. */
const maxSources = 200;
/** Interval in milliseconds at which followed logs look for new runs of scheduled services. */
const runsPollMs = 5_000;
/** The `Tail` that sets no limit on the number of lines. */
const allLines = -1;

type LogsCall = Call<typeof routes.overview.logs>;

/** Handles a request for a job's merged logs, and responds with a stream of JSON lines. */
export async function jobLogs(call: LogsCall, method: typeof FileSystem_Logs): Promise<Outcome> {
  const { type = '', follow, scheduled, tail = allLines } = call.query;
  const { clock } = call.services;
  if (!['', 'stdout', 'stderr'].includes(type))
    throw new AppError('invalid', 'type must be stdout or stderr');
  const range = { Tail: tail, ...logPeriodOf(call.query, clock.nowMs()) };
  const ended = new AbortController();
  const signal = AbortSignal.any([call.signal, ended.signal]);
  const log = new JobLog(clock, signal);
  const reading = { call, method, signal, range, log, streams: { open: 0 } };
  let failure: AppError | undefined;
  const jobs = new Map<string, JobSources>();
  const fail = (error: unknown): void => {
    failure = AppError.from(error);
    for (const job of jobs.values()) job.stopFollowing();
  };
  const add = async (id: string, range = reading.range): Promise<void> => {
    const job = new JobSources({ ...reading, range }, id);
    const index = await job.look(0);
    jobs.set(id, job);
    const isWanted = (): boolean => jobs.has(id) || job.isLive;
    if (follow) void watch(reading, (after) => job.look(after), { index, isWanted }).catch(fail);
  };
  const addLaterRuns = async (): Promise<number> => {
    await clock.sleep(runsPollMs, signal);
    const wanted = [call.params.id, ...(await lastRuns(reading))];
    for (const id of jobs.keys()) if (!wanted.includes(id)) jobs.delete(id);
    for (const id of wanted) if (!jobs.has(id)) await add(id, { ...range, Tail: allLines });
    return 0;
  };
  try {
    const ids = [call.params.id, ...(scheduled ? await lastRuns(reading) : [])];
    await Promise.all(ids.map((id) => add(id)));
    if (scheduled && follow)
      void watch(reading, addLaterRuns, { index: 0, isWanted: () => !failure }).catch(fail);
  } catch (error) {
    ended.abort();
    throw error;
  }
  async function* batches(): AsyncGenerator<readonly JobLogLine[]> {
    // If watching fails, the open log streams continue, and the response fails after them.
    yield* log.lines(() => follow && !failure);
    if (failure && !signal.aborted) throw failure;
  }
  return {
    kind: 'stream',
    source: textOf(batches(), () => ended.abort()),
    contentType: 'application/x-ndjson; charset=utf-8',
    headers: untrustedHeaders,
  };
}

interface Reading {
  readonly call: LogsCall;
  readonly method: typeof FileSystem_Logs;
  readonly signal: AbortSignal;
  readonly range: { readonly Tail: number; readonly SinceMs: number; readonly UntilMs: number };
  readonly log: JobLog;
  /** How many streams of all jobs are open. */
  readonly streams: { open: number };
}

/** Returns the job ID of the last run of each scheduled service of a project. */
async function lastRuns({ call, signal }: Reading): Promise<string[]> {
  const args = { ...call.read(), JobID: call.params.id };
  const { Project } = await call.services.rpc.call(Project_Get, args, { signal });
  return (Project?.Services ?? []).flatMap(({ Schedule }) => Schedule?.LastRun?.JobID ?? []);
}

/** Adds the log streams of one job's allocations to the merged log. */
class JobSources {
  readonly #reading: Reading;
  readonly #jobId: string;
  /** The streams that were read or skipped, with their allocation IDs. */
  readonly #known = new Map<string, string>();
  /** The IDs of the allocations that are followed, since they may still write output. */
  #live = new Set<string>();

  constructor(reading: Reading, jobId: string) {
    this.#reading = reading;
    this.#jobId = jobId;
  }

  /** Lists the job's allocations once they have changed after an index, and opens their new streams. */
  async look(index: number): Promise<number> {
    const { call, signal, log, streams } = this.#reading;
    const args = { ...call.read(), JobID: this.#jobId, All: false, MinQueryIndex: index, MaxQueryTime: 0 };
    const reply = await call.services.rpc.call(Job_Allocations, args, { signal });
    const allocs = reply.Allocations ?? [];
    const listed = new Set(allocs.map(({ ID }) => ID));
    // An allocation whose task waits for its restart is pending, and is followed too.
    const live = call.query.follow ? allocs.filter((alloc) => !isClientTerminal(alloc)) : [];
    this.#live = new Set(live.map(({ ID }) => ID));
    for (const [key, allocId] of this.#known) if (!listed.has(allocId)) this.#known.delete(key);
    // The limit of lines is for the past, so a task that starts later is read whole.
    const range = index === 0 ? this.#reading.range : { ...this.#reading.range, Tail: allLines };
    const skipped: LogSource[] = [];
    for (const source of sourcesOf({ ...this.#reading, range }, allocs, (id) => this.#live.has(id))) {
      const { Alloc, Task, Stream } = source.of;
      const key = `${Alloc} ${Task} ${Stream}`;
      const isFull = streams.open >= maxSources;
      // A stream that starts later gets another chance, since the one that it replaces may be about to end.
      if (this.#known.has(key) || (isFull && index > 0)) continue;
      this.#known.set(key, Alloc);
      if (isFull) skipped.push(source);
      else {
        streams.open += 1;
        void log.add(source).then(() => {
          streams.open -= 1;
        });
      }
    }
    if (skipped[0]) void log.add({ ...skipped[0], open: () => skippedNotice(skipped.length) });
    return reply.Index;
  }

  get isLive(): boolean {
    return this.#live.size > 0;
  }

  stopFollowing(): void {
    this.#live.clear();
  }
}

async function* skippedNotice(count: number): AsyncGenerator<LogPiece> {
  const limit = `at most ${maxSources} are merged`;
  const text = `${count} older stream(s) are left out, since ${limit}; select a service or task`;
  yield { kind: 'notice', text: logInterruptedPrefix + text };
}

/** Repeats a blocking query, also through temporary failures such as an election. */
async function watch(
  { call, signal }: Reading,
  look: (index: number) => Promise<number>,
  { index: first, isWanted }: { readonly index: number; readonly isWanted: () => boolean },
): Promise<void> {
  for (let index = first, failures = 0; !signal.aborted && isWanted(); ) {
    try {
      index = Math.max(1, await look(index));
      failures = 0;
    } catch (error) {
      if (isLastingFailure(error)) throw error;
      await call.services.clock.sleep(backoffMs(followBackoff, failures++), signal);
    }
  }
}

async function* textOf(
  batches: AsyncIterable<readonly JobLogLine[]>,
  close: () => void,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const batch of batches)
      yield Buffer.from(
        batch.length === 0 ? '{}\n' : batch.map((line) => `${JSON.stringify(line)}\n`).join(''),
      );
  } finally {
    close();
  }
}

function sourcesOf(
  reading: Reading,
  allocs: readonly AllocListStub[],
  isLive: (allocId: string) => boolean,
): LogSource[] {
  const { call } = reading;
  const {
    group = '',
    task = '',
    tasks = [],
    type = '',
    alloc: wanted = [],
    after = Infinity,
    ended,
  } = call.query;
  const wantedTasks = task === '' ? tasks : [task];
  const isAdded = ({ JobID, CreateIndex }: AllocListStub): boolean =>
    CreateIndex > after || (call.query.scheduled && JobID !== call.params.id);
  const isWanted = (alloc: AllocListStub): boolean =>
    (group === '' || alloc.TaskGroup === group) &&
    (wanted.length === 0 || isAdded(alloc) || wanted.some((prefix) => alloc.ID.startsWith(prefix))) &&
    (ended || alloc.ClientStatus === 'running' || alloc.ClientStatus === 'pending');
  // Without times, the output of a task that runs or waits to restart follows that of all tasks that have exited.
  const lastExitMs = allocs
    .flatMap(({ TaskStates }) => Object.values(TaskStates ?? {}))
    .reduce((latest, { FinishedAt }) => Math.max(latest, Date.parse(FinishedAt) || 0), 0);
  const untimedMsOf = ({ State, StartedAt }: TaskState, { ClientStatus }: AllocListStub): number => {
    const isCurrent = State !== 'dead' && (ClientStatus === 'running' || ClientStatus === 'pending');
    return Math.max(Date.parse(StartedAt), isCurrent ? lastExitMs + 1 : 0);
  };
  return allocs
    .filter(isWanted)
    .toSorted(
      (a, b) => Number(isClientTerminal(a)) - Number(isClientTerminal(b)) || b.CreateIndex - a.CreateIndex,
    )
    .flatMap((alloc) =>
      Object.entries(alloc.TaskStates ?? {})
        // One that has not run yet has no output: it is looked at again when it has.
        .filter(
          ([name, state]) =>
            (wantedTasks.length === 0 || wantedTasks.includes(name)) && Date.parse(state.StartedAt) > 0,
        )
        .flatMap(([Task, state]) =>
          (type === '' ? ['stdout', 'stderr'] : [type]).map((LogType): LogSource => {
            const of = {
              Alloc: alloc.ID,
              Group: alloc.TaskGroup,
              Task,
              Node: alloc.NodeName,
              Stream: LogType,
            };
            return {
              of,
              untimedMs: untimedMsOf(state, alloc),
              untilMs: reading.range.UntilMs || Infinity,
              open: () => openLog(reading, of, () => isLive(alloc.ID)),
            };
          }),
        ),
    );
}

/** Streams one task log. After an interruption, it reopens the log `resumeBytes` before its end. */
function openLog(
  reading: Reading,
  { Alloc, Task, Stream }: LogSource['of'],
  isLive: () => boolean,
): AsyncIterable<LogPiece> {
  const { call, signal, range } = reading;
  const args = { ...call.read(), AllocID: Alloc, Task, LogType: Stream, Origin: 'end', PlainText: false };
  const Follow = isLive();
  const open = (resumeBytes: number | undefined): AsyncIterable<TimedLogFrame> =>
    read(reading, {
      ...args,
      Follow,
      Offset: resumeBytes ?? call.query.bytes,
      Timed: resumeBytes === undefined ? range : { ...range, Tail: allLines },
    });
  return followLog(
    { open, isLive, isSelective: range.Tail >= 0 || range.SinceMs + range.UntilMs > 0 },
    call.services.clock,
    signal,
  );
}

async function* read(
  { call, method, signal }: Reading,
  args: Readonly<Record<string, unknown>>,
): AsyncGenerator<TimedLogFrame> {
  const stream = await call.services.rpc.stream(method, args, { signal });
  const close = (): void => stream.close();
  signal.addEventListener('abort', close, { once: true });
  try {
    for await (const payload of payloads(stream))
      yield decode(TimedLogFrame, JSON.parse(Buffer.from(payload).toString()));
  } finally {
    close();
    signal.removeEventListener('abort', close);
  }
}

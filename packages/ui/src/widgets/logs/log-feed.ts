// SPDX-License-Identifier: MPL-2.0
// Streams a job's logs from the API.

import { type ApiClient, decode, JobLogLine, logInterruptedPrefix, routes } from '@serai/api';
import { logStrings as strings } from '../../strings/logs.ts';
import type { LogBuffer } from './log-buffer.ts';

/** One log stream: the stdout or stderr of a task in an allocation. */
export interface LogSource {
  readonly allocation: string;
  readonly task: string;
  readonly type: string;
}

/** Selects which of a job's task logs the web UI streams, and how many bytes before their end it starts. */
export interface LogRequest {
  readonly job: string;
  readonly namespace: string;
  /** Empty for all. */
  readonly allocations: readonly string[];
  /** Adds the allocations that are created after this index, without starting over. */
  readonly after?: number | undefined;
  readonly group: string;
  readonly task: string;
  /** Bytes to read from the end of each log. */
  readonly back: number;
  /** Adds the runs of a project's scheduled services. */
  readonly scheduled?: boolean;
  /** Keeps streaming new output. Defaults to true. */
  readonly follow?: boolean;
}

/** Maximum parsing time before yielding to the browser, in milliseconds. Buffered chunks would otherwise block rendering. */
const workMs = 8;

/** Formats a line that is about the log, in yellow italics. */
const notice = (text: string): string => `\u001b[3;33m(${text})\u001b[0m`;

/** The API client, line buffer, abort signal and change callback with which the web UI streams a job's logs. */
export interface LogFeedDependencies {
  readonly client: ApiClient;
  readonly buffer: LogBuffer;
  readonly signal: AbortSignal;
  /** Called when there are new lines, sources or failures. */
  readonly changed: () => void;
}

/** Streams the logs of all of a job's allocations into a buffer, over one connection. */
export class LogFeed {
  readonly #parts: LogFeedDependencies;
  readonly #known = new Map<string, number>();
  readonly sources: LogSource[] = [];
  /** Why logs have ended early. An interruption is only a line, since it passes. */
  readonly failures: string[] = [];
  open = false;
  /** Whether older lines were left out because of `back`. */
  isCut = false;

  constructor(parts: LogFeedDependencies) {
    this.#parts = parts;
  }

  /** Resolves when the stream has ended. */
  async read(request: LogRequest): Promise<void> {
    const {
      job,
      namespace,
      allocations,
      after,
      group,
      task,
      back,
      follow = true,
      scheduled = false,
    } = request;
    const { client, signal, changed } = this.#parts;
    const response = await client.open(routes.overview.logs, {
      params: { id: job },
      query: { group, task, alloc: allocations, follow, scheduled, bytes: back, ...(after && { after }) },
      options: { namespace },
      signal,
    });
    // The stream starts over, so the lines of an earlier connection are kept only until now.
    this.#parts.buffer.clear();
    this.open = true;
    changed();
    let rest = '';
    let restedAt = performance.now();
    for await (const text of response.textChunks()) {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.#take(decode(JobLogLine, JSON.parse(line)));
      changed();
      if (performance.now() - restedAt < workMs) continue;
      await new Promise((resolve) => setTimeout(resolve));
      restedAt = performance.now();
    }
    this.open = false;
  }

  #take({ Alloc, Task, Stream, Time, Text, Error: failure, IsCut }: JobLogLine): void {
    // A heartbeat.
    if (Alloc === '') return;
    const source = this.#indexOf({ allocation: Alloc, task: Task, type: Stream });
    this.isCut ||= IsCut === true;
    const at = Time === '' ? undefined : Date.parse(Time);
    const add = (text: string): void => this.#parts.buffer.add({ source, text, at });
    // Each log is cut by its own size, so its gap can lie between the lines of others.
    if (IsCut) add(notice(strings.startsHere(Stream)));
    if (!failure) add(Text);
    else if (failure.startsWith(logInterruptedPrefix)) add(notice(failure));
    else this.failures.push(`${Alloc.slice(0, 8)} ${Task}: ${failure}`);
  }

  #indexOf(source: LogSource): number {
    const key = `${source.allocation} ${source.type} ${source.task}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    this.#known.set(key, this.sources.length);
    return this.sources.push(source) - 1;
  }
}

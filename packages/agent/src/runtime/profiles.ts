// SPDX-License-Identifier: MPL-2.0
// Profiles the running agent with Node's inspector: CPU time, heap and open handles.

import { readdirSync, readFileSync } from 'node:fs';
import type { Session } from 'node:inspector/promises';
import { AppError, type Clock } from '#base';

/**
 * Maximum duration in seconds of a performance profile of the agent, whose samples are held in memory. Longer requests
 * are rejected.
 */
export const maxProfileSeconds = 60;
/** Average number of bytes between heap samples. Smaller values give more detail and cost more. */
const heapSampleBytes = 64 * 1024;

/** Maximum number of events kept in one trace. Further ones are only counted. */
const maxTraceEvents = 100_000;
const traceCategories = [
  'node',
  'v8',
  'node.fs.async',
  'node.threadpoolwork.async',
  'node.net.native',
] as const;

/** A captured performance profile of the agent process (`/v1/agent/pprof`) and its content type. */
export interface Profile {
  readonly contentType: 'application/json' | 'text/plain; charset=utf-8';
  readonly text: string;
}

/** Captures the profiles of `/v1/agent/pprof` for this process, one at a time. */
export class Profiler {
  readonly #clock: Clock;
  #running = false;

  constructor(dependencies: { readonly clock: Clock }) {
    this.#clock = dependencies.clock;
  }

  /** Captures a profile. @throws AppError `not-found` for an unknown kind, `limit` while another is running */
  async take(kind: string, seconds: number, signal: AbortSignal): Promise<Profile> {
    switch (kind) {
      case 'cmdline':
        return plain(process.argv.join('\0'));
      case 'trace':
        return await this.#inspect((session) => this.#trace(session, seconds, signal));
      case 'threadcreate':
        return plain(threads());
      case 'goroutine':
        return plain(openThings());
      case 'profile':
        return await this.#inspect(async (session) => {
          await session.post('Profiler.enable');
          await session.post('Profiler.start');
          await this.#wait(seconds, signal);
          return (await session.post('Profiler.stop')).profile;
        });
      case 'heap':
      case 'allocs':
        return await this.#inspect(async (session) => {
          await session.post('HeapProfiler.startSampling', { samplingInterval: heapSampleBytes });
          await this.#wait(seconds, signal);
          return (await session.post('HeapProfiler.stopSampling')).profile;
        });
      default:
        throw new AppError(
          'not-found',
          `Unknown profile: ${kind} (there are cmdline, profile, trace, heap, allocs, goroutine and threadcreate)`,
        );
    }
  }

  /** Records a trace in Chrome's `traceEvents` format. */
  async #trace(session: Session, seconds: number, signal: AbortSignal): Promise<unknown> {
    const traceEvents: unknown[] = [];
    let dropped = 0;
    session.on('NodeTracing.dataCollected', ({ params }) => {
      for (const event of params.value)
        if (traceEvents.length < maxTraceEvents) traceEvents.push(event);
        else dropped += 1;
    });
    const complete = new Promise<void>((resolve) =>
      session.once('NodeTracing.tracingComplete', () => resolve()),
    );
    await session.post('NodeTracing.start', { traceConfig: { includedCategories: [...traceCategories] } });
    try {
      await this.#wait(seconds, signal);
    } finally {
      await session.post('NodeTracing.stop');
      await complete;
    }
    return { traceEvents, metadata: { dropped } };
  }

  async #inspect(work: (session: Session) => Promise<unknown>): Promise<Profile> {
    if (this.#running) throw new AppError('limit', 'another profile is being taken: try again later');
    this.#running = true;
    const { Session } = process.getBuiltinModule('node:inspector/promises');
    const session = new Session();
    session.connect();
    try {
      return { contentType: 'application/json', text: JSON.stringify(await work(session)) };
    } finally {
      session.disconnect();
      this.#running = false;
    }
  }

  async #wait(seconds: number, signal: AbortSignal): Promise<void> {
    if (seconds < 1 || seconds > maxProfileSeconds)
      throw new AppError('invalid', `seconds must be from 1 to ${maxProfileSeconds}`);
    await this.#clock.sleep(seconds * 1000, signal);
  }
}

function plain(text: string): Profile {
  return { contentType: 'text/plain; charset=utf-8', text };
}

/** Counts the event loop's active resources by type: the closest equivalent of a goroutine list. */
function openThings(): string {
  const counts = new Map<string, number>();
  for (const kind of process.getActiveResourcesInfo()) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const rows = [...counts].sort((a, b) => b[1] - a[1]).map(([kind, count]) => `${count} ${kind}`);
  return `${rows.join('\n')}\n`;
}

/** Counts this process's threads by name. */
function threads(): string {
  const counts = new Map<string, number>();
  const directory = '/proc/self/task';
  try {
    for (const id of readdirSync(directory)) {
      const name = readFileSync(`${directory}/${id}/comm`, 'utf8').trim();
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
  } catch {
    // There is no /proc, or a thread has just exited: report what was found.
  }
  return `${[...counts].map(([name, count]) => `${count} ${name}`).join('\n')}\n`;
}

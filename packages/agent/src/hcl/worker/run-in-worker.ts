// SPDX-License-Identifier: MPL-2.0
// Runs work on untrusted text in a worker thread when it might block the main thread for more than 50 ms. A thread is used instead of time slices because plain recursive functions are three to five times as fast as ones that can pause, and a thread has hard time and memory limits. Nearly all files stay within `inlineLimits` and never need it.

import { Worker } from 'node:worker_threads';
import { AppError, type Clock, Semaphore } from '#base';

/** The module to run in a worker thread, and its input. */
export interface WorkerTask {
  /** A module that calls `serveWorkerRequest`. */
  readonly entry: URL;
  /** Must be cloneable. */
  readonly input: unknown;
}

/** Cancellation and resource limits for a worker thread. */
export interface WorkerOptions {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
  /** The thread's heap limit. */
  readonly memoryMb?: number;
}

/**
 * Timeout in milliseconds for parsing HCL in a worker thread, enough for `defaultLimits` on a slow machine. After it,
 * parsing fails.
 */
const defaultTimeoutMs = 10_000;
const defaultMemoryMb = 256;

/** The message with which a worker thread returns its result or error to the main thread. */
export type WorkerReply =
  | { readonly kind: 'result'; readonly value: unknown }
  | { readonly kind: 'error'; readonly code: AppError['code']; readonly message: string };

/** Maximum number of threads that parse HCL concurrently, each with its own heap. Further requests wait. */
const maxHclThreads = 2;
const threads = new Semaphore(maxHclThreads);

/** Runs a task in a new worker thread and resolves to its result. */
export function runInWorker(task: WorkerTask, options: WorkerOptions): Promise<unknown> {
  // `runThread` reports a cancellation, and starts no thread then.
  return threads.run(new AbortController().signal, () => runThread(task, options));
}

function runThread(task: WorkerTask, options: WorkerOptions): Promise<unknown> {
  return new Promise((resolve, reject) => {
    if (options.signal?.aborted) {
      reject(AppError.from(options.signal.reason));
      return;
    }
    const worker = new Worker(task.entry, {
      workerData: task.input,
      resourceLimits: { maxOldGenerationSizeMb: options.memoryMb ?? defaultMemoryMb },
    });
    const finish = (settle: () => void): void => {
      timer.cancel();
      options.signal?.removeEventListener('abort', onAbort);
      void worker.terminate();
      settle();
    };
    const fail = (error: AppError): void => finish(() => reject(error));
    const onAbort = (): void => fail(new AppError('canceled', 'reading the file was canceled'));
    const timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
    const timer = options.clock.after(timeoutMs, () =>
      fail(
        new AppError('limit', `reading the file took more than ${timeoutMs / 1000} seconds`, { status: 400 }),
      ),
    );
    options.signal?.addEventListener('abort', onAbort, { once: true });
    worker.once('message', (reply: WorkerReply) => {
      if (reply.kind === 'result') finish(() => resolve(reply.value));
      else fail(new AppError(reply.code, reply.message));
    });
    worker.once('error', (error: Error & { code?: string }) => {
      const memory = error.code === 'ERR_WORKER_OUT_OF_MEMORY';
      fail(
        memory
          ? new AppError('limit', 'reading the file took too much memory', { status: 400 })
          : new AppError('internal', `the worker thread failed: ${error.message}`, { cause: error }),
      );
    });
    worker.once('exit', () => fail(new AppError('internal', 'the worker thread exited without a result')));
  });
}

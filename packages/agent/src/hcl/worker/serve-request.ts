// SPDX-License-Identifier: MPL-2.0
// The worker thread's side of run-in-worker.ts.

import { parentPort, workerData } from 'node:worker_threads';
import { AppError } from '#base';
import type { WorkerReply } from './run-in-worker.ts';

/**
 * Runs `handle` on a worker thread's input and posts the result or error to the parent. Call it once from the entry
 * module. Does nothing outside a worker.
 */
export function serveWorkerRequest(handle: (input: unknown) => unknown): void {
  const port = parentPort;
  if (!port) return;
  const reply = (message: WorkerReply): void => port.postMessage(message);
  try {
    reply({ kind: 'result', value: handle(workerData) });
  } catch (error) {
    const { code, message } = AppError.from(error);
    reply({ kind: 'error', code, message });
  }
}

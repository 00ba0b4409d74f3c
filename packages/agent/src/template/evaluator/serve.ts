// SPDX-License-Identifier: MPL-2.0
// The main loop of an evaluator process: renders one request at a time, and exits when the agent is gone.

import { Script } from 'node:vm';
import { AppError } from '#base';
import type { EvaluatorMessage, RenderRequest } from './contract.ts';
import { templateRenderTimeoutMs } from './limits.ts';
import { type RenderHost, renderRequest } from './render-request.ts';

/** The agent enforces the time limit. This later deadline only ends a process whose agent died during a long call. */
const orphanDeadlineMs = templateRenderTimeoutMs + 5_000;

/** Runs a template evaluator process: serves render requests over IPC, and exits when the channel closes. */
export function serveRenderRequests({ sockaddr }: Pick<RenderHost, 'sockaddr'>): void {
  const agent = process.ppid;
  const onProgress = (): void => {
    if (process.ppid !== agent) process.exit(1);
  };
  const send = (message: EvaluatorMessage): void => void process.send?.(message);
  // `timeout` of a script is Node's only way to interrupt synchronous code from within the process.
  const call = new Script('work()');
  process.on('message', (request: RenderRequest) => {
    const work = (): void => {
      try {
        const result = renderRequest(request, { sockaddr, onProgress });
        send({ kind: 'rendered', result, residentBytes: process.memoryUsage.rss() });
      } catch (error) {
        const message = messageOf(error, request.options.name);
        send({ kind: 'failed', message, residentBytes: process.memoryUsage.rss() });
      }
    };
    Object.assign(globalThis, { work });
    call.runInThisContext({ timeout: orphanDeadlineMs });
    Object.assign(globalThis, { work: undefined });
  });
  send({ kind: 'ready' });
}

/** Maximum length in characters of an error message that a template evaluator returns. Longer ones are truncated. */
const maxEvaluatorMessage = 2_000;

/** Only an AppError is known to contain no data. A RangeError is a stack overflow or a refused allocation. */
function messageOf(error: unknown, name: string): string {
  if (error instanceof AppError) return error.message.slice(0, maxEvaluatorMessage);
  return error instanceof RangeError
    ? `template: ${name}: a value exceeds the size or nesting limit; build smaller values`
    : `template: ${name}: internal error in the evaluator; please report this template`;
}

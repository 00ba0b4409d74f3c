// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError, routes } from '@serai/api';
import { runOneOff } from './run-task.ts';

/** Runs a task that exits with `ExitCode`. Returns the command's exit code, followed by the jobs that it stopped. */
async function run(ExitCode: number, stop: () => void = () => {}): Promise<unknown[]> {
  const stopped: string[] = [];
  const web = { StartedAt: '2026-01-01T00:00:00Z', Events: [{ Type: 'Terminated', ExitCode }] };
  const client = {
    value: async (route: unknown, { params }: { params: { id: string } }) => {
      assert.equal(route, routes.jobs.deregister);
      stop();
      stopped.push(params.id);
      return {};
    },
    follow: (route: unknown) =>
      route === routes.evaluations.get
        ? [{ value: { Status: 'complete', FailedTGAllocs: null } }]
        : [{ value: [{ ID: 'a', ClientStatus: ExitCode ? 'failed' : 'complete', TaskStates: { web } }] }],
    open: async () => ({ chunks: () => [] }),
  };
  const clock = { monotonicMs: () => 0, sleep: async () => {} };
  const context = { clock, signal: new AbortController().signal, ui: { warn: () => {} } };
  const started = Promise.resolve({ JobID: 'shop/run-1', Task: 'web', EvalID: 'e', Warnings: '' });
  const oneOff = { job: { ID: 'shop', Namespace: 'a' }, started, detaches: false };
  return [await runOneOff({ client } as never, context as never, oneOff as never), ...stopped];
}

test('a failed run is stopped once its result is printed, and keeps its exit code', async () => {
  assert.deepEqual(await run(0), [0]);
  assert.deepEqual(await run(127), [127, 'shop/run-1']);
  const unreachable = (): void => {
    throw new ApiError(500, 'No cluster leader');
  };
  assert.deepEqual(await run(127, unreachable), [127]);
});

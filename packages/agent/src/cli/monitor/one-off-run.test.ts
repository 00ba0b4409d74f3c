// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from '@serai/api';
import { AppError } from '#base';
import { type AttachOutcome, followOneOffRun, NotStartedError } from './one-off-run.ts';

const shutdown = new ApiError(500, 'rpc error: session shutdown');

/** Follows a run that prints "abc" and exits with 3. `read` returns or throws the nth response for its stdout. */
async function follow(
  read: (nth: number, rest: string) => (string | Error)[],
  session?: AttachOutcome,
): Promise<[number, string]> {
  let reads = 0;
  let polls = 0;
  let printed = '';
  const state = { StartedAt: '2026-01-01T00:00:00Z', Events: [{ Type: 'Terminated', ExitCode: 3 }] };
  const client = {
    follow: (_route: unknown, { params }: { params: { id: string } }) => {
      if (params.id === 'eval') return [{ value: { Status: 'complete', FailedTGAllocs: null } }];
      if (++polls === 2) throw shutdown;
      const ClientStatus = polls > 3 ? 'failed' : 'running';
      return [{ value: [{ ID: 'alloc', ClientStatus, TaskStates: { web: state } }] }];
    },
    open: async (_route: unknown, { query }: { query: { type: string; offset: number } }) => {
      const pieces = query.type === 'stdout' ? read(reads++, 'abc'.slice(query.offset)) : [];
      return {
        *chunks() {
          for (const piece of pieces) {
            if (piece instanceof Error) throw piece;
            yield Buffer.from(piece);
          }
        },
      };
    },
  };
  const write = (piece: Buffer): void => {
    printed += piece.toString();
  };
  const clock = { monotonicMs: () => 0, sleep: async () => {} };
  const context = { clock, signal: new AbortController().signal, ui: { write } };
  const job = { params: { id: 'shop/run-1' }, options: { namespace: 'a' } };
  const code = await followOneOffRun({ client } as never, context as never, {
    job,
    task: 'web',
    evalId: 'eval',
    attach: session && (async () => session),
  });
  return [code, printed];
}

test('a run has its whole output and its exit code although connections fail, break and end early', async () => {
  const result = await follow((nth, rest) => {
    if (nth === 0) throw shutdown;
    if (nth === 1) return [rest.slice(0, 1), new AppError('unavailable', 'the connection closed')];
    return nth < 4 ? [nth === 2 ? rest.slice(0, 1) : ''] : [rest];
  });
  assert.deepEqual(result, [3, 'abc']);
});

test('a node that stays unreachable ends the wait, but not as a run that did not start', async () => {
  await assert.rejects(
    follow(() => {
      throw shutdown;
    }),
    (error) => error === shutdown && !(error instanceof NotStartedError),
  );
});

test('the logs continue a session that broke, unless input may have been lost', async () => {
  const broken = { isComplete: false, loss: '', copied: { stdout: 1 } };
  assert.deepEqual(await follow((_, rest) => [rest], broken), [3, 'bc']);
  await assert.rejects(
    follow((_, rest) => [rest], { ...broken, loss: 'input' }),
    /connection was lost/,
  );
});

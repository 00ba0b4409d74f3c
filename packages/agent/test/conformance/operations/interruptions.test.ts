// SPDX-License-Identifier: MPL-2.0
// Replaces the leader, and cancels, before and after every step of every kind of operation.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { isOperationOpen, Operation_Cancel, Operation_Resolve } from '@serai/api';
import { must, systemClock } from '#base';
import { skipUnlessNightly } from '#testing';
import { operationKinds } from '../../../src/server/operation-kinds.ts';
import type { OperationCase } from './case.ts';
import { cases } from './cases.ts';

type Kind = (typeof operationKinds)[number];
type Run = Parameters<NonNullable<Kind['undo']>>[0];

/** Starts a case's operation. It halts once at each of `points`, such as `after copy`, until it is stopped or released. */
async function begin(t: TestContext, { kind: name, prepare }: OperationCase, ...points: string[]) {
  const armed = new Set<string>();
  const release = Promise.withResolvers<void>();
  const halting = (step: string, work: (run: Run) => Promise<void> | undefined) => async (run: Run) => {
    const halt = async (point: string) => {
      if (armed.delete(point)) await Promise.race([once(run.signal, 'abort'), release.promise]);
      run.signal.throwIfAborted();
    };
    await halt(`before ${step}`);
    await work(run);
    await halt(`after ${step}`);
  };
  const wrap = (kind: Kind): Kind => ({
    ...kind,
    steps: Object.fromEntries(
      Object.entries(kind.steps).map(([key, step]) => [key, { ...step, run: halting(key, step.run) }]),
    ),
    undo: halting('undo', (run) => kind.undo?.(run)),
  });
  const prepared = await prepare(t, {
    operationKinds: operationKinds.map((kind) => (kind.name === name ? wrap(kind) : kind)),
  });
  const { cluster, restart = () => cluster.restart() } = prepared;
  for (const point of points) armed.add(point);
  const id = await prepared.start();
  const request = { OperationID: id, AuthToken: prepared.token ?? '' };
  const row = () => must(cluster.state.get('operations', id), 'operation');
  const until = async (isDone: () => boolean) => {
    for (let passedMs = 0; !isDone(); ) {
      assert.ok(passedMs < 1_000_000 && isOperationOpen(row()), JSON.stringify(row()));
      if (row().Needs) await cluster.call(Operation_Resolve, request);
      // An operation that takes longer waits for a deadline, which is minutes away.
      const stepMs = passedMs < 20_000 ? 200 : 5_000;
      await cluster.advance(stepMs);
      passedMs += stepMs;
      // Some steps write files.
      await systemClock.sleep(0);
    }
  };
  return {
    row,
    restart,
    release: release.resolve,
    cancel: () => cluster.call(Operation_Cancel, request),
    reaches: (point: string) => until(() => !armed.has(point)),
    ends: async (status: 'succeeded' | 'canceled') => {
      await until(() => !isOperationOpen(row()));
      assert.equal(row().Status, status, `${row().Error} ${row().UndoError}`);
      await prepared.check(status === 'succeeded' ? 'after' : 'before');
    },
  };
}

const taken = new Set<string>();

for (const each of cases)
  test(each.name, async (t) => {
    const undisturbed = await begin(t, each);
    await undisturbed.ends('succeeded');
    const steps = (undisturbed.row().Steps ?? []).map(({ Name }) => Name);
    for (const step of steps) taken.add(`${each.kind} ${step}`);
    for (const point of steps.flatMap((step) => [`before ${step}`, `after ${step}`])) {
      // CI interrupts each step once it has had its effect, which the next leader repeats or undoes.
      const isBetweenSteps = point.startsWith('before ') && point !== `before ${steps[0]}`;
      const options = { skip: isBetweenSteps && skipUnlessNightly() };
      await t.test(`finishes if the leader changes ${point}`, options, async (t) => {
        const operation = await begin(t, each, point);
        await operation.reaches(point);
        await operation.restart();
        await operation.ends('succeeded');
      });
      // A lockout can't be canceled from its start on.
      if (undisturbed.row().FinishWith && point !== `before ${steps[0]}`) continue;
      await t.test(`has all of its effect or none if it is canceled ${point}`, options, async (t) => {
        const operation = await begin(t, each, point, 'after undo');
        await operation.reaches(point);
        if (!operation.row().Cancelable) {
          await assert.rejects(operation.cancel(), /cannot be undone/);
          operation.release();
          return await operation.ends('succeeded');
        }
        await operation.cancel();
        await operation.reaches('after undo');
        await operation.restart();
        await operation.ends('canceled');
      });
    }
  });

test('the cases take every step of every kind', () => {
  const all = operationKinds.flatMap(({ name, steps }) =>
    Object.keys(steps).map((step) => `${name} ${step}`),
  );
  assert.deepEqual(
    all.filter((step) => !taken.has(step)),
    [],
  );
});

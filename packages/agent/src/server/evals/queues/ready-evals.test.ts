// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Evaluation, JobSummary, make, TaskGroupSummary } from '@serai/api';
import { mockJob, mockTaskGroup } from '#testing';
import { isQuickEval, maxQuickAllocs } from './eval-size.ts';
import { maxQuickInRow, ReadyEvals } from './ready-evals.ts';

let nextIndex = 1;
const evaluation = (fields: Partial<Evaluation>): Evaluation => {
  const index = nextIndex++;
  return make(Evaluation, { ID: `${index}`, Priority: 50, CreateIndex: index, ...fields });
};
const long = (fields: Partial<Evaluation> = {}): Evaluation => evaluation({ JobID: 'long', ...fields });
const quick = (fields: Partial<Evaluation> = {}): Evaluation => evaluation({ JobID: 'quick', ...fields });

function lanesWith(...evaluations: readonly Evaluation[]): ReadyEvals {
  const lanes = new ReadyEvals(({ JobID }) => JobID === 'quick');
  for (const each of evaluations) lanes.push('service', each);
  return lanes;
}

const idOf = (lanes: ReadyEvals, only?: 'quick'): string | undefined =>
  lanes.take(['service', 'batch'], only)?.evaluation.ID;

test('a quick evaluation overtakes long ones of the same priority', () => {
  const first = long();
  const second = long();
  const small = quick();
  const lanes = lanesWith(first, second, small);
  assert.deepEqual(
    [idOf(lanes), idOf(lanes), idOf(lanes), idOf(lanes)],
    [small, first, second, undefined].map((e) => e?.ID),
  );
});

test('a higher priority is dequeued first, regardless of job size', () => {
  const small = quick();
  const important = long({ Priority: 60 });
  assert.equal(idOf(lanesWith(small, important)), important.ID);
});

test('quick evaluations do not starve a long one', () => {
  const waiting = long();
  const lanes = lanesWith(waiting, ...Array.from({ length: 50 }, () => quick()));
  const taken = Array.from({ length: maxQuickInRow + 1 }, () => idOf(lanes));
  assert.equal(taken.at(-1), waiting.ID);
});

test('a worker reserved for quick evaluations does not dequeue long ones', () => {
  const lanes = lanesWith(long({ Priority: 90 }), quick());
  assert.ok(idOf(lanes, 'quick'));
  assert.equal(idOf(lanes, 'quick'), undefined);
  assert.deepEqual([...lanes.sizes()], [['service', 1]]);
});

test("a job's size takes both its desired and its running allocations into account", () => {
  const state = (count: number, running: number) => ({
    job: () => mockJob({ TaskGroups: [mockTaskGroup({ Count: count })] }),
    jobSummary: () =>
      make(JobSummary, { Summary: { web: make(TaskGroupSummary, { Running: running, Complete: 5_000 }) } }),
  });
  const of = { Namespace: 'default', JobID: 'web', Type: 'service' };
  assert.equal(isQuickEval(state(1, 0), of), true);
  assert.equal(isQuickEval(state(maxQuickAllocs + 1, 0), of), false);
  assert.equal(isQuickEval(state(0, 1_000), of), false, 'it stops many');
  assert.equal(isQuickEval(state(1, 0), { ...of, Type: 'system' }), false);
  assert.equal(isQuickEval({ ...state(1, 0), job: () => undefined }, of), false);
});

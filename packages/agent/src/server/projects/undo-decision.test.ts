// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { mockProjectJob } from '#testing';
import type { RolloutData } from './rollout-data.ts';
import { decideUndo, type UndoDecision } from './undo-decision.ts';

const old = { ...mockProjectJob('one'), Version: 1 };
const next = { ...mockProjectJob('two'), Version: 2 };
const stored = { From: 1, Written: 2, Target: { version: 2, sinceIndex: 1 } };

interface Case {
  data?: Partial<RolloutData>;
  job?: Job | undefined;
  before?: Job | undefined;
}

const otherLayout = mockProjectJob('one', { isOldLayout: true });

const table: [name: string, Case, afterFailure: UndoDecision, afterCancel: UndoDecision][] = [
  ['nothing was stored', { data: { From: 1 } }, 'untouched', 'untouched'],
  ['only another service is unhealthy', { data: { ...stored, Outcome: 'done' } }, 'keep-change', 'restore'],
  ['a stop hangs', { data: { ...stored, Outcome: 'still-running' } }, 'keep-change', 'restore'],
  ['no node has capacity', { data: { ...stored, Outcome: 'blocked' } }, 'keep-change', 'restore'],
  [
    'no node has capacity after a stop',
    { data: { ...stored, From: 0, Outcome: 'blocked' }, before: otherLayout },
    'stop-first',
    'stop-first',
  ],
  ['auto_revert has rolled back', { job: { ...old, Version: 3 } }, 'superseded', 'superseded'],
  ['the job was purged', { job: undefined }, 'superseded', 'superseded'],
  ['auto_revert has not rolled back', {}, 'keep-failure', 'restore'],
  ['a first release', { before: undefined }, 'keep-failure', 'stop-first'],
  ['the start of an unchanged project', { before: { ...next, Stop: true } }, 'keep-failure', 'stop-first'],
  ['the start of a changed project', { before: { ...old, Stop: true } }, 'stop-first', 'stop-first'],
  ['services have changed groups', { before: otherLayout }, 'stop-first', 'stop-first'],
  [
    'only the stop was stored',
    { data: { From: 1, Written: 2 }, job: { ...old, Version: 2, Stop: true } },
    'stop-first',
    'stop-first',
  ],
];

for (const [name, given, ...expected] of table)
  test(`undo: ${name}`, () => {
    const facts = { data: stored, job: next, before: old, ...given };
    assert.deepEqual(
      [false, true].map((isCanceled) => decideUndo({ ...facts, isCanceled })),
      expected,
    );
  });

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocListStub, Deployment, DeploymentState, Evaluation, make } from '@serai/api';
import { deploymentText } from './deployment.ts';
import { reschedulingText } from './job.ts';

const nowMs = Date.parse('2026-01-02T03:04:05Z');
const shown = { verbose: false, ui: { color: false }, nowMs };

test('groups awaiting a reschedule are listed with its time', () => {
  const later = make(Evaluation, {
    ID: '0ce2a21e-1111',
    Status: 'pending',
    WaitUntil: '2026-01-02T03:04:35Z',
  });
  const alloc = (TaskGroup: string, FollowupEvalID: string): AllocListStub =>
    make(AllocListStub, { TaskGroup, FollowupEvalID });
  const allocs = [alloc('web', later.ID), alloc('db', later.ID), alloc('web', later.ID), alloc('calm', '')];
  assert.equal(
    reschedulingText([later], allocs, shown),
    [
      'Future Rescheduling Attempts',
      'Task Group  Eval ID   Eval Time',
      'db          0ce2a21e  30s from now',
      'web         0ce2a21e  30s from now',
    ].join('\n'),
  );
  assert.equal(reschedulingText([later], [alloc('calm', '')], shown), '');
});

test('on a narrow screen the table of a deployment keeps the columns that change', () => {
  const group = make(DeploymentState, {
    AutoRevert: true,
    DesiredCanaries: 1,
    DesiredTotal: 3,
    RequireProgressBy: '2026-01-02T03:14:05Z',
  });
  const deployment = make(Deployment, { ID: 'one', TaskGroups: { app: group } });
  const head = (width?: number): string | undefined =>
    deploymentText(deployment, shown, width)
      .split('\n')
      .find((line) => line.startsWith('Task Group'));
  assert.match(head() ?? '', /Auto Revert .* Progress Deadline$/);
  assert.equal(head(75), 'Task Group  Promoted  Desired  Canaries  Placed  Healthy  Unhealthy');
});

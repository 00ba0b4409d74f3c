// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Allocation } from '@serai/api';
import type { StateReader } from '#state';
import { mockAlloc, mockJob } from '#testing';
import type { Issue } from './issue.ts';
import { jobIssues } from './jobs.ts';

const Since = '2026-01-01T00:00:00Z';

function failingCheckIssue(live: readonly Allocation[], own: object): Issue | undefined {
  const none = () => [];
  const empty = { evalsByJob: none, deploymentsByJob: none, servicesByAlloc: none };
  const state = { ...empty, allocsByJob: () => live, latestDeployment: () => undefined, ...own };
  return jobIssues(state as unknown as StateReader, mockJob())[0];
}

/** Returns the issue of a job with one allocation per check status, all of which a deployment waits for. */
function issueDuringDeployment(...statuses: string[]): Issue | undefined {
  const live = statuses.map((_, index) => ({ ...mockAlloc(), ID: `${index}`, ClientStatus: 'running' }));
  const state = {
    checksOfAlloc: (id: string) => [
      {
        service: 'web',
        check: { ID: 'c', Name: 'alive', Status: statuses[Number(id)], Output: 'refused', Since },
      },
    ],
    get: () => ({ Status: 'running' }),
  };
  return failingCheckIssue(live, state);
}

test('a deployment that leaves a service without a passing instance is reported after 30 seconds', () => {
  const issue = issueDuringDeployment('critical', 'critical');
  assert.deepEqual(
    [issue?.severity, issue?.why, issue?.fromMs],
    ['high', 'check alive of service web: refused', Date.parse(Since) + 30_000],
  );
});

test('an allocation that is still starting is not reported while another one passes', () => {
  assert.equal(issueDuringDeployment('passing', 'critical'), undefined);
});

test('a failing check is listed at once, but notified only after 30 seconds', () => {
  const live = [{ ...mockAlloc(), ClientStatus: 'running' }];
  const Checks = [{ ID: 'c', Name: 'alive', Status: 'critical', Output: 'refused', Since }];
  const state = {
    checksOfAlloc: () => Checks.map((check) => ({ service: 'web', check })),
    get: () => undefined,
  };
  const issue = failingCheckIssue(live, state);
  assert.deepEqual([issue?.fromMs, issue?.notifyFromMs], [undefined, Date.parse(Since) + 30_000]);
});

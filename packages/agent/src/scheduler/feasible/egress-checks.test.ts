// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Namespace } from '@serai/api';
import { mockJob, mockNode } from '#testing';
import { groupChecks } from './group-checks.ts';

test("a node that can't enforce outbound rules is refused only if they bind all jobs", () => {
  const job = mockJob();
  const refusals = (ConfinedOnly: boolean): string => {
    const namespace = make(Namespace, { Egress: { Allow: null, ConfinedOnly } });
    const { group } = groupChecks(job, job.TaskGroups?.[0] ?? assert.fail(), { namespace });
    return group.map((check) => check.refuse(mockNode()) ?? '').join('');
  };
  assert.match(refusals(false), /missing support for the namespace's outbound rules/);
  assert.equal(refusals(true), '');
});

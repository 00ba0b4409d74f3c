// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockJob, mockService, mockTask, mockTaskGroup } from '#testing';
import { serviceDiscoveryConstraint, withImpliedConstraints } from './canonicalize/implied-constraints.ts';
import { jobSpecChanged } from './job-changed.ts';

test("a job is unchanged if its imported version has the implied constraints in Nomad's order", () => {
  const Secrets = [{ Name: 'db', Provider: 'nomad', Path: 'db', Config: null, Env: null }];
  const group = mockTaskGroup({ Constraints: [], Services: [mockService()], Tasks: [mockTask({ Secrets })] });
  const job = mockJob({ TaskGroups: [group] });
  // The order that Nomad 1.11.3 stores.
  const secret = { LTarget: '${attr.plugins.secrets.nomad.version}', Operand: 'is_set', RTarget: '' };
  const imported = { ...job, TaskGroups: [{ ...group, Constraints: [secret, serviceDiscoveryConstraint] }] };
  assert.equal(jobSpecChanged(imported, withImpliedConstraints(job)), false);

  const Constraints = [{ ...secret, Operand: 'is_not_set' }, serviceDiscoveryConstraint];
  assert.equal(jobSpecChanged(imported, { ...job, TaskGroups: [{ ...group, Constraints }] }), true);
});

test("an operator's resubmission changes a confined service, but runs no batch job again", () => {
  const TaskGroups = [mockTaskGroup({ Tasks: [mockTask({ Driver: 'docker', Artifacts: null })] })];
  const changed = ['service', 'batch'].map((Type) => {
    const job = mockJob({ Type, TaskGroups });
    return jobSpecChanged({ ...job, ConfinedAs: 2_000_000_000 }, job);
  });
  assert.deepEqual(changed, [true, false]);
});

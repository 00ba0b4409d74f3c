// SPDX-License-Identifier: MPL-2.0
// Jobs that 0.2.0 accepted get a warning where their result has changed.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, IngressSettings, Job, make } from '@serai/api';
import { ingressForeignTagWarnings, ingressJobProblems } from '#ingress';
import type { AdmissionInput, AdmissionResult } from '../rule.ts';
import { systemRolloutRule } from './legacy-system-rollout.ts';
import { reservedServiceRule } from './reserved-service.ts';

const withService = (service: object): Job => decode(Job, { TaskGroups: [{ Services: [service] }] });

test('a service with a reserved name gets a warning', async () => {
  const input = { options: { catalog: true } } as AdmissionInput;
  const result = await reservedServiceRule.check?.(withService({ Name: 'nomad', Provider: 'consul' }), input);
  assert.match(JSON.stringify(result), /^{"warnings":\["service name \S+ is reserved/);
});

test('an unknown ingress tag is an error only on a service that uses the ingress', () => {
  const counts = (...Tags: string[]): number[] => {
    const job = withService({ Name: 'web', Tags });
    return [ingressJobProblems(job, make(IngressSettings, {})).length, ingressForeignTagWarnings(job).length];
  };
  assert.deepEqual(counts('ingress.enable=true'), [0, 1]);
  assert.deepEqual(counts('ingress.host=shop.test', 'ingress.alow=10.0.0.0/8'), [1, 0]);
});

test('a system job gets a warning with its first rolling deployment only', () => {
  const jobOf = (Update: object | null): Job =>
    decode(Job, { Type: 'system', TaskGroups: [{ Name: 'g', Update }] });
  const rolling = jobOf({ MaxParallel: 1 });
  const warnings = (before: Job | undefined, job: Job): number | undefined =>
    (systemRolloutRule.check?.(job, { state: { job: () => before } } as never) as AdmissionResult | undefined)
      ?.warnings?.length;
  assert.equal(warnings(jobOf(null), rolling), 1);
  assert.equal(warnings(jobOf(null), jobOf({ MaxParallel: 0 })), 0);
  assert.equal(warnings(rolling, rolling), 0);
  assert.equal(warnings(undefined, rolling), 0);
});

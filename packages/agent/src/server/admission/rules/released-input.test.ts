// SPDX-License-Identifier: MPL-2.0
// Jobs that 0.2.0 accepted get a warning where their result has changed.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, IngressSettings, Job, make } from '@serai/api';
import { ingressForeignTagWarnings, ingressJobProblems } from '#ingress';
import type { AdmissionInput } from '../rule.ts';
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

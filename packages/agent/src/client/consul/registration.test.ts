// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceCheck } from '@serai/api';
import { mockAlloc, mockCheck, mockRegistration, mockService } from '#testing';
import { consulRegistration } from './registration.ts';

function definitionOf(given: Partial<ServiceCheck>): object {
  const place = { service: 'api', provider: 'consul', group: 'web', task: '', target: '' };
  const [definition] = consulRegistration({
    registration: mockRegistration(mockAlloc()),
    service: mockService(),
    task: undefined,
    obstacle: undefined,
    checks: [{ ...place, id: 'c1', check: mockCheck(given), address: '192.0.2.1', port: 443 }],
  }).Checks;
  assert.ok(definition);
  return definition;
}

test("a check's tls_server_name is passed to Consul only if it is set", () => {
  for (const Type of ['http', 'grpc']) {
    const TLSServerName = 'api.example.com';
    assert.partialDeepStrictEqual(definitionOf({ Type, TLSServerName }), { TLSServerName });
    assert.equal('TLSServerName' in definitionOf({ Type }), false);
  }
});

test('failures_before_warning is passed to Consul only if it precedes the critical state', () => {
  const has = (FailuresBeforeWarning: number): boolean =>
    'FailuresBeforeWarning' in
    definitionOf({ Type: 'tcp', FailuresBeforeWarning, FailuresBeforeCritical: 3 });
  assert.deepEqual([0, 2, 4].map(has), [false, true, false]);
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestState } from '#testing';
import type { ServerCall } from '../core/endpoint.ts';
import { callerGrants } from './caller-grants.ts';

test('a task may read the policies that are attached to it', () => {
  const readable = (kind: string): string[] => {
    const guard = { allows: () => false, caller: { kind, id: 'a', policies: ['of-web'] } };
    return [...callerGrants(new TestState().snapshot, { guard } as unknown as ServerCall).policies];
  };
  assert.deepEqual([readable('workload'), readable('token')], [['anonymous', 'of-web'], ['anonymous']]);
});

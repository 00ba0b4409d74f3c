// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readFacts } from './inventory.ts';
import { OldApi } from './nomad-api.ts';

const answering = (status: number, text: string) =>
  new OldApi({ raw: async () => ({ status, headers: {}, text: async () => text }) } as never);

test('a wrong address is not taken for a cluster that has lost its quorum', async () => {
  await assert.rejects(readFacts(answering(404, 'Not Found')), /is not a Nomad agent: set -address/);
  await assert.rejects(readFacts(answering(200, '""')), /has no leader/);
});

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ApiClient } from '@serai/api';
import { FakeTransport } from '#testing';
import { DebugBundle } from './bundle.ts';
import { Redactor } from './redact.ts';

test('an agent that is busy with another profile is not a failure, and the request can be retried', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-bundle-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const statuses = [429, 200, 403, 500];
  const transport = new FakeTransport().on('GET /v1/agent/pprof/heap', () => ({
    status: statuses.shift() ?? 500,
    body: 'text',
  }));
  const client = new ApiClient({}, { transport: transport.send });
  const bundle = new DebugBundle(directory, { client, redactor: new Redactor([]) });
  const { signal } = new AbortController();
  const outcomes: string[] = [];
  for (const file of ['heap', 'heap', 'refused', 'failed'])
    outcomes.push(await bundle.profile(file, '/v1/agent/pprof/heap', signal));
  assert.deepEqual(outcomes, ['busy', 'saved', 'refused', 'failed']);
  assert.deepEqual(bundle.files, ['heap']);
  assert.deepEqual(bundle.refused, ['refused']);
  assert.deepEqual(
    bundle.errors.map(({ file }) => file),
    ['failed'],
  );
});

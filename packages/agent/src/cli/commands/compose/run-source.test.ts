// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { FakeTerminal } from '#testing';
import { awaitDependencies } from './run-source.ts';

for (const Kind of ['project-release', 'volume-restore'])
  test(`a run waits for a dump only while a ${Kind} is open`, async (t) => {
    const release = { Kind, Status: 'running' };
    const db = {
      TaskGroup: 'db',
      DesiredStatus: 'run',
      ClientStatus: 'running',
      DesiredTransition: { AwaitsDump: ['db'] },
    };
    const replies = new Map<unknown, unknown>([
      [routes.jobs.allocations, [db]],
      [routes.jobs.deployment, { Status: 'running' }],
      [routes.operation.list, [release]],
    ]);
    const value = async (route: unknown, { query }: { query?: { project?: string } }) =>
      query?.project && Kind === 'volume-restore' ? [] : replies.get(route);
    const api = { client: { value } } as never;
    const sleep = async (): Promise<void> => {
      assert.equal(release.Status, 'running', 'it keeps waiting');
      release.Status = 'failed';
    };
    const clock = { sleep, nowMs: () => 0, monotonicMs: () => 0 };
    const context = { ui: new FakeTerminal(), clock, signal: t.signal } as never;
    await assert.rejects(
      awaitDependencies(context, { api, id: 'shop', service: 'web' }, ['db']),
      /db waits for its dump/,
    );
    assert.equal(release.Status, 'failed');
  });

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { draftRelease } from './up.ts';

/** Drafts a release for an empty cluster. Servers before 0.6.0 have no `defaults`. */
async function draft(web: object, defaults: object | undefined): Promise<void> {
  const replies = new Map<unknown, unknown>([
    [routes.project.defaults, defaults],
    [routes.nodes.list, []],
    [routes.volumes.list, []],
    [routes.jobs.validate, { Warnings: '' }],
    [routes.jobs.plan, { Warnings: '' }],
  ]);
  const client = { value: async (route: unknown) => replies.get(route) };
  const session = { client, env: {}, namespace: 'a', cwd: '/shop', report() {} };
  const text = JSON.stringify({ name: 'shop', services: { web: { build: '.', ...web } } });
  const files = {
    absolute: (path: string) => path.replace(/^\./, '/shop'),
    localFile: () => ({ mode: 0o755, directory: 'filled' }),
  };
  const request = { profiles: [], hostname: '', volumes: 'host' };
  await draftRelease(session as never, { text, files } as never, request as never);
}

test('servers before 0.6.0 get no release with a key that they would ignore', async () => {
  const mount = { type: 'bind', source: './site', target: '/site' };
  await draft({ volumes: [mount] }, undefined);

  for (const web of [
    { volumes: [{ ...mount, 'x-serai-mount': 'files' }] },
    { 'x-serai-schedule': '@daily' },
  ]) {
    await assert.rejects(draft(web, undefined), /"x-serai-\w+" needs servers with Serai 0\.6\.0/);
    await draft(web, { ComposeDefaults: '' });
  }
});

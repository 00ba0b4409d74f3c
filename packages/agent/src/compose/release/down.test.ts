// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { withImageVolumes } from '#model';
import { mockProjectJob } from '#testing';
import { composeDown } from './down.ts';

const unselected = ['a/shop--tools', 'a/shop--path.rows-0123abcd'];
const OwnVolumes = ['a/shop--data', 'a--shop--data', 'a/shop--name.media', 'a/shared.media', ...unselected];
const text = JSON.stringify({
  name: 'shop',
  services: {
    web: { image: 'app:1', volumes: ['data:/data', 'media:/media'] },
    tools: { image: 'app:1', profiles: ['tools'], volumes: ['tools:/data'] },
  },
  volumes: { data: {}, tools: {}, media: { name: 'media' } },
});

/** Returns the volumes that a purge asks the servers to keep. */
async function keptBy({ volumes = false, hasFile = true }): Promise<unknown> {
  let kept: unknown;
  const replies = new Map<unknown, unknown>([
    [routes.jobs.get, mockProjectJob('one')],
    [routes.project.get, { OwnVolumes }],
    [routes.volumes.list, OwnVolumes.map((Name) => ({ ID: Name, Name }))],
  ]);
  const value = async (route: unknown, { body }: { body?: { KeptVolumes: unknown } }): Promise<unknown> => {
    if (route === routes.project.down) kept = body?.KeptVolumes;
    return replies.get(route);
  };
  const follow = async () => ({ Status: 'succeeded' });
  await composeDown({ client: { value }, namespace: 'a', follow, step() {}, note() {} } as never, {
    project: 'shop',
    id: 'shop',
    isNamed: false,
    purge: true,
    volumes,
    rollback: false,
    confirm: async () => {},
    read: async () => (hasFile ? { text, name: 'shop' } : undefined),
  });
  return kept;
}

test('a purge keeps the volumes of directories and unselected profiles, unless all are meant', async () => {
  assert.deepEqual(await keptBy({}), unselected);
  assert.deepEqual([await keptBy({ volumes: true }), await keptBy({ hasFile: false })], [[], []]);
});

test("a second purge finds the volumes of a purged project's images, and not another project's", async () => {
  const volumeOf = (ID: string, Name: string, path: string): string => {
    const group = { Name, KeepImageVolumes: true, Tasks: [{ Name }] };
    const Release = { Groups: { [Name]: { Images: { [Name]: { Volumes: [path] } } } } };
    const job = withImageVolumes({ Namespace: 'a', ID, TaskGroups: [group], Release } as never);
    return `${Object.values(job.TaskGroups?.[0]?.Volumes ?? {})[0]?.Source}[0]`;
  };
  const own = [
    volumeOf('shop', 'redis', '/data'),
    volumeOf('shop', 'my-db', '/var/lib/my-db/data'),
    volumeOf('shop', 'shop', '/data'),
  ];
  const all = [
    ...own,
    volumeOf('shop-redis', 'data', '/a'),
    volumeOf('shop-my', 'db', '/var/lib/my-db/data'),
  ];
  const deleted: string[] = [];
  const value = async (route: unknown, { params }: { params?: { id: string } }): Promise<unknown> => {
    if (route === routes.volumes.deleteHost) deleted.push(params?.id ?? '');
    return route === routes.volumes.list ? all.map((Name) => ({ ID: Name, Name })) : undefined;
  };
  const follow = async () => ({ Status: 'succeeded' });
  await composeDown({ client: { value }, namespace: 'a', follow, step() {}, note() {} } as never, {
    project: 'shop',
    id: 'shop',
    isNamed: true,
    purge: true,
    volumes: true,
    rollback: false,
    confirm: async () => {},
    read: async () => undefined,
  });
  assert.deepEqual(deleted, own);
});

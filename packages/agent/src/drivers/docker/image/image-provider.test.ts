// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, nullLogger } from '#base';
import { parseDockerTaskConfig } from '#model';
import { digestOf, VirtualClock } from '#testing';
import { parsePluginConfig } from '../config/plugin-config.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import type { ImageInspect } from '../engine/objects.ts';
import { ImageProvider } from './image-provider.ts';

const sha = (digit: number): string => `sha256:${String(digit).repeat(64)}`;
const signal = new AbortController().signal;

/** A node that has these images, and can't reach a registry. */
function nodeWith(images: readonly ImageInspect[], image = 'app:1') {
  const read = async (_schema: unknown, _method: string, path: string): Promise<unknown> => {
    const name = path.slice('/images/'.length, -'/json'.length);
    const found = images.find(({ Id, RepoTags, RepoDigests }) =>
      [Id, ...(RepoTags ?? []), ...(RepoDigests ?? [])].includes(name),
    );
    if (!found) throw new AppError('not-found', 'no such image');
    return found;
  };
  const open = (): Promise<never> => Promise.reject(new AppError('unavailable', 'no route to the registry'));
  const calls: string[] = [];
  const call = async (method: string, path: string): Promise<number> => calls.push(`${method} ${path}`);
  const engine = { read, call, list: async () => images, open } as unknown as EngineClient;
  const deps = { engine, clock: new VirtualClock(), log: nullLogger, stateDir: undefined };
  const provider = new ImageProvider(parsePluginConfig({}), deps);
  const config = parseDockerTaskConfig({ image });
  return {
    calls,
    pull: (refreshes = false) =>
      provider.pullAhead({ namespace: 'a', jobId: 'web', config, pinnedImage: '', refreshes, signal }),
    start: async (pinnedImage: string): Promise<string> => {
      const task = { id: 'task', owner: { namespace: 'a', jobId: 'web' }, pinnedImage };
      return (await provider.provide({ task, config, context: { signal, report: () => {} } })).id;
    },
  };
}

test("an image is pinned by its digest in the task's repository, or by its ID if it has none", async () => {
  const RepoDigests = [`mirror.test/app@${sha(5)}`, `app@${sha(6)}`];
  const pulled = {
    Id: sha(1),
    RepoTags: ['app:1'],
    RepoDigests,
    Config: { Cmd: ['postgres'], Volumes: { '/data': {} } },
  };
  assert.deepEqual(await nodeWith([pulled]).pull(), {
    references: [`app@${sha(6)}`],
    volumes: ['/data'],
    command: ['postgres'],
  });
  const built = nodeWith([{ Id: sha(2), RepoTags: ['app:1'] }]);
  assert.deepEqual((await built.pull(true)).references, [sha(2)]);
  await assert.rejects(nodeWith([]).pull(), /no route to the registry/);
});

test('a pushed image is pinned to the ID in its name, and reports its volumes', async () => {
  const loaded = { Id: sha(1), RepoTags: null, Config: { Volumes: { '/data': {} } } };
  const { pull, start } = nodeWith([loaded], `serai.invalid/web:1@${sha(1)}`);
  assert.deepEqual(await pull(true), { references: [`serai.invalid/web@${sha(1)}`], volumes: ['/data'] });
  assert.equal(await start(`serai.invalid/web@${sha(2)}`), sha(1));
});

test('a task runs its pin although the tag has moved, and only from its own repository', async () => {
  const { start } = nodeWith([
    { Id: sha(1), RepoTags: null, RepoDigests: [`app@${sha(6)}`] },
    { Id: sha(2), RepoTags: ['app:1'] },
    { Id: sha(3), RepoTags: null, RepoDigests: [`other@${sha(7)}`] },
  ]);
  assert.deepEqual([await start(`app@${sha(6)}`), await start(sha(1))], [sha(1), sha(1)]);
  await assert.rejects(start(`other@${sha(7)}`), /no route to the registry/);
  await assert.rejects(start(sha(4)), /in no registry and not on this node/);
});

test('in the containerd store, a pinned build gets a tag that keeps it, and starts without a registry', async () => {
  const repository = `serai.invalid/kept-${digestOf('app').slice(7, 19)}`;
  const earlier = Array.from({ length: 11 }, (_, n) => ({
    Id: digestOf(`${n}`),
    RepoTags: [`${repository}:${n}`],
    Metadata: { LastTagTime: `${2000 + n}-01-01T00:00:00Z` },
  }));
  const { pull, start, calls } = nodeWith([
    ...earlier,
    { Id: sha(1), RepoTags: ['app:1'], RepoDigests: [`app@${sha(1)}`] },
  ]);
  await pull();
  assert.deepEqual(calls, [`POST /images/${sha(1)}/tag`, `DELETE /images/${repository}:0`]);
  assert.equal(await start(`app@${digestOf('5')}`), digestOf('5'));
});

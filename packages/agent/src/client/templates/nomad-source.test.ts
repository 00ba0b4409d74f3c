// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Variable, VariableMetadata, Variables_List, Variables_Read } from '@serai/api';
import { AppError, Notifier } from '#base';
import { FakeRpc } from '#testing';
import { maxOpenVariables, NomadSource } from './nomad-source.ts';

const dependency = {
  kind: 'nomad.var',
  path: 'nomad/jobs/app',
  namespace: 'prod',
  region: 'global',
} as const;

test("a variable is requested with the task's token, which is signed again if it is rejected", async () => {
  const rpc = new FakeRpc();
  const asked: unknown[] = [];
  rpc.on(Variables_Read, ({ AuthToken, Namespace, Path, MinQueryIndex }) => {
    asked.push([AuthToken, Namespace, Path, MinQueryIndex]);
    if (AuthToken === 'old') throw new AppError('denied', 'Permission denied');
    const Data = make(Variable, { Items: { a: String(asked.length) } });
    return make(Variables_Read.reply, { Data, Index: asked.length * 10 });
  });
  const source = new NomadSource(
    { namespace: 'prod', job: 'app', blockQueryWaitMs: 1_000 },
    { rpc, token: async (_, refresh) => (refresh ? 'new' : asked.length === 0 ? 'old' : 'new') },
  );
  const readings: unknown[] = [];
  for await (const { index, value } of source.watch(dependency, new AbortController().signal)) {
    readings.push([index, (value as Variable).Items]);
    if (readings.length === 2) break;
  }
  assert.deepEqual(readings, [
    [20, { a: '2' }],
    [30, { a: '3' }],
  ]);
  assert.deepEqual(asked, [
    ['old', 'prod', 'nomad/jobs/app', 0],
    ['new', 'prod', 'nomad/jobs/app', 0],
    ['new', 'prod', 'nomad/jobs/app', 20],
  ]);
});

test('a task without read permission gets the denial', async () => {
  const rpc = new FakeRpc();
  rpc.on(Variables_Read, () => {
    throw new AppError('denied', 'Permission denied');
  });
  const source = new NomadSource(
    { namespace: 'prod', job: 'app', blockQueryWaitMs: 1_000 },
    { rpc, token: async () => 'token' },
  );
  await assert.rejects(async () => {
    for await (const _ of source.watch(dependency, new AbortController().signal));
  }, /^AppError: Permission denied: the task may read it after `echo 'namespace "\w+" \{ variables \{ path "[^"]+" \{ capabilities = \["read"\] \} \} \}' \| serai acl policy apply -namespace prod -job app prod-app-reads -`/);
});

test('many variables are watched through a list query', async (t) => {
  const rpc = new FakeRpc();
  const count = maxOpenVariables + 5;
  const indexes = new Map(Array.from({ length: count }, (_, i) => [`nomad/jobs/app/${i}`, 10 + i]));
  const changed = new Notifier();
  const ended = new AbortController();
  t.after(() => ended.abort());
  let open = 0;
  /** Blocks until the index is greater than `since`. */
  const hold = async (since: number, now: () => number): Promise<void> => {
    if (since === 0) return;
    open += 1;
    while (now() <= since) await changed.next(ended.signal);
    open -= 1;
  };
  const latest = (): number => Math.max(...indexes.values());
  rpc.on(Variables_Read, async ({ Path, MinQueryIndex }) => {
    await hold(MinQueryIndex, () => indexes.get(Path) ?? 0);
    const Index = indexes.get(Path) ?? 0;
    return make(Variables_Read.reply, { Data: make(Variable, { Path, ModifyIndex: Index }), Index });
  });
  rpc.on(Variables_List, async ({ MinQueryIndex }) => {
    await hold(MinQueryIndex, latest);
    const Data = Array.from(indexes, ([Path, ModifyIndex]) => make(VariableMetadata, { Path, ModifyIndex }));
    return make(Variables_List.reply, { Data, Index: latest() });
  });
  const options = { namespace: 'default', job: 'app', blockQueryWaitMs: 1_000 };
  const source = new NomadSource(options, { rpc, token: async () => 'token' });
  const seen: string[] = [];
  for (const path of indexes.keys())
    void (async () => {
      for await (const { index } of source.watch({ ...dependency, path }, ended.signal))
        seen.push(`${path} ${index}`);
    })().catch(() => {});
  const until = async (condition: () => boolean): Promise<void> => {
    while (!condition()) await new Promise((resolve) => setImmediate(resolve));
  };
  await until(() => seen.length === count && open === maxOpenVariables + 1);
  for (const i of [0, count - 1]) {
    indexes.set(`nomad/jobs/app/${i}`, 100 + i);
    changed.notify();
    await until(() => seen.includes(`nomad/jobs/app/${i} ${100 + i}`));
  }
  assert.equal(seen.length, count + 2);
});

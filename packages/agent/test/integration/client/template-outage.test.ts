// SPDX-License-Identifier: MPL-2.0
// A task that an earlier agent started crashes while the data of its templates is unreachable.

import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { AppError } from '#base';
import { password, scene } from './template-scene.ts';

type Scene = Awaited<ReturnType<typeof scene>>;

async function crashed(t: TestContext, change: (all: Scene, started: object) => unknown = () => {}) {
  const all = await scene(t, {
    templates: [
      { EmbeddedTmpl: 'A=default', DestPath: 'local/defaults', Envvars: true },
      { EmbeddedTmpl: `A=${password}`, DestPath: 'secrets/env', Envvars: true },
    ],
  });
  const { vault: source, context, setup, process, events, until } = all;
  source.hasLeases = false;
  source.set('db', 'one');
  const added = await all.hook().prestart?.(context, setup);
  const started = { ...setup, ...added, env: { ...setup.env, ...added?.env } };

  source.failure = new AppError('unavailable', 'no servers');
  await change(all, started);
  const hook = all.hook();
  const exited = new AbortController();
  const running = hook.whileRunning?.(
    { ...context, signal: exited.signal },
    { setup: started, recovered: true, process },
  );
  await until(() => events.length > 0);
  exited.abort();
  await running?.catch(() => {});

  events.length = 0;
  const restart = hook.prestart?.(context, setup).catch(() => undefined);
  await until(() => events.length > 0);
  return { ...all, source, hook, added, started, restart };
}

test('it restarts with its last output, and gets a change once the data is back', async (t) => {
  const { events, restart, added, read, hook, context, started, process, source, until, told } =
    await crashed(t);
  assert.match(events.join(), /last output/);
  assert.deepEqual([await restart, await read('secrets/env')], [added, 'A=one']);

  void hook.whileRunning?.(context, { setup: started, recovered: false, process }).catch(() => {});
  source.failure = undefined;
  source.set('db', 'two');
  await until(() => told.length > 0);
  assert.deepEqual([told, await read('secrets/env')], [['restart'], 'A=two']);
});

const obstacles: Record<string, Parameters<typeof crashed>[1]> = {
  'the data is denied': ({ vault }) => Object.assign(vault, { failure: new AppError('denied', 'denied') }),
  'a file is gone': ({ path }) => rm(path('secrets/env')),
  'its variables are lost': (_all, started) => Object.assign(started, { secretNames: undefined }),
  'a lease may have expired': ({ context }) => Object.assign(context.task, { Vault: {} }),
  'it has render_templates': ({ context }) =>
    Object.assign(context.task, { RestartPolicy: { RenderTemplates: true } }),
};
for (const [name, change] of Object.entries(obstacles))
  test(`it waits if ${name}`, async (t) => {
    assert.match((await crashed(t, change)).events.join(), /^Missing/);
  });

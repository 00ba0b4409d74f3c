// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { AppError } from '#base';
import type { TemplateEvaluator } from '#template';
import { advanceUntil, inlineEvaluator } from '#testing';
import { RenewedVariables } from '../../../src/client/task/task-hook.ts';
import { defaultTemplateSettings } from '../../../src/client/task/template-settings.ts';
import { maxUnpacedRenderings } from '../../../src/client/templates/task-renderer.ts';
import { password, scene, second } from './template-scene.ts';

test('a task waits for missing data and reports what is missing', async (t) => {
  const { vault, events, prestart, read, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: `p=${password}`, DestPath: 'local/a.conf' }],
  });
  const started = prestart();
  await until(() => events.length > 0);
  assert.deepEqual(events, ['Missing: vault.read(db)']);
  vault.set('db', 'one');
  await started;
  assert.equal(await read('local/a.conf'), 'p=one');
});

test('a variable is reported as missing only once its read has returned', async (t) => {
  const {
    vault: source,
    events,
    prestart,
    until,
  } = await scene(t, {
    templates: [{ EmbeddedTmpl: '{{ nomadVar "shop" }}', DestPath: 'local/a' }],
  });
  prestart().catch(() => {});
  await until(() => events.length > 0);
  source.deleted.add('none');
  source.set('shop', 'none');
  await until(() => events.length > 1);

  const label = 'nomad.var.block(shop@default.global)';
  assert.deepEqual(events, [`Still reading: ${label}`, `Missing: ${label}`]);
});

test('a changed value is written and signals the task, and an unchanged one does not', async (t) => {
  const { vault, told, prestart, run, read, until, pass } = await scene(t, {
    templates: [
      { EmbeddedTmpl: password, DestPath: 'local/a', ChangeMode: 'signal', ChangeSignal: 'sighup' },
      { EmbeddedTmpl: 'fixed', DestPath: 'local/b', ChangeMode: 'restart' },
    ],
  });
  vault.set('db', 'one');
  await prestart();
  run();
  vault.touch();
  await pass(20_000);
  assert.deepEqual(told, []);
  vault.set('db', 'two');
  await until(() => told.length > 0);
  assert.deepEqual(told, ['SIGHUP']);
  assert.equal(await read('local/a'), 'two');
});

test('a file is rendered once its data stops changing, or after the maximum wait', async (t) => {
  const { clock, vault, told, prestart, run, pass, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a', Wait: { Min: 2 * second, Max: 10 * second } }],
  });
  vault.set('db', '0');
  await prestart();
  run();
  await pass(100);
  const startMs = clock.monotonicMs();
  for (let i = 1; told.length === 0; i++) {
    vault.set('db', String(i));
    await pass(1_000);
  }
  const tookMs = clock.monotonicMs() - startMs;
  assert.ok(tookMs >= 10_000 && tookMs < 12_000, `${tookMs} ms`);
  told.length = 0;
  vault.set('db', 'last');
  await pass(1_500);
  assert.deepEqual(told, []);
  await until(() => told.length > 0);
});

test('after an agent restart, a task is notified once, and only of changes made in the meantime', async (t) => {
  const { vault, told, prestart, recover, read, until, pass } = await scene(t, {
    templates: [
      { EmbeddedTmpl: password, DestPath: 'local/a', ChangeMode: 'signal', ChangeSignal: 'SIGHUP' },
      {
        EmbeddedTmpl: '{{ with secret "x" }}{{ .Data.value }}{{ sprig_randAlphaNum 20 }}{{ end }}',
        DestPath: 'local/b',
        ChangeMode: 'signal',
        ChangeSignal: 'SIGUSR1',
      },
    ],
  });
  vault.set('db', 'one');
  vault.set('x', 'same');
  await prestart();
  recover();
  await pass(10_000);
  assert.deepEqual(told, [], 'nothing has changed');
  vault.set('db', 'two');
  await until(() => told.length > 0);
  await pass(1_000);
  recover();
  await pass(10_000);
  assert.deepEqual(told, ['SIGHUP']);
  assert.equal(await read('local/a'), 'two');
});

test('a task migrated from Nomad is notified only of output that differs from its files', async (t) => {
  const signaled = (DestPath: string, ChangeSignal: string) => ({
    EmbeddedTmpl: password,
    DestPath,
    ChangeMode: 'signal',
    ChangeSignal,
  });
  const { vault, told, recover, path, until, pass } = await scene(t, {
    templates: [signaled('local/same', 'SIGHUP'), signaled('local/old', 'SIGUSR1')],
  });
  await writeFile(path('local/same'), 'two');
  await writeFile(path('local/old'), 'one');
  vault.set('db', 'two');
  recover();
  await until(() => told.length > 0);
  await pass(10_000);
  assert.deepEqual(told, ['SIGUSR1']);
});

test('after an agent restart, invalid or missing data does not affect the task until it is fixed', async (t) => {
  const { vault, told, events, prestart, recover, read, until, pass } = await scene(t, {
    templates: [
      { EmbeddedTmpl: '{{ with secret "db" }}{{ .Data.value | parseInt }}{{ end }}', DestPath: 'local/a' },
    ],
  });
  vault.set('db', '1');
  await prestart();
  vault.set('db', 'canary');
  recover();
  await until(() => events.length > 0);
  assert.match(events.join(), /^not rendered again, the task keeps its current files: .* local\/a:1:/);
  assert.doesNotMatch(events.join(), /canary/);
  await pass(10_000);
  assert.deepEqual([told, await read('local/a')], [[], '1']);
  vault.set('db', '2');
  await until(() => told.length > 0);
  assert.equal(await read('local/a'), '2');
});

test("each start renders with that start's environment variables", async (t) => {
  const { prestart, read, setup } = await scene(t, {
    templates: [{ EmbeddedTmpl: '{{ env "NOMAD_TOKEN" }}', DestPath: 'secrets/t' }],
  });
  for (const NOMAD_TOKEN of ['one', 'two']) {
    setup.env = { NOMAD_TOKEN };
    await prestart();
    assert.equal(await read('secrets/t'), NOMAD_TOKEN);
  }
});

test('an unavailable source does not affect a running task unless retry attempts are limited', async (t) => {
  for (const attempts of [0, 3]) {
    const { vault, told, prestart, run, read, pass } = await scene(t, {
      templates: [{ EmbeddedTmpl: password, DestPath: 'local/a' }],
      settings: {
        retry: {
          ...defaultTemplateSettings.retry,
          vault: { attempts, backoffMs: 250, maxBackoffMs: 60_000 },
        },
      },
    });
    vault.set('db', 'one');
    await prestart();
    run();
    vault.failure = new AppError('unavailable', 'Vault is sealed');
    vault.touch();
    await pass(3_600_000);
    assert.deepEqual(told, attempts === 0 ? [] : ['fail: Template failed: Vault is sealed']);
    assert.equal(await read('local/a'), 'one');
  }
});

test('a running task that loses access keeps its files, and one event reports it', async (t) => {
  const { vault, told, events, prestart, run, read, pass } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a' }],
  });
  vault.set('db', 'one');
  await prestart();
  run();
  vault.failure = new AppError('denied', 'lacks a permission');
  vault.touch();
  await pass(120_000);
  assert.equal(events.filter((event) => /keeps its current files: lacks a permission/.test(event)).length, 1);
  assert.deepEqual([told, await read('local/a')], [[], 'one']);
});

test('a change script runs in the task, and its failure is handled as the job specifies', async (t) => {
  const ChangeScript = { Command: '/bin/reload', Args: ['now'], Timeout: 5 * second, FailOnError: true };
  const { vault, told, events, script, prestart, run, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a', ChangeMode: 'script', ChangeScript }],
  });
  vault.set('db', 'one');
  await prestart();
  run();
  vault.set('db', 'two');
  await until(() => events.length > 0);
  assert.deepEqual([told, events], [['/bin/reload now'], ['Template successfully ran script "/bin/reload"']]);
  script.exitCode = 3;
  vault.set('db', 'three');
  await until(() => told.length > 2);
  assert.equal(told.at(-1), 'fail: Template failed: script "/bin/reload" ended with exit code 3');
});

test('run_on_first_render runs the script when the task starts', async (t) => {
  const ChangeScript = {
    Command: '/bin/load',
    Args: null,
    Timeout: 5 * second,
    FailOnError: false,
    RunOnFirstRender: true,
  };
  const { told, prestart, run, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: 'fixed', DestPath: 'local/a', ChangeMode: 'script', ChangeScript }],
  });
  await prestart();
  run();
  await until(() => told.length > 0);
  assert.deepEqual(told, ['/bin/load']);
});

test('a change script runs in a task that was recovered after an agent restart', async (t) => {
  const ChangeScript = { Command: '/bin/reload', Args: null, Timeout: 5 * second, FailOnError: false };
  const { vault, told, prestart, recover, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a', ChangeMode: 'script', ChangeScript }],
  });
  vault.set('db', 'one');
  await prestart();
  vault.set('db', 'two');
  recover();
  await until(() => told.length > 0);
  assert.deepEqual(told, ['/bin/reload']);
});

test('the file is still updated for the next start when the task cannot be signaled', async (t) => {
  const { vault, told, process, prestart, run, read, pass } = await scene(t, {
    templates: [
      { EmbeddedTmpl: password, DestPath: 'local/a', ChangeMode: 'signal', ChangeSignal: 'SIGHUP' },
    ],
  });
  process.signal = async () => {
    throw new AppError('invalid', 'Task not running');
  };
  vault.set('db', 'one');
  await prestart();
  run();
  vault.set('db', 'two');
  await pass(5_000);
  assert.deepEqual(told, []);
  assert.equal(await read('local/a'), 'two');
});

test('a template with once still updates an expiring secret, and reports that', async (t) => {
  const { vault, told, events, prestart, run, read, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a', Once: true }],
  });
  vault.set('db', 'one');
  await prestart();
  assert.match(events.join(), /local\/a is kept up to date despite "once"/);
  run();
  vault.set('db', 'two');
  await until(() => told.length > 0);
  assert.equal(await read('local/a'), 'two');
});

test('a template with once keeps its first output when the agent and then the task restart', async (t) => {
  const { vault, context, setup, hook, prestart, recover, read, pass } = await scene(t, {
    templates: [{ EmbeddedTmpl: `A=${password}`, DestPath: 'local/a', Once: true, Envvars: true }],
  });
  vault.hasLeases = false;
  vault.set('db', 'one');
  await prestart();
  vault.set('db', 'two');
  const restarted = hook();
  recover(restarted);
  await pass(10_000);
  const added = await restarted.prestart?.(context, setup);
  assert.deepEqual([added?.env, await read('local/a')], [{ A: 'one' }, 'A=one']);
});

test('a template follows a replaced Vault token', async (t) => {
  const { told, prestart, run, read, until } = await scene(t, {
    setup: { env: { VAULT_TOKEN: 'first' } },
    templates: [{ EmbeddedTmpl: '{{ env "VAULT_TOKEN" }}', DestPath: 'local/a' }],
  });
  await prestart();
  const renewed = new RenewedVariables();
  run(renewed);
  renewed.set({ VAULT_TOKEN: 'second' });
  await until(() => told.length > 0);
  assert.equal(await read('local/a'), 'second');
});

test('a running task gets its update after the evaluator was unavailable', async (t) => {
  let failures = 0;
  const evaluator: TemplateEvaluator = {
    render: async (request, owner) => {
      if (failures-- > 0) throw new AppError('unavailable', 'no process');
      return await inlineEvaluator.render(request, owner);
    },
  };
  const { vault, told, events, prestart, run, read, clock } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a' }],
    evaluator,
  });
  vault.set('db', 'one');
  await prestart();
  run();
  failures = 1;
  vault.set('db', 'two');
  await advanceUntil(clock, () => told.length > 0, { stepMs: 100 });
  assert.match(events.join(), /no process/);
  assert.equal(await read('local/a'), 'two');
});

test('a template that finds a new dependency on every render is throttled', async (t) => {
  let renderings = 0;
  const evaluator: TemplateEvaluator = {
    render: (request, owner) => inlineEvaluator.render({ ...request, nowMs: ++renderings * 1_000 }, owner),
  };
  const { vault, prestart, pass } = await scene(t, {
    templates: [{ EmbeddedTmpl: '{{ secret (timestamp "unix") }}', DestPath: 'local/a' }],
    evaluator,
  });
  for (let i = 0; i < 1_000; i++) vault.set(String(i), 'x');
  prestart().catch(() => {});
  while (renderings === 0) await sleep(5);
  await pass(5_000);
  assert.ok(renderings > maxUnpacedRenderings && renderings < maxUnpacedRenderings + 10, `${renderings}`);
});

test('a running task gets an event when a source fails, and another when updates resume', async (t) => {
  for (const code of ['unavailable', 'denied', 'invalid'] as const) {
    const { clock, vault, events, told, prestart, run, pass } = await scene(t, {
      templates: [{ EmbeddedTmpl: password, DestPath: 'local/a' }],
    });
    vault.set('db', 'one');
    await prestart();
    run();
    vault.failure = new AppError(code, 'it broke');
    vault.set('db', 'two');
    await pass(11_000);
    vault.failure = undefined;
    await advanceUntil(clock, () => told.length > 0, { stepMs: 100 });
    assert.match(events.join('\n'), /^not rendered again.*: it broke\nupdates resumed[^\n]*$/, code);
  }
});

test('a restart waits for the replacement of an expired secret', async (t) => {
  const { vault, events, prestart, read, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a' }],
  });
  vault.set('db', 'one');
  await prestart();
  vault.expired.add('one');
  const restarted = prestart();
  await until(() => events.length > 0);
  assert.deepEqual(events, ['Missing: a replacement for an expired secret']);
  vault.set('db', 'two');
  await restarted;
  assert.equal(await read('local/a'), 'two');
});

test('a task gets one event when data is deleted, and keeps the last value', async (t) => {
  const { clock, vault, events, told, recover, read } = await scene(t, {
    templates: [{ EmbeddedTmpl: password + password.replace('db', 'other'), DestPath: 'local/a' }],
  });
  vault.set('db', 'one');
  vault.set('other', 'two');
  recover();
  await advanceUntil(clock, () => told.length > 0, { stepMs: 20 });
  vault.deleted.add('one');
  vault.set('other', 'three');
  await advanceUntil(clock, () => told.length > 1, { stepMs: 20 });
  vault.set('other', 'four');
  await advanceUntil(clock, () => told.length > 2, { stepMs: 20 });
  assert.equal(await read('local/a'), 'onefour');
  assert.match(events.join('\n'), /^Deleted: vault\.read\(db\)\. The task keeps the last value[^\n]*$/);
});

test('after an agent restart, a template without data does not hold up the others', async (t) => {
  const { clock, vault, events, told, recover, read } = await scene(t, {
    templates: [
      { EmbeddedTmpl: password.replace('db', 'gone'), DestPath: 'local/a' },
      { EmbeddedTmpl: password, DestPath: 'local/b', ChangeMode: 'signal', ChangeSignal: 'SIGHUP' },
    ],
  });
  vault.set('db', 'two');
  recover();
  await advanceUntil(clock, () => told.length > 0 && events.length > 0, { stepMs: 20 });
  assert.equal(await read('local/b'), 'two');
  assert.match(events.join(), /^not rendered again.*Missing: vault\.read\(gone\)$/);
});

test('after an agent restart, templates still do not see the variables of env templates', async (t) => {
  const { told, prestart, recover, read, pass } = await scene(t, {
    setup: { env: { PATH: '/bin' } },
    templates: [
      { EmbeddedTmpl: 'PATH={{ env "PATH" }}:/local\nA=1', DestPath: 'local/env', Envvars: true },
      { EmbeddedTmpl: '{{ envOrDefault "A" "unset" }}', DestPath: 'local/a' },
    ],
  });
  assert.deepEqual(await prestart(), { PATH: '/bin:/local', A: '1' });
  recover();
  await pass(10_000);
  assert.deepEqual([told, await read('local/a')], [[], 'unset']);
});

test('new data that makes an env template invalid does not restart the task', async (t) => {
  const { vault, told, events, prestart, run, read, until, pass } = await scene(t, {
    templates: [{ EmbeddedTmpl: `A=${password}`, DestPath: 'local/env', Envvars: true }],
  });
  vault.set('db', 'one');
  await prestart();
  run();
  vault.set('db', "canary's");
  await until(() => events.length > 0 || told.length > 0);
  await pass(10_000);
  assert.deepEqual([told, await read('local/env')], [[], 'A=one']);
  assert.match(events.join(), /^not rendered again.*line 1 .* without a closing quote/);
  assert.doesNotMatch(events.join(), /canary/);
  vault.set('db', 'two');
  await until(() => told.length > 0);
  assert.deepEqual(await prestart(), { A: 'two' });
});

test('a running task keeps its files while an item that it had is missing, also after an agent restart', async (t) => {
  const EmbeddedTmpl =
    '{{ with secret "db" }}{{ with .Data.value | parseJSON }}{{ .password }} {{ .never | toJSON }}{{ end }}{{ end }}';
  const { vault, events, told, prestart, run, recover, read, until, pass } = await scene(t, {
    templates: [{ EmbeddedTmpl, DestPath: 'local/a', ChangeMode: 'signal', ChangeSignal: 'SIGHUP' }],
  });
  vault.set('db', '{"password": "one"}');
  await prestart();
  run();
  vault.set('db', '{"user": "app"}');
  await until(() => events.length > 1);
  assert.equal(await read('local/a'), 'one null');
  assert.match(events[1] ?? '', /keeps its current files: .*local\/a: the key "password" is now missing/);

  recover();
  await pass(20_000);
  assert.equal(await read('local/a'), 'one null');
  assert.deepEqual(told, []);
  vault.set('db', '{"password": "two"}');
  await until(() => told.length > 0);
  assert.equal(await read('local/a'), 'two null', 'a key that was always missing holds nothing up');
});

test('an event names a missing key that reaches the output, but not one that the template handles', async (t) => {
  const { vault, events, prestart, read } = await scene(t, {
    templates: [
      { EmbeddedTmpl: '{{ with secret "db" }}{{ .Data.pasword | toJSON }}{{ end }}', DestPath: 'local/a' },
      { EmbeddedTmpl: '{{ (nomadVar "db").user.Value }}', DestPath: 'local/b' },
      {
        EmbeddedTmpl:
          '{{ with secret "db" }}{{ if .Data.x }}x{{ end }}{{ "" }}{{ or .Data.port 5432 }}{{ end }}',
        DestPath: 'local/c',
      },
    ],
  });
  vault.set('db', 'one');
  await prestart();
  await prestart();
  assert.deepEqual(
    events.map((event) => /^(\S+) .* key (".*")/.exec(event)?.slice(1)),
    [
      ['local/a', '"pasword"'],
      ['local/b', '"user"'],
    ],
  );
  assert.equal(await read('local/a'), 'null');
});

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chown, mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { make, type Template, Template as TemplateSchema } from '@serai/api';
import { AppError, Notifier, nullLogger, seededRandom } from '#base';
import { type ExecSession, emptyTaskSetup, type TaskSetup } from '#drivers';
import type { Dependency, SourceReading, TemplateEvaluator, TemplateSource } from '#template';
import {
  advanceUntil,
  FakeDriver,
  inlineEvaluator,
  mockAlloc,
  mockNode,
  mockTask,
  mockTaskGroup,
  VirtualClock,
} from '#testing';
import { AllocDir } from '../../task/alloc-dir.ts';
import { defaultTemplateSettings, type TemplateSettings } from '../../templates/settings.ts';
import { maxUnpacedRenderings } from '../../templates/task-renderer.ts';
import { RenewedVariables } from '../renewed-variables.ts';
import type { TaskContext, TaskRun } from '../task-hook.ts';
import { templatesHook } from './templates.ts';

const second = 1_000_000_000;

const template = (of: Partial<Template>): Template =>
  make(TemplateSchema, {
    ChangeMode: 'restart',
    Splay: 0,
    Perms: '0644',
    LeftDelim: '{{',
    RightDelim: '}}',
    Wait: { Min: 0, Max: 0 },
    ...of,
  });

/** Vault as templates see it: a value for each path, or a failure. */
class FakeVault implements TemplateSource {
  readonly #values = new Map<string, string>();
  readonly #changed = new Notifier();
  #index = 0;
  failure: AppError | undefined;
  readonly expired = new Set<string>();
  readonly deleted = new Set<string>();
  hasLeases = true;

  set(path: string, value: string): void {
    this.#values.set(path, value);
    this.touch();
  }
  /** Yields again, whether anything is new or not. */
  touch(): void {
    this.#index += 1;
    this.#changed.notify();
  }
  async *watch(of: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    for (;;) {
      const next = this.#changed.next(signal);
      next.catch(() => {});
      if (this.failure) throw this.failure;
      const value = this.#values.get('path' in of ? of.path : '');
      if (value !== undefined)
        yield {
          index: this.#index,
          value: this.deleted.has(value) ? null : { LeaseID: '', Data: { value } },
          ...(this.hasLeases && { isUsable: () => !this.expired.has(value) }),
        };
      await next;
    }
  }
}

const endedSession = (exitCode: number): ExecSession => {
  const empty = (): PassThrough => new PassThrough().end() as PassThrough;
  return {
    stdin: new PassThrough(),
    stdout: empty(),
    stderr: empty(),
    resize: () => {},
    kill: () => {},
    wait: async () => ({ exitCode, signal: 0, oomKilled: false }),
  };
};

interface Options {
  readonly templates: readonly Partial<Template>[];
  readonly settings?: Partial<TemplateSettings>;
  readonly config?: Readonly<Record<string, unknown>>;
  readonly evaluator?: TemplateEvaluator;
  readonly setup?: Partial<TaskSetup>;
}

async function scene(t: TestContext, options: Options) {
  const root = await mkdtemp(join(tmpdir(), 'serai-template-'));
  t.after(() => rm(root, { recursive: true, force: true, maxRetries: 10 }));
  const task = mockTask({
    Name: 'web',
    Config: options.config ?? {},
    Templates: options.templates.map(template),
  });
  const alloc = mockAlloc();
  const [allocRoot, stateRoot] = [join(root, 'alloc'), join(root, 'state')];
  await mkdir(allocRoot);
  const allocDir = new AllocDir({ allocRoot, stateRoot, allocId: alloc.ID });
  await allocDir.build(['web']);
  const clock = new VirtualClock();
  const vault = new FakeVault();
  const stopping = new AbortController();
  const ended = new AbortController();
  t.after(() => {
    stopping.abort();
    ended.abort();
  });
  const events: string[] = [];
  const told: string[] = [];
  const setup: TaskSetup & { env: TaskSetup['env'] } = {
    ...emptyTaskSetup,
    env: { NOMAD_META_name: 'app' },
    ...options.setup,
  };
  const context = {
    alloc,
    task,
    group: mockTaskGroup({ Tasks: [task] }),
    allocDir,
    paths: allocDir.taskPaths('web'),
    region: 'global',
    node: mockNode(),
    driver: new FakeDriver(),
    log: nullLogger,
    signal: ended.signal,
    redact: () => {},
    emit: ({ fields }) => events.push(fields.DisplayMessage ?? ''),
  } as Partial<TaskContext> as TaskContext;
  const script = { exitCode: 0 };
  const process: TaskRun['process'] = {
    restart: () => void told.push('restart'),
    signal: async (signal) => void told.push(signal),
    exec: async ({ command }) => {
      told.push(command.join(' '));
      return endedSession(script.exitCode);
    },
    fail: (reason) => void told.push(`fail: ${reason}`),
  };
  /** Another agent has another one. */
  const hook = () =>
    templatesHook({
      clock,
      random: seededRandom(1),
      templates: { ...defaultTemplateSettings, ...options.settings },
      sources: { vault: () => vault },
      evaluator: options.evaluator ?? inlineEvaluator,
      stopping: stopping.signal,
    });
  const first = hook();
  const path = (name: string): string => join(allocDir.path, 'web', name);
  return {
    root,
    setup,
    context,
    clock,
    vault,
    events,
    told,
    process,
    script,
    path,
    read: (name: string): Promise<string> => readFile(path(name), 'utf8'),
    prestart: async () => (await first.prestart?.(context, setup))?.env ?? {},
    run: (renewed = new RenewedVariables()) =>
      void first.whileRunning?.(context, { setup, recovered: false, process, renewed }).catch(() => {}),
    recover: () =>
      void hook()
        .whileRunning?.(context, { setup, recovered: true, process })
        .catch(() => {}),
    until: (condition: () => boolean) => advanceUntil(clock, condition),
    /** Long enough for everything that might still come. */
    pass: async (ms: number): Promise<void> => {
      const endMs = clock.monotonicMs() + ms;
      await advanceUntil(clock, () => clock.monotonicMs() >= endMs, { stepMs: Math.max(1, ms / 200) });
    },
  };
}

const password = '{{ with secret "db" }}{{ .Data.value }}{{ end }}';

test('a task waits for what is missing, and says for what', async (t) => {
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

test('a changed value is written and told of, an equal one is not', async (t) => {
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

test('a file is rendered once its data has come to rest, and at the latest after the longest wait', async (t) => {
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

test('after a restart of the agent a task hears of what has changed meanwhile, once, and of nothing else', async (t) => {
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

test('a task that was taken over from Nomad is told only of output that differs from its files', async (t) => {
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

test('after a restart of the agent, data that is wrong or missing leaves the task alone until it is right', async (t) => {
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

test('each start gets what its own variables say', async (t) => {
  const { prestart, read, setup } = await scene(t, {
    templates: [{ EmbeddedTmpl: '{{ env "NOMAD_TOKEN" }}', DestPath: 'secrets/t' }],
  });
  for (const NOMAD_TOKEN of ['one', 'two']) {
    setup.env = { NOMAD_TOKEN };
    await prestart();
    assert.equal(await read('secrets/t'), NOMAD_TOKEN);
  }
});

test('a source that is away takes nothing from a running task, unless the agent counts its tries', async (t) => {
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

test('each file keeps its own permissions and owner; rights of the agent are not lent', async (t) => {
  const user = { name: 'app', uid: 12_345, gid: 23_456, groups: [], home: '/' };
  const { path, prestart } = await scene(t, {
    setup: { user: user as unknown as TaskSetup['user'] },
    templates: [
      { EmbeddedTmpl: 'a', DestPath: 'local/deep/a', Perms: '644' },
      { EmbeddedTmpl: 'b', DestPath: 'local/deep/b', Perms: '4755' },
      { EmbeddedTmpl: 'c', DestPath: 'secrets/c', Perms: '600' },
      { EmbeddedTmpl: 'd', DestPath: 'local/d', Uid: 7, Gid: 8 },
    ],
  });
  await prestart();
  const facts = async (name: string): Promise<readonly (number | string)[]> => {
    const { mode, uid, gid } = await stat(path(name));
    return [(mode & 0o7777).toString(8), uid, gid];
  };
  assert.deepEqual(await facts('local/deep'), ['755', 0, 0]);
  assert.deepEqual(await facts('local/deep/a'), ['644', 0, 0]);
  assert.deepEqual(await facts('local/deep/b'), ['755', 0, 0], 'no setuid');
  assert.deepEqual(await facts('secrets/c'), ['600', 12_345, 23_456], 'else the task could not read it');
  assert.deepEqual(await facts('local/d'), ['644', 7, 8]);
  const { mtimeMs, ino } = await stat(path('local/d'));
  await prestart();
  const after = await stat(path('local/d'));
  assert.deepEqual([after.mtimeMs, after.ino], [mtimeMs, ino], 'not written again');
});

test('an agent without the right to give files away says so where that was asked for, and nowhere else', async (t) => {
  const agent = 12_345;
  const user = { name: 'app', uid: 23_456, gid: 23_456, groups: [], home: '/' };
  const write = async (of: Partial<Template>): Promise<readonly [string, readonly string[], number]> => {
    const { root, path, prestart } = await scene(t, {
      setup: { user: user as unknown as TaskSetup['user'] },
      templates: [{ EmbeddedTmpl: 'x', DestPath: 'local/x', ...of }],
    });
    for (const each of ['.', ...(await readdir(root, { recursive: true }))])
      await chown(join(root, each), agent, agent);
    process.seteuid?.(agent);
    const outcome = await prestart()
      .then(
        () => 'written',
        (error: Error) => error.message,
      )
      .finally(() => process.seteuid?.(0));
    const names = await readdir(path('local'));
    return [outcome, names, names.length === 0 ? -1 : (await stat(path('local/x'))).uid];
  };
  assert.deepEqual(await write({}), ['written', ['x'], agent]);
  assert.deepEqual(
    await write({ Perms: '600' }),
    ['written', ['x'], agent],
    'it would be the user of the task',
  );
  const [refused, left] = await write({ Uid: 7, Gid: 8 });
  assert.match(refused, /"web\/local\/x" can't be given to user 7 and group 8, .*: remove uid and gid/);
  assert.deepEqual(left, []);
});

test('files are read and written in the directories of task and group alone', async (t) => {
  const refused = async (
    of: Partial<Template>,
    settings: Partial<TemplateSettings> = {},
  ): Promise<string> => {
    const { root, path, prestart } = await scene(t, { templates: [of], settings });
    await writeFile(join(root, 'outside'), 'host');
    await symlink(root, path('local/door'));
    await symlink(join(root, 'outside'), path('local/link'));
    return prestart().then(
      () => 'nothing',
      (error: Error) => error.message,
    );
  };
  const outside = /disable_file_sandbox/;
  assert.match(await refused({ EmbeddedTmpl: 'x', DestPath: '../../x' }), /is outside the task directory/);
  assert.notEqual(await refused({ EmbeddedTmpl: 'x', DestPath: 'local/door/x' }), 'nothing');
  assert.match(await refused({ SourcePath: '/etc/hostname', DestPath: 'local/x' }), outside);
  assert.match(await refused({ EmbeddedTmpl: '{{ file "/etc/hostname" }}', DestPath: 'local/x' }), outside);
  const open = { SourcePath: '/etc/hostname', DestPath: 'local/x' };
  assert.equal(await refused(open, { sandbox: false }), 'nothing');
  assert.equal(await refused({ EmbeddedTmpl: 'x', DestPath: '../alloc/data/x' }), 'nothing');
});

test('a link that leads out shows nothing of the machine', async (t) => {
  const { root, path, events, prestart, until } = await scene(t, {
    templates: [{ EmbeddedTmpl: '{{ file "local/link" }}', DestPath: 'local/x' }],
  });
  await writeFile(join(root, 'outside'), 'host');
  await symlink(join(root, 'outside'), path('local/link'));
  const outcome = prestart().then(
    () => 'rendered',
    (error: Error) => error.message,
  );
  let text = '';
  void outcome.then((message) => {
    text = message;
  });
  await until(() => events.length > 0 || text !== '');
  assert.match(text + events.join(), /link/);
});

test('variables of a template reach the task as they were stored', async (t) => {
  const { vault, prestart } = await scene(t, {
    templates: [
      {
        EmbeddedTmpl:
          'NAME={{ env "NOMAD_META_name" }}\nP={{ with secret "db" }}{{ .Data.value | toJSON }}{{ end }}',
        Envvars: true,
      },
    ],
  });
  const value = "a\"b\\c #d\n'é' $HOME";
  vault.set('db', value);
  assert.deepEqual(await prestart(), { NAME: 'app', P: value });
});

test('a template that is wrong fails the task, with its place and without its data', async (t) => {
  const failure = async (of: Partial<Template>): Promise<string> => {
    const { vault, prestart } = await scene(t, { templates: [{ DestPath: 'local/a', ...of }] });
    vault.set('db', 'canary');
    return prestart().then(
      () => 'nothing',
      (error: Error) => error.message,
    );
  };
  assert.match(await failure({ EmbeddedTmpl: 'a\n{{ nope }}' }), /local\/a:2:4: function "nope" not defined/);
  const missing = '{{ with secret "db" }}{{ .Data.none }}{{ end }}';
  assert.match(await failure({ EmbeddedTmpl: missing, ErrMissingKey: true }), /no entry for key "none"/);
  assert.equal(await failure({ EmbeddedTmpl: missing }), 'nothing');
  for (const call of ['parseJSON', 'parseInt', 'base64Decode', 'sprig_fail', 'range', 'index "a"'])
    assert.doesNotMatch(
      await failure({ EmbeddedTmpl: `{{ with secret "db" }}{{ ${call} .Data.value }}{{ end }}` }),
      /canary|nothing/,
      call,
    );
  assert.match(
    await failure({ EmbeddedTmpl: '{{ range loop 1000000 }}{{ range loop 1000000 }}{{ end }}{{ end }}' }),
    /steps/,
  );
  assert.match(await failure({ EmbeddedTmpl: '{{ key "x" }}' }), /reads from "consul"/);
});

test('a script of the job runs in the task; its failure counts as the job says', async (t) => {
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

test('a script runs in a task that the next agent has found again', async (t) => {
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

test('a task that can not be told finds the new file at its next start', async (t) => {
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

test('a file that is mounted by itself is changed in place', async (t) => {
  const { vault, told, path, prestart, run, read, until } = await scene(t, {
    config: { volumes: ['local/a:/etc/a.conf'] },
    templates: [
      { EmbeddedTmpl: password, DestPath: 'local/a' },
      { EmbeddedTmpl: password, DestPath: 'local/b', Once: true },
    ],
  });
  vault.hasLeases = false;
  vault.set('db', 'one');
  await prestart();
  const { ino } = await stat(path('local/a'));
  run();
  vault.set('db', 'two');
  await until(() => told.length > 0);
  assert.equal((await stat(path('local/a'))).ino, ino);
  assert.equal(await read('local/a'), 'two');
  assert.equal(await read('local/b'), 'one', 'rendered once');
});

test('a template with once still follows a secret that expires, and says so', async (t) => {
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

test('a restart keeps what the task changed in a file, unless render_templates is set', async (t) => {
  const { vault, context, path, prestart, read } = await scene(t, {
    templates: [{ EmbeddedTmpl: password, DestPath: 'local/a', Once: true }],
  });
  vault.hasLeases = false;
  vault.set('db', 'one');
  await prestart();
  await writeFile(path('local/a'), 'state');
  vault.set('db', 'two');
  await prestart();
  assert.equal(await read('local/a'), 'state');
  Object.assign(context.task, { RestartPolicy: { RenderTemplates: true } });
  await prestart();
  assert.equal(await read('local/a'), 'two');
});

type Scene = Awaited<ReturnType<typeof scene>>;

/** Runs prestart, and returns its error or the first event of a task that waits. */
async function outcomeOf({ prestart, events, clock }: Scene): Promise<string> {
  let outcome: string | undefined;
  void prestart().then(
    () => (outcome = 'rendered'),
    (error: Error) => (outcome = error.message),
  );
  while (outcome === undefined && events.length === 0) {
    await sleep(5);
    await clock.advance(10);
  }
  return outcome ?? events.join();
}

test("a symbolic link leads into the shared directory, but not into a sibling task's", async (t) => {
  const linked = async (of: Partial<Template>, target: string): Promise<[string, string[]]> => {
    const made = await scene(t, { templates: [{ DestPath: 'local/x', ...of }] });
    for (const directory of ['../other/secrets', '../alloc/data']) {
      await mkdir(made.path(directory), { recursive: true });
      await writeFile(made.path(`${directory}/token`), 'canary');
    }
    await symlink(target, made.path('local/door'));
    return [await outcomeOf(made), await readdir(made.path('../other/secrets'))];
  };
  const uses = [
    { SourcePath: 'local/door/token' },
    { EmbeddedTmpl: '{{ file "local/door/token" }}' },
    { EmbeddedTmpl: 'x', DestPath: 'local/door/planted' },
  ];
  for (const use of uses) {
    for (const target of ['../../other/secrets', '/other/secrets']) {
      const [outcome, files] = await linked(use, target);
      assert.match(outcome, /leads out of "web" and "alloc"/);
      assert.deepEqual(files, ['token']);
    }
    assert.equal((await linked(use, '/alloc/data'))[0], 'rendered');
  }
});

test('FIFOs and devices are rejected without blocking, also with the sandbox disabled', async (t) => {
  const outside = await mkdtemp(join(tmpdir(), 'serai-fifo-'));
  t.after(() => rm(outside, { recursive: true, force: true }));
  execFileSync('mkfifo', [join(outside, 'fifo')]);
  for (const path of ['local/fifo', join(outside, 'fifo'), '/dev/zero'])
    for (const use of [{ SourcePath: path }, { EmbeddedTmpl: `{{ file "${path}" }}` }]) {
      const made = await scene(t, {
        templates: [{ DestPath: 'local/x', ...use }],
        settings: { sandbox: false },
      });
      execFileSync('mkfifo', [made.path('local/fifo')]);
      assert.match(await outcomeOf(made), /not a regular file/);
    }
});

test('fetched data, output and environment variables of a task are limited', async (t) => {
  const large = '{{ sprig_repeat 16000000 "x" }}';
  const outputs = Array.from({ length: 5 }, (_, i) => ({ EmbeddedTmpl: large, DestPath: `local/${i}` }));
  await assert.rejects((await scene(t, { templates: outputs })).prestart(), /local\/4: .* limit of 64 MiB/);
  const env = await scene(t, { templates: [{ EmbeddedTmpl: `A=${large}`, Envvars: true }] });
  await assert.rejects(env.prestart(), /env = true exceed the limit/);
  const aliases = '{{ range loop 100 }}{{ len (file (print "local/" . "/../big")) }}{{ end }}';
  const data = await scene(t, { templates: [{ EmbeddedTmpl: aliases, DestPath: 'local/x' }] });
  await writeFile(data.path('local/big'), Buffer.alloc(15_000_000));
  await assert.rejects(data.prestart(), /limit of 64 MiB/);
});

test('a template can read the file of another template, and the attributes of the node', async (t) => {
  const made = await scene(t, {
    templates: [
      { EmbeddedTmpl: '{{ file "local/a" }}!', DestPath: 'local/b' },
      { EmbeddedTmpl: '{{ env "node.region" }} {{ env "attr.kernel.name" }}', DestPath: 'local/a' },
    ],
  });
  let isStarted = false;
  const started = made.prestart().finally(() => (isStarted = true));
  while (!isStarted) await Promise.all([sleep(5), made.clock.advance(100)]);
  await started;
  assert.equal(await made.read('local/b'), 'global linux!');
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

test('a template that finds a new dependency in each rendering is slowed down', async (t) => {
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
      { EmbeddedTmpl: password, DestPath: 'local/b' },
    ],
  });
  vault.set('db', 'two');
  recover();
  await advanceUntil(clock, () => told.length > 0 && events.length > 0, { stepMs: 20 });
  assert.equal(await read('local/b'), 'two');
  assert.match(events.join(), /^not rendered again.*Missing: vault\.read\(gone\)$/);
});

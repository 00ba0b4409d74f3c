// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chown, mkdir, mkdtemp, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Template } from '@serai/api';
import type { TaskSetup } from '#drivers';
import type { TemplateSettings } from '../../../src/client/task/template-settings.ts';
import { outcomeOf, password, scene } from './template-scene.ts';

test("each file gets its own permissions and owner, and never the agent's privileges", async (t) => {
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
  assert.deepEqual(await facts('local/deep'), ['755', 12_345, 23_456], 'the task can write there');
  assert.deepEqual(await facts('local/deep/a'), ['644', 0, 0]);
  assert.deepEqual(await facts('local/deep/b'), ['755', 0, 0], 'no setuid');
  assert.deepEqual(await facts('secrets/c'), ['600', 12_345, 23_456], 'else the task could not read it');
  assert.deepEqual(await facts('local/d'), ['644', 7, 8]);
  const { mtimeMs, ino } = await stat(path('local/d'));
  await prestart();
  const after = await stat(path('local/d'));
  assert.deepEqual([after.mtimeMs, after.ino], [mtimeMs, ino], 'not written again');
});

test('an agent that cannot chown files reports an error only when a template requests an owner', async (t) => {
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
  assert.deepEqual(await write({ DestPath: 'local/x/y' }), ['written', ['x'], agent]);
  const [refused, left] = await write({ Uid: 7, Gid: 8 });
  assert.match(refused, /"web\/local\/x" can't be given to user 7 and group 8, .*: remove uid and gid/);
  assert.deepEqual(left, []);
});

test('files are read and written only in the task and group directories', async (t) => {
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

test('reading a symlink that escapes the sandbox is reported in an error or event', async (t) => {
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
  await assert.rejects(stat(path('local/x')), { code: 'ENOENT' });
});

test('environment variables from a template reach the task unchanged', async (t) => {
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

test('an invalid template fails the task with the error location and without its data', async (t) => {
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

test('an individually mounted file is updated in place', async (t) => {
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

test("a symlink may point into the shared directory, but not into a sibling task's directory", async (t) => {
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

// Covers the limits `maxTaskTemplateBytes` and `maxTemplateEnvBytes`.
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

test('a source that is overwritten by its output is still the template after an agent restart', async (t) => {
  const { vault, told, path, prestart, recover, read, until } = await scene(t, {
    templates: [
      { SourcePath: './local/a', DestPath: 'local/a' },
      { SourcePath: 'local/a', DestPath: 'local/b' },
    ],
  });
  await writeFile(path('local/a'), `${password} {{ "{{ 1 }}" }}`);
  vault.set('db', 'one');
  await prestart();
  vault.set('db', 'two');
  recover();
  await until(() => told.length > 0);
  assert.deepEqual([await read('local/a'), await read('local/b')], ['two {{ 1 }}', 'two {{ 1 }}']);
});

test('Vault requests that differ only in the order of their arguments share one response', async (t) => {
  const issue = (DestPath: string, args: string) => ({
    DestPath,
    EmbeddedTmpl: `{{ with secret "pki/issue/web" ${args} }}{{ .Data.value }}{{ end }}`,
  });
  const { vault, prestart } = await scene(t, {
    templates: [
      issue('secrets/cert', '"common_name=a" "ttl=1h"'),
      issue('secrets/key', '"ttl=1h" "common_name=a"'),
      issue('secrets/other', '"common_name=b" "ttl=1h"'),
    ],
  });
  const watch = t.mock.method(vault, 'watch');
  vault.set('pki/issue/web', 'issued');
  await prestart();
  assert.equal(watch.mock.callCount(), 2);
});

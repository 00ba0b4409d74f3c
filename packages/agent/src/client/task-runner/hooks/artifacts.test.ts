// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { decode, make, Node, TaskArtifact } from '@serai/api';
import { AppError, systemRandom } from '#base';
import { emptyTaskSetup } from '#drivers';
import { placesOf } from '#model';
import { advanceUntil, FakeDriver, mockTask, repetitions, VirtualClock } from '#testing';
import type { TaskDownloads } from '../../artifacts/task-downloads.ts';
import { AllocDir } from '../../task/alloc-dir.ts';
import type { TaskEventDraft } from '../../task/task-events.ts';
import type { TaskContext } from '../../task/task-hook.ts';
import { adoptArtifacts, artifactsHook } from './artifacts.ts';

type Get = TaskDownloads['downloader']['get'];

/**
 * A fake download that creates one file containing the source URL, or a symbolic link if the source contains `link=`.
 */
const pretend: Get = async ({ source, fileName }, { directory }) => {
  if (source.includes('missing')) throw new AppError('unavailable', 'there is no such file');
  const path = join(directory, 'content', fileName || 'file');
  mkdirSync(dirname(path), { recursive: true });
  const link = /link=(.*)/.exec(source)?.[1];
  if (link === undefined) writeFileSync(path, source);
  else symlinkSync(link, path);
};

/** With `containerUser`, the task runs in a container as that user. */
async function scene(t: TestContext, get: Get = pretend, inspect = true, containerUser?: string) {
  const root = await mkdtemp(join(tmpdir(), 'serai-artifacts-'));
  t.after(() => rm(root, { recursive: true, force: true, maxRetries: 10 }));
  const allocDir = new AllocDir({
    allocRoot: join(root, 'alloc'),
    stateRoot: join(root, 'state'),
    allocId: systemRandom.uuid(),
  });
  mkdirSync(join(root, 'alloc'));
  await allocDir.build(['web', 'other']);
  const sources: string[] = [];
  const events: TaskEventDraft[] = [];
  const clock = new VirtualClock();
  const downloader: TaskDownloads['downloader'] = {
    get: async (order, place) => {
      sources.push(order.source);
      await get(order, place);
    },
  };
  const nodeAddresses = async (): Promise<string[]> => ['10.0.0.5'];
  const egress = { rules: [], places: () => placesOf(['203.0.113.1'], []) };
  const outbound = {
    egress: { of: (allocId: string) => (allocId === 'ruled' ? egress : undefined) },
  } as never;
  const hook = artifactsHook({ clock, artifacts: { downloader, inspect }, nodeAddresses, outbound });
  const startAs = async (Namespace: string, Name: string, artifacts: readonly object[]): Promise<void> => {
    const defaults = { GetterMode: 'any', RelativeDest: 'local/' };
    const context = {
      allocDir,
      paths: allocDir.taskPaths(Name),
      driver: containerUser === undefined ? new FakeDriver() : { capabilities: { fsIsolation: 'image' } },
      node: make(Node, { Meta: { up: '../../../..' } }),
      region: 'global',
      alloc: { ID: Namespace, Namespace },
      job: Namespace === 'confined' ? { ConfinedAs: 1 } : {},
      signal: new AbortController().signal,
      emit: (event: TaskEventDraft) => events.push(event),
      task: mockTask({
        Name,
        User: containerUser ?? '',
        Artifacts: artifacts.map((artifact) => decode(TaskArtifact, { ...defaults, ...artifact })),
      }),
    };
    // The hook uses no other context fields.
    await hook.prestart?.(context as unknown as TaskContext, {
      ...emptyTaskSetup,
      env: { VERSION: '7' },
      user:
        containerUser === undefined
          ? { uid: 65_534, gid: 65_534, name: 'nobody', groups: [], home: '/' }
          : null,
    });
  };
  const start = (...artifacts: object[]): Promise<void> => startAs('default', 'web', artifacts);
  const read = (path: string): string => readFileSync(join(allocDir.path, path), 'utf8');
  return { allocDir, clock, start, startAs, read, sources, events };
}

test("artifacts are downloaded once, to the task's destination", async (t) => {
  const { start, read, sources, events, allocDir } = await scene(t);
  const artifacts = [
    { GetterSource: 'https://x.test/$' + '{VERSION}' },
    { GetterSource: 'https://x.test/two', RelativeDest: 'local/deep/er' },
    { GetterSource: 'https://x.test/app', GetterMode: 'file', RelativeDest: 'local/bin/run' },
    { GetterSource: 'https://x.test/shared', RelativeDest: '../alloc/data' },
  ];
  await start(...artifacts);
  assert.equal(read('web/local/file'), 'https://x.test/7');
  assert.equal(read('web/local/deep/er/file'), 'https://x.test/two');
  assert.equal(read('web/local/bin/run'), 'https://x.test/app');
  assert.equal(read('alloc/data/file'), 'https://x.test/shared');
  assert.deepEqual(
    events.map(({ type }) => type),
    ['Downloading Artifacts'],
  );
  assert.deepEqual(readdirSync(allocDir.path).sort(), ['alloc', 'other', 'web'], 'nothing stays behind');
  writeFileSync(join(allocDir.path, 'web/local/file'), 'changed');
  await start(...artifacts);
  assert.equal(sources.length, 4);
  assert.equal(read('web/local/file'), 'changed', 'a restart finds what the task has made of it');
});

test('a task adopted from Nomad keeps its artifacts, except those in the secrets directory', async (t) => {
  const { start, read, sources, allocDir } = await scene(t);
  for (const name of ['local', 'secrets']) mkdirSync(join(allocDir.path, 'web', name), { recursive: true });
  writeFileSync(join(allocDir.path, 'web/local/file'), 'changed');
  await adoptArtifacts(allocDir.taskPaths('web').stateDir);
  const artifacts = [
    { GetterSource: 'https://x.test/missing' },
    { GetterSource: 'https://x.test/key', RelativeDest: 'secrets' },
  ];
  await start(...artifacts);
  await start(...artifacts);
  assert.deepEqual(sources, ['https://x.test/key']);
  assert.equal(read('web/local/file'), 'changed');
});

test("files are owned by the agent, or by the task's user with chown", async (t) => {
  const owners: unknown[] = [];
  const { start } = await scene(t, async (order, place) => {
    owners.push([order.source.at(-1), place.owner?.uid]);
    await pretend(order, place);
  });
  await start({ GetterSource: 'https://x.test/a' }, { GetterSource: 'https://x.test/b', Chown: true });
  assert.deepEqual(owners.sort(), [
    ['a', undefined],
    ['b', 65_534],
  ]);
});

test("chown uses a container's user, and an event reports when that is unknown", async (t) => {
  for (const [user, owner] of [
    ['1234:55', { uid: 1234, gid: 55 }],
    ['54321', { uid: 54_321, gid: 0 }],
    ['root:55', { uid: 0, gid: 55 }],
    ['only-in-the-image', undefined],
    ['', undefined],
  ] as const) {
    const owners: unknown[] = [];
    const get: Get = async (order, place) => {
      owners.push(place.owner);
      await pretend(order, place);
    };
    const { start, events } = await scene(t, get, true, user);
    await start({ GetterSource: 'https://x.test/a', Chown: true });
    const expected = process.getuid?.() === 0 ? owner : undefined;
    assert.deepEqual(owners, [expected], user);
    assert.equal(JSON.stringify(events).includes('chown has no effect'), expected === undefined, user);
  }
});

test('a failure is reported with the redacted source, and completed downloads are kept for the retry', async (t) => {
  const { start, sources, events } = await scene(t);
  const artifacts = [
    { GetterSource: 'https://x.test/a' },
    { GetterSource: 'https://u:hush@x.test/missing?key=hush' },
  ];
  const expected = /^artifact https:\/\/x.test\/missing: there is no such file$/;
  await assert.rejects(start(...artifacts), (error: AppError) => {
    assert.match(error.message, expected);
    assert.equal(error.code, 'unavailable', 'worth another try');
    return true;
  });
  assert.equal(events.at(-1)?.type, 'Failed Artifact Download');
  assert.match(events.at(-1)?.fields.DownloadError ?? '', expected);
  await assert.rejects(start(...artifacts));
  assert.equal(sources.length, 3);
});

test('neither a destination nor a symlink can escape the allocation', async (t) => {
  const { start, allocDir } = await scene(t);
  const at = (RelativeDest: string, GetterSource = 'https://x.test/a') =>
    start({ RelativeDest, GetterSource });
  await assert.rejects(
    at('local/$' + '{meta.up}/x'),
    /is outside the task directory/,
    'after variables are filled in',
  );
  await assert.rejects(at('../other/local'), /is outside the task directory/);
  symlinkSync('/tmp', join(allocDir.path, 'web/local/door'));
  await assert.rejects(at('local/door'), AppError);
  for (const link of ['/etc/passwd', '../../../x'])
    await assert.rejects(
      at('local', `https://x.test/?link=${link}`),
      /outside of the allocation.*inspection/,
    );
  await at('local/ok', 'https://x.test/?link=../sibling');
  const trusting = await scene(t, pretend, false);
  await trusting.start({ GetterSource: 'https://x.test/?link=/usr/bin' });
  assert.ok(lstatSync(join(trusting.allocDir.path, 'web/local/file')).isSymbolicLink());
});

/** Returns a fake download whose content `fill` writes into the given directory. */
const made =
  (fill: (content: string) => void): Get =>
  async (_, { directory }) => {
    mkdirSync(join(directory, 'content'));
    fill(join(directory, 'content'));
  };

test('a download cannot replace the directories that drivers mount', async (t) => {
  const cases = [
    ['.', 'local'],
    ['.', 'secrets'],
    ['.', 'tmp'],
    ['../alloc', 'logs'],
    ['../alloc/', 'data'],
  ] as const;
  for (const [RelativeDest, name] of cases) {
    const { start } = await scene(
      t,
      made((content) => symlinkSync('..', join(content, name))),
      false,
    );
    await assert.rejects(
      start({ GetterSource: 'https://x.test/a', RelativeDest }),
      /would replace the directory/,
      name,
    );
  }
  const { start } = await scene(t);
  await assert.rejects(
    start({ GetterSource: 'https://x.test/a', GetterMode: 'file', RelativeDest: '.' }),
    /would replace/,
  );
});

test('inspection rejects escaping symlinks, special files and setuid files, whatever their names', async (t) => {
  const notUtf8 = (directory: string): Buffer =>
    Buffer.concat([Buffer.from(`${directory}/`), Buffer.of(0xff)]);
  const cases: readonly [RegExp, (content: string) => void][] = [
    [
      /outside of the allocation/,
      (content) => {
        mkdirSync(join(content, 'dir'));
        symlinkSync('/etc', notUtf8(join(content, 'dir')));
      },
    ],
    [/outside of the allocation/, (content) => symlinkSync('.../..', join(content, 'x'))],
    [
      /is not a file, directory or symbolic link/,
      (content) => execFileSync('mkfifo', [join(content, 'pipe')]),
    ],
    [
      /setuid/,
      (content) => {
        writeFileSync(join(content, 'program'), '');
        chmodSync(join(content, 'program'), 0o4755);
      },
    ],
  ];
  for (const [expected, fill] of cases) {
    const { start, allocDir } = await scene(t, made(fill));
    await assert.rejects(start({ GetterSource: 'https://x.test/a' }), expected);
    assert.deepEqual(readdirSync(join(allocDir.path, 'web/local')), []);
  }
});

test("the fetcher's directory is inaccessible to tasks, and its path contains nothing from the job", async (t) => {
  const { start, allocDir } = await scene(t, async (order, place) => {
    assert.match(place.directory.slice(allocDir.path.length), /^\/\.artifact-[0-9a-f]+-0\/work$/);
    assert.equal(lstatSync(dirname(place.directory)).mode & 0o777, 0o700);
    await pretend(order, place);
  });
  await start({ GetterSource: 'https://x.test/a', Chown: true });
});

test('an artifact reaches a secrets directory on another file system, and its links stay in there', async (t) => {
  const elsewhere = await mkdtemp('/dev/shm/serai-secrets-');
  t.after(() => rm(elsewhere, { recursive: true }));
  let target = '../file';
  const { start, allocDir } = await scene(
    t,
    made((content) => {
      mkdirSync(join(content, 'dir'));
      writeFileSync(join(content, 'file'), 'key', { mode: 0o640 });
      symlinkSync(target, join(content, 'dir/link'));
    }),
  );
  t.mock.method(allocDir, 'secretsDir', () => elsewhere);
  await start({ GetterSource: 'https://x.test/a', RelativeDest: 'secrets/tls' });
  assert.equal(readFileSync(join(elsewhere, 'tls/dir/link'), 'utf8'), 'key');
  assert.equal(lstatSync(join(elsewhere, 'tls/file')).mode & 0o777, 0o640);
  target = '../../other';
  await assert.rejects(
    start({ GetterSource: 'https://x.test/b', RelativeDest: 'secrets' }),
    /outside of the secrets directory/,
  );
});

test('an artifact in the secrets directory is downloaded again once that has been emptied', async (t) => {
  const { start, sources, allocDir, read } = await scene(t);
  const artifact = { GetterSource: 'https://x.test/a', RelativeDest: 'secrets/' };
  await start(artifact);
  await start(artifact);
  assert.equal(sources.length, 1);
  await rm(join(allocDir.path, 'web/secrets'), { recursive: true });
  mkdirSync(join(allocDir.path, 'web/secrets'));
  await start(artifact);
  assert.equal(read('web/secrets/file'), 'https://x.test/a');
});

test('a long download emits periodic task events', async (t) => {
  const moving = await scene(t, async (order, place) => {
    for (let second = 0; second < 300; second++) {
      place.onProgress({ bytes: second * 1024 * 1024, totalBytes: 300 * 1024 * 1024 });
      await moving.clock.advance(1_000);
    }
    await pretend(order, place);
  });
  await moving.start({ GetterSource: 'https://x.test/large?key=hush' });
  const told = moving.events.map(({ fields }) => fields.DisplayMessage);
  assert.equal(told.length, 5);
  assert.equal(told[1], 'https://x.test/large: 9 of 300 MiB after 10 s');
});

test("concurrent downloads each end up in their own task's directory", async (t) => {
  const { start, read } = await scene(t, async (order, place) => {
    await new Promise((resolve) => setImmediate(resolve));
    await pretend(order, place);
  });
  const numbers = Array.from({ length: repetitions({ quick: 25, full: 100 }) }, (_, index) => index);
  await start(...numbers.map((n) => ({ GetterSource: `https://x.test/${n}`, RelativeDest: `local/${n}` })));
  for (const n of numbers) assert.equal(read(`web/local/${n}/file`), `https://x.test/${n}`);
});

test('at most 16 downloads run at once, 12 of them for one namespace, and further ones wait', async (t) => {
  const gate = Promise.withResolvers<void>();
  const { clock, startAs, sources } = await scene(t, async (order, place) => {
    await gate.promise;
    await pretend(order, place);
  });
  const artifacts = (length: number) =>
    Array.from({ length }, (_, n) => ({ GetterSource: `https://x.test/${n}`, RelativeDest: `local/${n}` }));
  const running = async (atLeast: number): Promise<number> => {
    await advanceUntil(clock, () => sources.length >= atLeast);
    await clock.advance(1);
    return sources.length;
  };
  const first = startAs('a', 'web', artifacts(13));
  const ofOneNamespace = await running(12);
  const second = startAs('b', 'other', artifacts(5));
  const ofBoth = await running(16);
  gate.resolve();
  await Promise.all([first, second]);
  assert.deepEqual([ofOneNamespace, ofBoth, sources.length], [12, 16, 18]);
});

test("only a confined job's download is told the addresses of the nodes", async (t) => {
  const told: unknown[] = [];
  const { startAs } = await scene(t, (order, place) => {
    told.push(order.confinement?.nodeAddresses);
    return pretend(order, place);
  });
  await startAs('confined', 'web', [{ GetterSource: 'https://x.test/one' }]);
  await startAs('default', 'other', [{ GetterSource: 'https://x.test/one' }]);
  assert.deepEqual(told, [['10.0.0.5'], undefined]);
});

test("a download under outbound rules is told the nodes' public addresses, where the ingress listens", async (t) => {
  let told: unknown;
  const { startAs } = await scene(t, (order, place) => {
    told = order.confinement?.nodeAddresses;
    return pretend(order, place);
  });
  await startAs('ruled', 'web', [{ GetterSource: 'https://x.test/one' }]);
  assert.deepEqual(told, ['10.0.0.5', '203.0.113.1']);
});

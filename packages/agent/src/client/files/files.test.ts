// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { linkSync } from 'node:fs';
import { appendFile, mkdir, mkdtemp, open, rename, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AppError, SafeDir, systemClock } from '#base';
import { AllocFiles } from './alloc-files.ts';
import { FileFollower, maxChunkBytes } from './file-follower.ts';
import { FrameWriter } from './frame-writer.ts';
import { type LogReaderOptions, readLog } from './log-reader.ts';

async function allocDir(t: TestContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'serai-files-'));
  t.after(() => rm(dir, { recursive: true, force: true, maxRetries: 10 }));
  for (const path of ['alloc/logs', 'alloc/data', 'web/local', 'web/secrets'])
    await mkdir(join(dir, path), { recursive: true });
  return dir;
}

test('list and stat describe the existing files', async (t) => {
  const dir = await allocDir(t);
  await writeFile(join(dir, 'web/local/a.txt'), 'hello', { mode: 0o644 });
  await writeFile(join(dir, 'web/local/b.bin'), Buffer.from([0, 1]));
  await symlink('a.txt', join(dir, 'web/local/link'));
  const files = new AllocFiles(dir);
  const list = await files.list('web/local');
  assert.deepEqual(
    list.map((file) => [file.Name, file.Size, file.FileMode, file.IsDir]),
    [
      ['a.txt', 5, '-rw-r--r--', false],
      ['b.bin', 2, '-rw-r--r--', false],
      ['link', 5, 'Lrwxrwxrwx', false],
    ],
  );
  assert.equal((await files.stat('/web/local/a.txt')).ContentType, 'text/plain; charset=utf-8');
  assert.equal((await files.stat('web/local/b.bin')).ContentType, 'application/octet-stream');
  const root = await files.stat('/');
  assert.deepEqual([root.Name, root.IsDir], ['/', true]);
});

test('secrets cannot be read, either directly or through a symlink that the task created', async (t) => {
  const dir = await allocDir(t);
  await writeFile(join(dir, 'web/secrets/token'), 'canary');
  await symlink('../secrets/token', join(dir, 'web/local/peek'));
  await symlink('../secrets', join(dir, 'web/local/dir'));
  const files = new AllocFiles(dir);
  const refused = (error: AppError): boolean => error.code === 'denied' || error.code === 'not-found';
  for (const path of ['web/secrets', 'web/secrets/token', '/web//./secrets/token', 'web/private/x'])
    await assert.rejects(files.open(path), refused, path);
  for (const ask of [files.list('web/private'), files.stat('web/private/x')])
    await assert.rejects(ask, refused);
  const told = (await files.list('web/secrets')).map(({ Name, Size }) => [Name, Size]);
  assert.deepEqual(told, [['token', 6]], 'names and sizes are told');
  assert.equal((await files.stat('web/secrets/token')).ContentType, undefined);
  await assert.rejects(files.open('web/local/peek'), /Reading secret file prohibited/);
  await assert.rejects(files.list('web/local/dir'), AppError);
  await assert.rejects(files.open('web/local/dir/token'), /Reading secret file prohibited/);
});

test('nothing outside the allocation can be reached', async (t) => {
  const dir = await allocDir(t);
  await symlink('/etc/passwd', join(dir, 'web/local/absolute'));
  await symlink('../../../../../../etc', join(dir, 'web/local/up'));
  const files = new AllocFiles(dir);
  for (const path of [
    '../x',
    'web/../../etc/passwd',
    'web/local/absolute',
    'web/local/up/passwd',
    'a\0b',
    '/etc/passwd',
  ])
    await assert.rejects(files.open(path), AppError, path);
  for (const path of ['..', 'web/local/up', 'web/local/up/..'])
    await assert.rejects(files.list(path), AppError, path);
});

test('links inside the allocation are followed for reading', async (t) => {
  const dir = await allocDir(t);
  await writeFile(join(dir, 'alloc/data/real'), 'content');
  await symlink('../../alloc/data/real', join(dir, 'web/local/shared'));
  await using file = await new AllocFiles(dir).open('web/local/shared');
  assert.equal(await file.readFile('utf8'), 'content');
});

test('following a file reads bounded chunks, then detects appends, truncation and removal', async (t) => {
  const path = join(await allocDir(t), 'alloc/data/f');
  await writeFile(path, 'x'.repeat(maxChunkBytes + 10));
  const follower = new FileFollower(await open(path, 'r'), 0, systemClock);
  t.after(() => follower.close());
  const never = new AbortController().signal;
  const first = await follower.next(1e9);
  assert.ok(first.kind === 'data' && first.data.length === maxChunkBytes && first.offset === maxChunkBytes);
  assert.ok((await follower.next()).kind === 'data');
  assert.equal((await follower.next()).kind, 'end');
  await follower.wait(never);
  assert.equal((await follower.next()).kind, 'end');
  const waiting = follower.wait(never);
  await appendFile(path, 'more');
  await waiting;
  const more = await follower.next();
  assert.ok(more.kind === 'data' && more.data.toString() === 'more');
  await truncate(path, 2);
  assert.equal((await follower.next()).kind, 'truncated');
  const again = await follower.next();
  assert.ok(again.kind === 'data' && again.offset === 2);
  await rm(path);
  assert.equal((await follower.next()).kind, 'deleted');
});

test('a wait ends when the reader disconnects', async (t) => {
  const path = join(await allocDir(t), 'alloc/data/f');
  await writeFile(path, '');
  const follower = new FileFollower(await open(path, 'r'), 0, systemClock);
  t.after(() => follower.close());
  const controller = new AbortController();
  await follower.wait(controller.signal);
  const waiting = follower.wait(controller.signal);
  controller.abort();
  await assert.rejects(waiting);
});

function logOptions(root: string, rest: Partial<LogReaderOptions> = {}): LogReaderOptions {
  return { root, task: 'web', type: 'stdout', origin: 'start', offset: 0, follow: false, ...rest };
}

async function readAll(options: LogReaderOptions): Promise<string> {
  let text = '';
  for await (const chunk of readLog(options, systemClock, new AbortController().signal))
    text += chunk?.data.toString() ?? '';
  return text;
}

test('a rotated log reads as one file, from either end', async (t) => {
  const dir = await allocDir(t);
  for (const [name, text] of [
    ['web.stdout.9', 'abc'],
    ['web.stdout.10', 'def'],
    ['web.stdout.11', 'g'],
    ['web.stderr.0', 'no'],
  ] as const)
    await writeFile(join(dir, 'alloc/logs', name), text);
  assert.equal(await readAll(logOptions(dir)), 'abcdefg');
  assert.equal(await readAll(logOptions(dir, { offset: 4 })), 'efg');
  assert.equal(await readAll(logOptions(dir, { origin: 'end', offset: 2 })), 'fg');
  assert.equal(await readAll(logOptions(dir, { origin: 'end' })), 'g', 'the newest file');
  assert.equal(await readAll(logOptions(dir, { type: 'stderr' })), 'no');
  assert.equal(await readAll(logOptions(dir, { task: 'nobody' })), '');
});

test('the log directory is not listed again for each file', async (t) => {
  const dir = await allocDir(t);
  for (let index = 0; index < 50; index++) await writeFile(join(dir, `alloc/logs/web.stdout.${index}`), 'x');
  const list = t.mock.method(SafeDir.prototype, 'list');
  assert.equal(await readAll(logOptions(dir)), 'x'.repeat(50));
  assert.equal(list.mock.callCount(), 2);
});

test('following continues across a rotation without losing the last output', async (t) => {
  const dir = await allocDir(t);
  const log = (n: number): string => join(dir, 'alloc/logs', `web.stdout.${n}`);
  await writeFile(log(0), 'one ');
  const controller = new AbortController();
  let text = '';
  const grown: { text: string; resolve: () => void }[] = [];
  const until = (wanted: string): Promise<void> =>
    new Promise((resolve) => {
      if (text === wanted) resolve();
      else grown.push({ text: wanted, resolve });
    });
  const reading = (async () => {
    for await (const chunk of readLog(logOptions(dir, { follow: true }), systemClock, controller.signal)) {
      text += chunk?.data.toString() ?? '';
      for (const waiter of grown) if (waiter.text === text) waiter.resolve();
    }
  })().catch(() => {});
  await until('one ');
  await appendFile(log(0), 'two ');
  await until('one two ');
  await appendFile(log(0), 'last ');
  await writeFile(log(1), 'next ');
  await until('one two last next ');
  // The reader is in file 1 when that file and its successors are rotated away.
  await rename(log(1), join(dir, 'moved'));
  await rm(join(dir, 'moved'));
  await writeFile(log(5), 'five');
  await until('one two last next five');
  controller.abort();
  await reading;
});

test('following a finished task returns all output and then ends', async (t) => {
  const dir = await allocDir(t);
  await writeFile(join(dir, 'alloc/logs/web.stdout.0'), 'all ');
  await writeFile(join(dir, 'alloc/logs/web.stdout.1'), 'of it');
  assert.equal(await readAll(logOptions(dir, { follow: true, isOver: () => true })), 'all of it');
  assert.equal(await readAll(logOptions(dir, { follow: true, isOver: () => true, type: 'stderr' })), '');
});

test('following waits for a log that does not exist yet', async (t) => {
  const dir = await allocDir(t);
  const controller = new AbortController();
  const lines = readLog(logOptions(dir, { follow: true }), systemClock, controller.signal);
  assert.equal((await lines.next()).value, undefined);
  await writeFile(join(dir, 'alloc/logs/web.stdout.0'), 'first');
  let chunk = (await lines.next()).value;
  while (!chunk) chunk = (await lines.next()).value;
  assert.equal(chunk.data.toString(), 'first');
  assert.deepEqual([chunk.file, chunk.offset], ['alloc/logs/web.stdout.0', 5]);
  controller.abort();
  await lines.return(undefined);
});

test('frames are plain bytes, or JSON objects without empty fields', async () => {
  const sent: string[] = [];
  const stream = {
    send: async (frame: unknown) => {
      sent.push(Buffer.from((frame as { Payload: Uint8Array }).Payload).toString());
    },
  };
  const plain = new FrameWriter(stream, true);
  await plain.write({ data: Buffer.from('raw'), file: 'f', offset: 3 });
  await plain.write({ file: 'f', event: 'file deleted' });
  await plain.heartbeat();
  const framed = new FrameWriter(stream, false);
  await framed.write({ data: Buffer.from('raw'), file: 'f', offset: 3 });
  await framed.write({ file: 'f', event: 'file truncated' });
  await framed.heartbeat();
  assert.deepEqual(sent, [
    'raw',
    '{"Offset":3,"Data":"cmF3","File":"f"}',
    '{"File":"f","FileEvent":"file truncated"}',
    '{}',
  ]);
});

test('a directory with too many entries is an error that is not retried', async (t) => {
  t.mock.method(SafeDir.prototype, 'list', () => Promise.reject(new AppError('limit', 'too many entries')));
  await assert.rejects(new AllocFiles(await allocDir(t)).list('web/local'), { code: 'invalid', status: 400 });
});

test('at most 10,000 files of a directory are listed', async (t) => {
  const dir = await allocDir(t);
  const original = join(dir, 'alloc/data/empty');
  await writeFile(original, '');
  const addFile = (index: number): void => linkSync(original, join(dir, `web/local/${index}`));
  for (let index = 0; index < 10_000; index++) addFile(index);
  const files = new AllocFiles(dir);
  assert.equal((await files.list('web/local')).length, 10_000);
  addFile(10_000);
  await assert.rejects(files.list('web/local'), /has more than 10000 entries; list it with "alloc exec"/);
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { LogHub, nullLogger, systemClock } from '#base';
import { VirtualClock } from '#testing';
import { EtcdLog, parseEtcdLine } from './etcd-log.ts';

test("log lines keep their fields, and etcd's routine startup messages are not warnings", () => {
  const line = '{"level":"warn","ts":"x","caller":"a.go:1","msg":"slow fdatasync","took":"1s"}';
  assert.deepEqual(parseEtcdLine(line), {
    level: 'warn',
    message: 'slow fdatasync',
    fields: { took: '1s' },
  });
  assert.equal(
    parseEtcdLine('{"level":"warn","msg":"simple token is not cryptographically signed"}').level,
    'debug',
  );
  assert.equal(parseEtcdLine('{"level":"fatal","msg":"x"}').level, 'error');
  assert.deepEqual(parseEtcdLine('panic: …'), { level: 'info', message: 'panic: …', fields: {} });
});

test('only new, complete lines are forwarded, and the last error is remembered', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/serai-etcd-log-`);
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const path = `${directory}/log`;
  await writeFile(path, '{"level":"error","msg":"old"}\n');
  const messages: string[] = [];
  const hub = new LogHub(systemClock, 'debug');
  hub.addSink(({ message }) => messages.push(message));
  const log = new EtcdLog(path, { clock: systemClock, log: hub.logger('etcd') });
  await log.start();
  await appendFile(
    path,
    '{"level":"info","msg":"one"}\n{"level":"error","msg":"two","error":"in use"}\n{"lev',
  );
  const stop = new AbortController();
  const following = log.follow(stop.signal);
  while (messages.length < 2) await systemClock.sleep(5);
  await appendFile(path, 'el":"info","msg":"three"}\n');
  stop.abort();
  await following;
  assert.deepEqual(messages, ['one', 'two', 'three']);
  assert.equal(log.reason, 'two: in use');
});

test('an etcd that cannot read its log is distinguished from one that exited for another reason', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/serai-etcd-log-`);
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const path = `${directory}/log`;
  const log = new EtcdLog(path, { clock: systemClock, log: nullLogger });
  await log.start();
  await appendFile(
    path,
    '{"level":"fatal","msg":"discovery failed","error":"listen tcp: address already in use"}\n',
  );
  await log.readAll();
  assert.equal(log.unreadable, '');
  await appendFile(
    path,
    '{"level":"fatal","msg":"discovery failed","error":"wal: max entry size limit exceeded"}\n',
  );
  await log.readAll();
  assert.equal(log.unreadable, 'wal: max entry size limit exceeded');
});

test('a repeated warning is logged once in ten seconds, and every error is logged', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/serai-etcd-log-`);
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const path = `${directory}/log`;
  const clock = new VirtualClock();
  const messages: string[] = [];
  const hub = new LogHub(clock, 'info');
  hub.addSink(({ message }) => messages.push(message));
  const log = new EtcdLog(path, { clock, log: hub.logger('etcd') });
  const write = async (level: string, msg: string): Promise<void> => {
    await appendFile(path, `${JSON.stringify({ level, msg })}\n`.repeat(2));
    await log.readAll();
  };
  await write('warn', 'dropped');
  await write('warn', 'slow');
  await write('error', 'failed');
  await clock.advance(10_000);
  await write('warn', 'dropped');
  assert.deepEqual(messages, ['dropped', 'slow', 'failed', 'failed', 'dropped']);
});

test('the normal steps of a start, a join and a shutdown are neither errors nor warnings', () => {
  const levelOf = (level: string, msg: string, error?: string): string =>
    parseEtcdLine(JSON.stringify({ level, msg, error })).level;
  const serving = 'setting up serving from embedded etcd failed.';
  const closed = 'accept unix client:0: use of closed network connection';
  const noTerm = 'cannot detect storage schema version: missing term information';
  const normal: [string, string, string?][] = [
    ['warn', 'Running http and grpc server on single port. This is not recommended for production.'],
    ['error', 'rejecting promote learner: learner is not ready'],
    ['error', 'failed to update storage version', noTerm],
    ['error', serving, 'http: Server closed'],
    ['error', serving, 'mux: server closed'],
    ['error', serving, closed],
    ['warn', 'stopping insecure grpc server due to error', closed],
    ['warn', 'failed to process Raft message', 'raft: stopped'],
  ];
  for (const [level, msg, error] of normal) assert.equal(levelOf(level, msg, error), 'debug', msg);
  assert.equal(levelOf('error', serving, 'accept tcp 10.0.0.1:4650: too many open files'), 'error');
  assert.equal(levelOf('fatal', 'failed to start', noTerm), 'error');
});

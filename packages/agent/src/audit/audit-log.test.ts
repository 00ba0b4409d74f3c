// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, seededRandom } from '#base';
import { until, VirtualClock } from '#testing';
import { AuditLog, type AuditLogOptions, sealIntervalMs } from './audit-log.ts';
import type { AuditedCall } from './call.ts';
import { readPublicKey } from './chain.ts';
import { loadHead, publicKeyFile } from './chain-files.ts';
import { readEvent } from './reading/event.ts';
import { filesOf, linesOf } from './reading/lines.ts';
import { type Verdict, Verifier } from './reading/verify.ts';
import { FileSink, type FileSinkOptions } from './sinks/file-sink.ts';
import { sinkRetryMs } from './sinks/sink-queue.ts';
import { StreamSink } from './sinks/stream-sink.ts';

const call: AuditedCall = {
  entry: 'http',
  weight: 'write',
  kind: 'change',
  operation: 'job.register',
  capability: 'namespace:submit-job',
  object: 'web',
  namespace: 'prod',
  verb: 'PUT',
  endpoint: '/v1/jobs',
  caller: { accessorId: 'a1', name: 'deployer', policies: ['deploy'], address: '192.0.2.1' },
};

class TestLog {
  readonly clock = new VirtualClock();
  readonly directory: string;
  readonly path: string;

  constructor(t: TestContext) {
    const base = mkdtempSync(join(tmpdir(), 'serai-audit-'));
    t.after(() => rmSync(base, { recursive: true, force: true, maxRetries: 10 }));
    this.directory = join(base, 'data');
    this.path = join(base, 'log', 'audit.log');
  }

  async start(
    options: Partial<AuditLogOptions> = {},
    file: Partial<FileSinkOptions> = {},
  ): Promise<AuditLog> {
    const { clock, directory, path } = this;
    const sink = new FileSink(
      { path, mode: 0o600, rotateBytes: 0, rotateMs: 0, maxFiles: 0, ...file },
      clock,
    );
    const log = new AuditLog(
      { directory, agent: 'one', sinks: [{ sink, enforced: true, path }], filters: [], ...options },
      { clock, random: seededRandom(1), log: nullLogger, metrics: nullMetrics },
    );
    await log.start();
    return log;
  }

  lines(): string[] {
    return readFileSync(this.path, 'utf8').trimEnd().split('\n');
  }

  write(lines: readonly string[]): void {
    writeFileSync(this.path, `${lines.join('\n')}\n`);
  }

  async verify({ areOwn = true } = {}): Promise<Verdict> {
    const publicKey = readPublicKey(readFileSync(join(this.directory, publicKeyFile), 'utf8'));
    const verifier = new Verifier({ publicKey, end: await loadHead(this.directory) });
    for await (const { text, ...place } of linesOf(await filesOf(this.path), { areOwn }))
      verifier.add(text, place);
    return verifier.finish();
  }
}

async function record(log: AuditLog, count = 1): Promise<void> {
  for (let i = 0; i < count; i++) {
    const recorded = log.begin({ ...call, object: `web-${i}` });
    await recorded.ready;
    recorded.end({ status: 200 });
  }
}

test('a request is logged before and after it runs, in a file that only its owner can access', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  const recorded = log.begin(call);
  await recorded.ready;
  assert.equal(files.lines().length, 2, 'the agent started, and the call came in');
  recorded.end({ status: 403, failure: 'denied', explanation: 'e1' });
  await log.stop();
  const [before, after] = files.lines().flatMap((line) => readEvent(line) ?? []);
  assert.equal(before?.Status, 0);
  assert.deepEqual(after, {
    ...before,
    Time: after?.Time,
    Status: 403,
    Error: 'permission denied',
    ExplanationID: 'e1',
  });
  assert.equal(after?.Operation, 'job.register');
  assert.equal(statSync(files.path).mode & 0o777, 0o600);
  assert.equal(statSync(join(files.directory, 'signing-key.pem')).mode & 0o777, 0o600);
});

test('each new line is sealed after the interval, and an idle log has no timer', async (t) => {
  const files = new TestLog(t);
  const { clock } = files;
  const log = await files.start();
  const seals = (): number => files.lines().filter((line) => line.includes('"event_type":"seal"')).length;
  const expectSeal = async (count: number): Promise<void> => {
    await clock.advance(sealIntervalMs - 1);
    assert.deepEqual([seals(), clock.pendingTimers], [count - 1, 1]);
    await clock.advance(1);
    assert.equal(clock.pendingTimers, 0);
    await until(() => seals() === count);
  };
  await expectSeal(1);
  const recorded = log.begin(call);
  await recorded.ready;
  await expectSeal(2);
  recorded.end({ status: 200 });
  await expectSeal(3);
  await log.stop();
  assert.deepEqual([seals(), clock.pendingTimers], [3, 0]);
});

test('the hash chain continues across restarts and file rotations', async (t) => {
  const files = new TestLog(t);
  for (let run = 0; run < 3; run++) {
    const log = await files.start({}, { rotateBytes: 2_000 });
    await record(log, 5);
    await log.stop();
  }
  const verdict = await files.verify();
  assert.deepEqual(verdict.findings, []);
  assert.equal(verdict.lines, 3 * 12);
  assert.equal(verdict.signedTo, verdict.last - 1);
  assert.ok((await filesOf(files.path)).length > 3);
});

test('the number of rotated files is limited', async (t) => {
  const files = new TestLog(t);
  const log = await files.start({}, { rotateBytes: 500, maxFiles: 2 });
  await record(log, 9);
  await log.stop();
  assert.equal((await filesOf(files.path)).length, 3);
  const verdict = await files.verify();
  assert.deepEqual(verdict.findings, []);
  assert.ok(verdict.first > 1);
});

const tampering: Readonly<Record<string, (lines: string[]) => string[]>> = {
  changed: (lines) => lines.map((line, at) => (at === 4 ? line.replace('web-1', 'web-9') : line)),
  removed: (lines) => lines.filter((_, at) => at !== 4),
  moved: (lines) => [...lines.slice(0, 4), lines[5] ?? '', lines[4] ?? '', ...lines.slice(6)],
  'cut off': (lines) => lines.slice(0, -3),
  foreign: (lines) => [...lines.slice(0, 4), '{"event_type":"audit"}', ...lines.slice(4)],
};

test('verification detects and locates changed, removed, moved, truncated and inserted lines', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log, 4);
  await log.stop();
  const lines = files.lines();
  const found: string[] = [];
  for (const [name, tamper] of Object.entries(tampering)) {
    files.write(tamper([...lines]));
    const { findings } = await files.verify();
    found.push(...findings.map(({ line, kind, text }) => `${name}: ${line} ${kind}: ${text}`));
  }
  assert.deepEqual(found, [
    'changed: 5 changed: line 5 was changed',
    'removed: 5 removed: line 5 is missing before this one',
    'moved: 6 moved: line 5 appears after line 6',
    'cut off: 7 removed: lines 8 to 10 are missing after this one, at the end',
    'foreign: 5 foreign: this line is truncated or is not an audit log line',
  ]);
});

test('verification detects an emptied log', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log);
  await log.stop();
  writeFileSync(files.path, '');
  assert.deepEqual(
    (await files.verify()).findings.map(({ text, fault }) => [text, fault]),
    [['lines 1 to 4 are missing: nothing is left', true]],
  );
  // A log that was never written to produces no findings.
  assert.deepEqual(new Verifier({ end: { seq: 0, hash: '' } }).finish().findings, []);
});

test('a rehashed line breaks the chain, and a fully rebuilt chain fails the signature check', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log, 2);
  await log.stop();
  const lines = files.lines();
  const { hashOf } = await import('./chain.ts');
  const remake = (line: string, prev?: string): string => {
    const changed = line.replace('web-0', 'web-9');
    const body = changed.slice(0, changed.lastIndexOf(',"hash":'));
    const linked = prev === undefined ? body : body.replace(/"prev":"[^"]*"/, `"prev":"${prev}"`);
    return `${linked},"hash":"${hashOf(linked)}"}`;
  };
  files.write(lines.map((line, at) => (at === 1 ? remake(line) : line)));
  assert.deepEqual(
    (await files.verify()).findings.map(({ line, kind }) => [line, kind]),
    [[2, 'changed']],
  );
  const anew: string[] = [];
  for (const line of lines) anew.push(remake(line, /"hash":"([^"]*)"/.exec(anew.at(-1) ?? '')?.[1] ?? ''));
  files.write(anew);
  assert.deepEqual(
    (await files.verify()).findings.map(({ line, kind }) => [line, kind]),
    [[6, 'not signed']],
  );
});

test('a line truncated by an agent crash is distinguished from tampering', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log);
  await log.stop();
  appendFileSync(files.path, '{"created_at":"2026-');
  const next = await files.start();
  await record(next);
  await next.stop();
  const { findings } = await files.verify();
  assert.deepEqual(
    findings.map(({ kind, fault }) => [kind, fault]),
    [['lost', false]],
  );
});

test('lines that are missing when the agent starts are recorded as a permanent gap', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log, 3);
  await log.stop();
  files.write(files.lines().slice(0, 4));
  await (await files.start()).stop();
  const { findings } = await files.verify();
  assert.match(
    findings[0]?.text ?? '',
    /^lines 5 to 8 are missing .*; the agent noticed it when it started$/,
  );
});

test('filters exclude endpoints, stages and operations', async (t) => {
  const files = new TestLog(t);
  const filters = [
    { endpoints: ['/v1/metrics'], stages: [], operations: [] },
    { endpoints: [], stages: ['OperationReceived'], operations: ['get'] },
    { endpoints: ['*'], stages: ['*'], operations: ['node.*'] },
  ];
  const log = await files.start({ filters });
  for (const change of [{ endpoint: '/v1/metrics' }, { verb: 'GET' }, { operation: 'node.drain' }, {}])
    log.begin({ ...call, ...change }).end({ status: 200 });
  await log.stop();
  const found = files.lines().flatMap((line) => readEvent(line) ?? []);
  assert.deepEqual(
    found.map(({ Verb, Status }) => [Verb, Status === 0 ? 'OperationReceived' : 'OperationComplete']),
    [
      ['GET', 'OperationComplete'],
      ['PUT', 'OperationReceived'],
      ['PUT', 'OperationComplete'],
    ],
  );
});

test('sinks that get only evidence leave out routine reads, and anonymous requests that fail are limited', async (t) => {
  const files = new TestLog(t);
  const log = await files.start({ onlyEvidence: true });
  const read = { ...call, kind: 'read', weight: 'read', operation: 'job.get' } as const;
  const anonymous = { ...call, caller: { accessorId: '', address: '192.0.2.2' } };
  log.begin(read).end({ status: 200 });
  log.begin(read).end({ status: 403, failure: 'denied' });
  for (let i = 0; i < 3_000; i++) log.begin(anonymous).end({ status: 403, failure: 'denied' });
  log.begin(anonymous).end({ status: 200 });
  await record(log);
  await log.stop();

  const found = files.lines().flatMap((line) => readEvent(line) ?? []);
  const counts = Map.groupBy(
    found,
    ({ Operation, AccessorID, Status }) => `${Operation} ${AccessorID} ${Status}`,
  );
  assert.deepEqual(
    [...counts].map(([what, events]) => `${what}: ${events.length}`),
    [
      'job.get a1 403: 1',
      'job.register anonymous 403: 999',
      'job.register anonymous 200: 1',
      'job.register a1 0: 1',
      'job.register a1 200: 1',
    ],
  );
});

test('filters can change while the agent runs', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  log.configure({ filters: [{ endpoints: ['*'], stages: [], operations: [] }] });
  await record(log);
  log.configure({ filters: [] });
  await record(log);
  await log.stop();
  assert.equal(files.lines().flatMap((line) => readEvent(line) ?? []).length, 2);
});

test('a log file that was moved away is not modified', async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log);
  const { renameSync } = await import('node:fs');
  renameSync(files.path, `${files.path}.1`);
  await log.reopen();
  await record(log);
  await log.stop();
  assert.equal(readFileSync(`${files.path}.1`, 'utf8').trimEnd().split('\n').length, 3);
  assert.equal(files.lines().length, 3);
});

test('a request that cannot be logged does not run, unless the sink is best-effort', async (t) => {
  for (const enforced of [true, false]) {
    const files = new TestLog(t);
    let full = false;
    const kept: string[] = [];
    const sink = new StreamSink(async (text) => {
      if (full) throw new Error('no space left on device');
      kept.push(text);
    });
    const log = await files.start({ sinks: [{ sink, enforced }] });
    full = true;
    const refused = log.begin(call);
    if (enforced) await assert.rejects(refused.ready ?? Promise.resolve(), { status: 503 });
    else assert.equal(refused.ready, undefined);
    refused.end({ status: enforced ? 503 : 200 });
    full = false;
    await files.clock.advance(1_000);
    const accepted = log.begin(call);
    await accepted.ready;
    accepted.end({ status: 200 });
    await log.stop();
    const verifier = new Verifier();
    for (const [line, text] of kept.join('').trimEnd().split('\n').entries())
      verifier.add(text, { file: '', line });
    assert.deepEqual(verifier.finish().findings, [], 'nothing is missing');
  }
});

test('while the log is unwritable, requests fail with the reason, except operator recovery requests', async (t) => {
  const files = new TestLog(t);
  let isFull = false;
  const written: string[] = [];
  const sink = new StreamSink(async (text) => {
    if (isFull) throw new Error('no space left on device');
    written.push(text);
  });
  const log = await files.start({ sinks: [{ sink, enforced: true }] });
  assert.equal(log.failureMessage, undefined);
  isFull = true;
  await assert.rejects(async () => log.begin(call).ready, {
    status: 503,
    reasonCode: 'audit-failed',
    message: /so this call was refused: no space left on device/,
  });
  assert.match(log.failureMessage ?? '', /can't be written: no space left on device$/);
  const rescue = log.begin({ ...call, weight: 'rescue', operation: 'operator.transfer-leadership' });
  assert.equal(rescue.ready, undefined);
  rescue.end({ status: 200 });
  isFull = false;
  await files.clock.advance(sinkRetryMs);
  await log.stop();
  assert.match(written.join(''), /operator\.transfer-leadership/, 'it is recorded once that is possible');
});

test("a copy that syslog has collected verifies, but its headers are changes in the agent's own file", async (t) => {
  const files = new TestLog(t);
  const log = await files.start();
  await record(log, 2);
  await log.stop();
  const lines = files.lines();
  for (const header of [
    '<134>Jan  4 10:17:11 serai[2523]: ',
    '2027-01-04T10:17:11.5+00:00 one serai[2523]: ',
  ]) {
    const collected = lines.map((line) => header + line);
    files.write(collected);
    const { findings, signedTo } = await files.verify({ areOwn: false });
    assert.deepEqual([findings, signedTo], [[], lines.length - 1]);
    assert.equal((await files.verify()).findings.length, lines.length);

    files.write(collected.with(1, header + lines[1]?.replace('web-0', 'web-9')));
    const changed = await files.verify({ areOwn: false });
    assert.deepEqual(
      changed.findings.map(({ kind, line }) => [kind, line]),
      [['changed', 2]],
    );
  }
  files.write(lines.with(1, `x: ${lines[1]}`));
  assert.equal((await files.verify({ areOwn: false })).findings.length, 1, 'a header in a plain copy');
});

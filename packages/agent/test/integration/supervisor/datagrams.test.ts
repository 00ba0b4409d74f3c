// SPDX-License-Identifier: MPL-2.0
// Messages to a real Unix datagram socket: socat listens, as a syslog daemon does.

import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SyslogSink } from '#audit';
import { systemClock } from '#base';
import { DatagramSocket, maxDatagramBytes } from '#supervisor';
import { until } from '#testing';

const installed = spawnSync('socat', ['-V']).status === 0;
const skip = installed || process.env['CI'] === 'true' ? false : 'socat is not installed';

async function listen(path: string, output: string): Promise<ChildProcess> {
  const child = spawn('socat', ['-u', `UNIX-RECV:${path}`, `OPEN:${output},creat,append`], {
    stdio: 'ignore',
  });
  await until(() => existsSync(path));
  return child;
}

async function end(child: ChildProcess): Promise<void> {
  const ended = once(child, 'exit');
  child.kill();
  await ended;
}

function directory(t: TestContext): string {
  const made = mkdtempSync(join(tmpdir(), 'serai-log-'));
  t.after(() => rmSync(made, { recursive: true, force: true, maxRetries: 10 }));
  return made;
}

test('audit records reach a syslog socket, even after it is recreated', { skip }, async (t) => {
  const base = directory(t);
  const path = join(base, 'log');
  const output = join(base, 'received');
  const socket = new DatagramSocket({ path, cacheDir: base });
  t.after(() => socket.close());
  const sink = new SyslogSink({ facility: 'LOCAL0', tag: 'serai', pid: 7 }, { socket, clock: systemClock });
  await sink.open();
  await assert.rejects(sink.write(['{"seq":1}\n']), /can't send to the socket .*: there is no such socket/);
  const first = await listen(path, output);
  await sink.write(['{"seq":1}\n', '{"seq":2}\n']);
  await until(() => existsSync(output) && readFileSync(output, 'utf8').includes('"seq":2'));
  await end(first);
  rmSync(path, { force: true });
  const second = await listen(path, output);
  t.after(() => end(second));
  await sink.write(['{"seq":3}\n']);
  await until(() => readFileSync(output, 'utf8').includes('"seq":3'));
  const text = readFileSync(output, 'utf8');
  assert.match(text, /^(<134>[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d serai\[7\]: \{"seq":\d\}){3}$/);
  await assert.rejects(socket.send(Buffer.alloc(maxDatagramBytes + 1)), /too long/);
});

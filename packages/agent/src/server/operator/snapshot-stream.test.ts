// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RpcStream } from '#rpc';
import { TestCluster, until } from '#testing';
import { saveSnapshot } from './snapshot-stream.ts';

test('a snapshot whose caller has left does not stay in the temporary directory', async (t) => {
  const { server } = await TestCluster.start(t);
  const before = process.env['TMPDIR'];
  const directory = mkdtempSync(join(tmpdir(), 'serai-snapshot-'));
  process.env['TMPDIR'] = directory;
  t.after(() => {
    if (before === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = before;
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  const send: RpcStream['send'] = () =>
    Promise.reject(new Error(`left with ${readdirSync(directory).length} file`));
  await assert.rejects(saveSnapshot(server.context, { send } as RpcStream), /left with 1 file/);
  await until(() => readdirSync(directory).length === 0, 'the archive is removed');
});

// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal, TestCluster, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

test('a replacement keeps the settings that it omits', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.server.context.keyring.settled();
  const receiver = createServer((_, response) => response.end());
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  t.after(() => receiver.close());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const notify = async (...args: string[]): Promise<string> => {
    const ui = new FakeTerminal();
    const code = await dispatch(['notify', ...args], {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
      cwd: '/',
      clock: systemClock,
      signal: new AbortController().signal,
      readInput: (from) => readFile(from, 'utf8'),
      readBytes: (from) => readFile(from),
      stdinIsPiped: false,
    });
    return `${code} ${ui.err}${ui.out}`;
  };
  const replace = async (...flags: string[]): Promise<string> =>
    (await notify('create', '-replace', '-name=ops', `-url=${url}`, ...flags)) + (await notify('list'));
  const narrow = /ops +slack +\S+ +default +high/;
  assert.match(await replace('-namespaces=default', '-format=slack', '-severity=high'), narrow);
  assert.match(await replace(), narrow);
  assert.match(await replace('-namespaces='), /^1 -namespaces is empty/);
  assert.match(await replace('-severity=low'), /ops +slack +\S+ +default +low/);
  assert.match(await replace('-namespaces=*'), /ops +slack +\S+ +\* +low/);
});

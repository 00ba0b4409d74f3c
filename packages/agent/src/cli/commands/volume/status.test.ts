// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiResponse } from '@serai/api';
import { FakeTerminal, VirtualClock } from '#testing';
import { dispatch } from '../../run.ts';

/** Runs a command against servers whose lists always have another page. Returns its output and the requested paths. */
async function run(line: string): Promise<{ out: string; paths: string[] }> {
  const ui = new FakeTerminal();
  const paths = [] as string[];
  const headers: ApiResponse['headers'] = { 'x-nomad-nexttoken': 'next' };
  const code = await dispatch(line.split(' '), {
    ui,
    clock: new VirtualClock(),
    env: {},
    cwd: '/',
    stdinIsPiped: false,
    signal: new AbortController().signal,
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
    transport: async ({ path }) => {
      paths.push(path);
      return { status: 200, headers, text: async () => '[]' } as ApiResponse;
    },
  });
  assert.equal(code, 0, ui.err);
  return { out: ui.out, paths };
}

test('the volume lists print the token of the next page', async () => {
  for (const command of ['volume status', 'volume status -type=csi', 'volume claim list'])
    assert.match((await run(`${command} -per-page=1`)).out, /-page-token=next/, command);
});

test('the filters of volume status apply to CSI volumes too', async () => {
  const { paths } = await run('volume status -node=4d2b -plugin-id=ebs');
  assert.match(paths.find((path) => path.includes('type=csi')) ?? '', /node_id=4d2b&plugin_id=ebs/);
  assert.equal((await run('volume status -node-pool=gpu')).paths.length, 1);
});

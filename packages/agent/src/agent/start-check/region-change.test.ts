// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TestCa } from '#testing';
import type { AgentOptions } from '../options.ts';
import { regionChangeError } from './region-change.ts';

test('a server does not start in a different region than its state belongs to', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'serai-region-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  const server = {} as NonNullable<AgentOptions['server']>;
  assert.equal(regionChangeError({ dataDir, region: 'home', server }), undefined, 'it is new');
  const { certificatePem } = await (await TestCa.create()).issue({
    role: 'server',
    names: ['server.global.nomad'],
  });
  mkdirSync(join(dataDir, 'server/etcd'), { recursive: true });
  writeFileSync(join(dataDir, 'server/etcd/peer.pem'), certificatePem);
  assert.equal(regionChangeError({ dataDir, region: 'global', server }), undefined);
  assert.match(
    regionChangeError({ dataDir, region: 'home', server }) ?? '',
    /belongs to region "global".*Rename a region/,
  );
  assert.equal(regionChangeError({ dataDir, region: 'home', server: null }), undefined, 'a client may move');
});

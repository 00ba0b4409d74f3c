// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { advanceUntil, memoryServerOptions, VirtualClock } from '#testing';
import { joinWithRetry } from './joiner.ts';
import { memberRejection, serverTags } from './server-tags.ts';

const tags = serverTags(memoryServerOptions, { clusterId: 'c1', expect: 3, rpcPort: 4647 });
const own = { region: 'global', clusterId: 'c1' };

test('a server accepts its own tags and those of a Nomad server in another region', () => {
  assert.equal(memberRejection(tags, own), undefined);
  const nomad = {
    role: 'nomad',
    region: 'eu',
    dc: 'dc1',
    port: '4647',
    build: '1.9.0+ent',
    expect: '3',
    raft_vsn: '3',
  };
  assert.equal(memberRejection(nomad, own), undefined);
  assert.equal(tags['expect'], '3');
  assert.equal(tags['bootstrap'], undefined);
});

test('a Nomad server in the same region is rejected', () => {
  const { serai: _, cluster: __, ...nomad } = tags;
  assert.match(memberRejection(nomad, own) ?? '', /is a Nomad server of region "global"/);
  assert.equal(memberRejection({ ...nomad, region: 'eu' }, own), undefined);
});

test('a member without valid server tags is rejected', () => {
  for (const [name, value] of Object.entries({
    role: 'web',
    region: '',
    port: '0',
    build: 'new',
    expect: 'x',
  })) {
    assert.match(memberRejection({ ...tags, [name]: value }, own) ?? '', /is not a server/, name);
  }
});

test('another cluster with the same region name is rejected, and other regions are accepted', () => {
  const other = { ...tags, cluster: 'c2' };
  assert.match(memberRejection(other, own) ?? '', /another cluster that also calls itself region "global"/);
  assert.equal(memberRejection({ ...other, region: 'eu' }, own), undefined);
  assert.equal(memberRejection(other, { region: 'global', clusterId: '' }), undefined);
});

test('a join is retried quickly at first, then at the retry interval, up to the maximum number of attempts', async () => {
  const clock = new VirtualClock();
  const startMs = clock.nowMs();
  const triedMs: number[] = [];
  const membership = {
    join: async () => {
      triedMs.push(clock.nowMs() - startMs);
      throw new Error('nobody');
    },
  };
  const deps = { membership, clock, log: nullLogger, afterFailure: async () => {} };
  const joining = joinWithRetry(
    { addresses: ['a'], max: 6, intervalMs: 5000 },
    deps,
    new AbortController().signal,
  );
  const ended = joining.then(
    () => 'joined',
    (error: Error) => error.message,
  );
  await advanceUntil(clock, () => triedMs.length === 6, { stepMs: 1000 });
  assert.match(await ended, /no server answered after 6 attempts/);
  assert.deepEqual(triedMs, [0, 1000, 3000, 7000, 12_000, 17_000]);
});

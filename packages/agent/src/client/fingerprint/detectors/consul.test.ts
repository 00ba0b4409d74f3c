// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FingerprintContext } from '../fingerprinter.ts';
import { catalogFingerprinter } from './consul.ts';

const detect = (catalog: boolean, nodeName = '') =>
  catalogFingerprinter.detect({
    host: { hostname: () => 'box' },
    options: { catalog, datacenter: 'eu1', nodeName },
  } as FingerprintContext);

test('only a client with the catalog advertises it as its Consul', async () => {
  assert.deepEqual((await detect(true)).attributes, {
    'consul.version': '1.16.0',
    'consul.datacenter': 'eu1',
    'consul.builtin': 'true',
    'unique.consul.name': 'box',
  });
  assert.equal((await detect(true, 'web1')).attributes?.['unique.consul.name'], 'web1');
  assert.deepEqual(await detect(false), {});
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FingerprintContext } from '../fingerprinter.ts';
import { catalogFingerprinter } from './consul.ts';

const detect = (catalog: boolean) =>
  catalogFingerprinter.detect({ options: { catalog, datacenter: 'eu1' } } as FingerprintContext);

test('only a client with the catalog advertises it as its Consul', async () => {
  assert.deepEqual((await detect(true)).attributes, {
    'consul.version': '1.16.0',
    'consul.datacenter': 'eu1',
    'consul.builtin': 'true',
  });
  assert.deepEqual(await detect(false), {});
});

// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConsulServices } from './services.ts';

test('user-defined keys stay as written, however the containing field is spelled', () => {
  for (const [meta, tagged] of [
    ['meta', 'tagged_addresses'],
    ['Meta', 'TaggedAddresses'],
  ] as const) {
    const service = { name: 'redis', [meta]: { some_key: 'x' }, [tagged]: { lan_ipv4: { port: 1 } } };
    assert.deepEqual(readConsulServices({ name: 'a.json', text: JSON.stringify({ service }) }), [
      { Name: 'redis', Meta: { some_key: 'x' }, TaggedAddresses: { lan_ipv4: { Port: 1 } } },
    ]);
  }
});

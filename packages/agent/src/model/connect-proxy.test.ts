// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireProxyDestination } from './connect-proxy.ts';

test('a Connect proxy without a destination is rejected', () => {
  for (const proxy of [null, {}, 'api', { DestinationServiceName: '' }, { DestinationServiceName: 5 }])
    assert.throws(
      () => requireProxyDestination({ Kind: 'connect-proxy', Proxy: proxy }),
      /must be non-empty/,
    );
  requireProxyDestination({ Kind: '', Proxy: null });
});

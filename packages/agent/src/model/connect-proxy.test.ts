// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyProblem } from './connect-proxy.ts';

test('a Connect proxy without a destination is rejected', () => {
  for (const proxy of [null, {}, 'api', { DestinationServiceName: '' }, { DestinationServiceName: 5 }])
    assert.match(proxyProblem({ Kind: 'connect-proxy', Proxy: proxy }) ?? '', /must be non-empty/);
  assert.equal(proxyProblem({ Kind: '', Proxy: null }), undefined);
});

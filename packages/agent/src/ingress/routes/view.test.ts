// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IngressRoute, IngressView, make } from '@serai/api';
import { servedIngressRoutes } from './view.ts';

test('a view of 0.6.0 is served with its extended routes, and without their stand-ins', () => {
  const plain = make(IngressRoute, { Host: 'a.test' });
  const closed = make(IngressRoute, { Host: 'b.test', Closed: 'its middleware is not defined' });
  const standIn = make(IngressRoute, { Host: 'b.test', Problem: 'it needs a newer ingress node' });
  const view = make(IngressView, { Routes: [standIn, plain], ExtendedRoutes: [closed] });
  assert.deepEqual(servedIngressRoutes(view), [plain, closed]);
});

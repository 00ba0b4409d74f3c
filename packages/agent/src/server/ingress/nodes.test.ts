// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ingress_Report, make } from '@serai/api';
import { VirtualClock } from '#testing';
import { IngressNodes } from './nodes.ts';

// maxUnreachableBackends
test('limit: the leader keeps at most 500 unreachable backends of a node', () => {
  const nodes = new IngressNodes(new VirtualClock());
  const Unreachable = Object.fromEntries(Array.from({ length: 501 }, (_, at) => [`web-${at}`, 'refused']));
  nodes.record(make(Ingress_Report.request, { NodeID: 'n1', Unreachable }));
  assert.equal(nodes.unreachable().size, 500);
});

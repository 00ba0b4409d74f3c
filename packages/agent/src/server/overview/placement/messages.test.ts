// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Node } from '@serai/api';
import { missingVolumes } from '#scheduler';
import { describePlacementFix } from './messages.ts';

test('a missing or unusable host volume is not described as a constraint to remove', () => {
  const node = make(Node, { Name: 'm1' });
  for (const text of [missingVolumes, 'volume data belongs to another namespace', 'volume data has a writer'])
    assert.equal(
      describePlacementFix({ kind: 'constraint', text, nodes: 1, node }, true),
      'provide a compatible host volume: it fits on m1. A new volume is empty: to keep the data, move its volume there, or bring its node back if that is down',
    );
});

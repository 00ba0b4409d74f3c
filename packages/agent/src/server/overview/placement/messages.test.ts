// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Node } from '@serai/api';
import { missingVolumes } from '#scheduler';
import { describePlacementFix } from './messages.ts';

test('a missing host volume is not described as a constraint to remove', () => {
  const node = make(Node, { Name: 'm1' });
  assert.equal(
    describePlacementFix({ kind: 'constraint', text: missingVolumes, nodes: 1, node }, true),
    'provide a compatible host volume: the group fits on m1',
  );
});

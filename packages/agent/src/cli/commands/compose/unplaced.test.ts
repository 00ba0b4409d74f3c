// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocMetric, make } from '@serai/api';
import { unplacedLines } from './unplaced.ts';

const lacking = (what: string) => make(AllocMetric, { NodesExhausted: 1, DimensionExhausted: { [what]: 1 } });

test('services that lack CPU share one line with the default reservation and its key', () => {
  const lines = unplacedLines({
    a: lacking('cpu'),
    b: lacking('cpu'),
    c: lacking('cpu'),
    d: lacking('memory'),
  });
  assert.equal(lines.length, 3);
  assert.match(lines.join(), /"a".*"d".*3 services.*100 MHz.*reservations\.cpus/s);
  assert.equal(unplacedLines({ d: lacking('memory') }).length, 1);
});

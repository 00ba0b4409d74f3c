// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cpuWeight } from './cpu-weight.ts';

// The figures for 1,024 and 2,000 shares are those of opencontainers/runc#4772 and #4896.
test("CPU shares get the weight that the host's runtime gives a container", () => {
  const weights = (version: string): number[] =>
    [0, 1024, 2000, 1_000_000].map((shares) => cpuWeight(shares, version));
  for (const version of ['', 'runc version 1.1.15+ds1\n', 'runc version 1.3.1', 'crun version 1.8.1'])
    assert.deepEqual(weights(version), [1, 39, 77, 10_000], version);
  for (const version of ['runc version 1.3.2', 'runc version 1.4.0-rc.1', 'crun version 1.23'])
    assert.deepEqual(weights(version), [1, 100, 170, 10_000], version);
});

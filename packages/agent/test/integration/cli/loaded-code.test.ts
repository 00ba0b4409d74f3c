// SPDX-License-Identifier: MPL-2.0
// Counts the code that common commands load from the bundle, which decides how quickly they start. If one exceeds its
// budget, look for a new import that it rarely needs, and see scripts/bundle-chunks.mjs.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { installPaths } from '#base';

const counter = join(import.meta.dirname, '../../fixtures/cli/count-loaded.ts');

/** With `-help`, a command loads its own code, but nothing that it imports on demand. */
const budgets = {
  'node status': { kilobytes: 300, files: 13 },
  'job status': { kilobytes: 290, files: 13 },
  'alloc status -help': { kilobytes: 290, files: 10 },
  'job run -help': { kilobytes: 1_200, files: 55 },
  'compose ps -help': { kilobytes: 580, files: 31 },
};

for (const [line, budget] of Object.entries(budgets))
  test(`"${line}" loads no more code than its budget`, async (t) => {
    const emptyCluster = createServer((_, response) => response.end('[]')).listen(0, '127.0.0.1');
    t.after(() => emptyCluster.close());
    await once(emptyCluster, 'listening');
    const { port } = emptyCluster.address() as AddressInfo;
    const args = ['--import', counter, join(installPaths.root, 'dist/serai.mjs'), ...line.split(' ')];
    const env = { HOME: '/nonexistent', NOMAD_ADDR: `http://127.0.0.1:${port}` };
    const { stderr } = await promisify(execFile)(process.execPath, args, { env });
    const sizes: number[] = JSON.parse(stderr.split('\n').at(-1) ?? '');
    const kilobytes = Math.ceil(sizes.reduce((sum, size) => sum + size) / 1_000);
    assert.ok(
      kilobytes <= budget.kilobytes && sizes.length <= budget.files,
      `it loads ${kilobytes} kB in ${sizes.length} files, and may load ${budget.kilobytes} kB in ${budget.files}`,
    );
  });

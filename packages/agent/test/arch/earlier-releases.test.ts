// SPDX-License-Identifier: MPL-2.0
// Only migrations, the files that find old projects' and directories' data, and the version floor name an earlier release.

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './sources.ts';

const skipped = /\/state\/migrations\/|\/version-floor\.ts$|\.test\.ts$|\/testing\//;
/** These files name versions of the CNI specification, which look the same. */
const cniFiles = /\/network\/(cni\/|bridge-network\.ts)/;

const mentions = [
  /(?<![\d.])0\.[1-6]\.[0x](?!\.?\d)/,
  /\b(Serai|releases?|before|after|since|up to|than) 0\.[1-5]\b(?!\.\d| m?s\b)/i,
  /\b(before|than) 0\.6\b/i,
  // A pattern for versions, such as /^0\.[1-4]\./
  /\b0\\\.\[\d-\d\]/,
];

/** These find the data of old projects and data directories, which no migration of the state reaches. */
const findOldData = [
  'agent/src/agent/protections/legacy.ts',
  'agent/src/agent/servers/machine-token-file.ts',
  'agent/src/bootstrap/layout.ts',
  'agent/src/cli/context/machine-context.ts',
  'agent/src/compose/convert/legacy.ts',
  'agent/src/compose/release/legacy.ts',
  'agent/src/config/address/stored-addresses.ts',
  'agent/src/model/legacy-healthcheck.ts',
  'agent/src/model/project/legacy.ts',
  'agent/src/state/operations/acl/bootstrap.ts',
  'agent/src/state/operations/project/legacy.ts',
  'agent/src/state/tables/legacy.ts',
];

test('only migrations, the files that find old data and the version floor name an earlier release', () => {
  const cwd = join(root, 'packages');
  const found = globSync('*/src/**/*.{ts,tsx}', { cwd })
    .filter((path) => !skipped.test(path) && !cniFiles.test(path))
    .filter((path) => {
      const text = readFileSync(join(cwd, path), 'utf8');
      return mentions.some((pattern) => pattern.test(text));
    });

  assert.deepEqual(found.sort(), findOldData);
});

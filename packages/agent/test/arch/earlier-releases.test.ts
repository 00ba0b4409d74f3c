// SPDX-License-Identifier: MPL-2.0
// Keeps what the source knows about earlier releases in the capability table and in legacy files.

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './sources.ts';

const skipped = /\/state\/migrations\/|\/version-floor\.ts$|\/legacy(-[\w-]+)?\.ts$|\.test\.ts$|\/testing\//;
/** These files name versions of the CNI specification, which look the same. */
const cniFiles = /\/network\/(cni\/|bridge-network\.ts)/;

const mentions = [
  /(?<![\d.])0\.[1-6]\.[0x](?!\.?\d)/,
  /\b(Serai|releases?|before|after|since|up to|than) 0\.[1-5]\b(?!\.\d| m?s\b)/i,
  /\b(before|than) 0\.6\b/i,
  // A pattern for versions, such as /^0\.[1-4]\./
  /\b0\\\.\[\d-\d\]/,
];

const maxExceptions = 15;

/** The other files that may name a release, by reason. */
const exceptions = {
  'text for users names it in a form that the table lacks': [
    'agent/src/cli/commands/acl/token.ts',
    'agent/src/client/node/identity-token.ts',
    'ui/src/strings/usage.ts',
  ],
  'a few lines of current code depend on what exactly it did': [
    'agent/src/bootstrap/layout.ts',
    'agent/src/config/address/stored-addresses.ts',
    'agent/src/network/cluster/cluster-host.ts',
    'agent/src/network/firewall/iptables-rules.ts',
    'agent/src/server/consul/acl/attached-rules.ts',
  ],
};

test('only the capability table, legacy files and a few exceptions name a release', () => {
  const cwd = join(root, 'packages');
  const found = globSync('*/src/**/*.{ts,tsx}', { cwd })
    .filter((path) => !skipped.test(path) && !cniFiles.test(path))
    .filter((path) => {
      const text = readFileSync(join(cwd, path), 'utf8');
      return mentions.some((pattern) => pattern.test(text));
    });

  assert.deepEqual(found.sort(), Object.values(exceptions).flat().sort());
  assert.ok(found.length <= maxExceptions, 'name a capability instead, or move the code to a legacy file');
});

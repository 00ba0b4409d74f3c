// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NetworkInfo } from '../address/network.ts';
import { loadConfig } from '../load/load.ts';
import { checkConfig } from './compile.ts';

const network: NetworkInfo = {
  hostName: 'host-1',
  defaultInterface: 'lo',
  addresses: [{ name: 'lo', address: '127.0.0.1', family: 'IPv4', prefix: 8, loopback: true }],
};

function warnings(vault: string): string {
  const read = (): Buffer => Buffer.from(`vault {\n  enabled = true\n  ${vault}\n}\n`);
  const files = { kind: () => 'file' as const, list: () => [], read };
  const flags = { server: true, 'data-dir': '/data' };
  const loaded = loadConfig({ paths: ['a.hcl'], flags }, files);
  return checkConfig(loaded, { network })
    .warnings.map(({ detail, summary }) => `${summary} ${detail}`)
    .join('\n');
}

test('configuring both a token and identities warns that identities win and what the token settings still affect', () => {
  const token = 'token = "s.x"\n  allow_unauthenticated = false';
  const both = warnings(`${token}\n  default_identity {\n    aud = ["vault.io"]\n  }`);
  assert.match(
    both,
    /with their workload identity .*allow_unauthenticated .*apply only to jobs that were submitted earlier/,
  );
  assert.doesNotMatch(both, /s\.x/);
  assert.doesNotMatch(warnings(token), /with their workload identity/);
});

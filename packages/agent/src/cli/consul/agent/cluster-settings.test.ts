// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileConfig, systemNetwork } from '#config';
import { loadConsulConfig } from '#consul';
import { missingClusterSettings } from './cluster-settings.ts';

function missing(flags: Parameters<typeof loadConsulConfig>[0]['flags']): string | undefined {
  const common = { data_dir: '/nowhere', bind_addr: '127.0.0.1' };
  const { raw } = loadConsulConfig({ paths: [], flags: { ...common, ...flags } });
  return missingClusterSettings(compileConfig(raw, { network: systemNetwork() }).config);
}

test('a multi-server cluster reports a missing gossip key and certificates, which Consul does not require', () => {
  const encrypt = 'cg8StVXbQJ0gPvMd9o7yrg==';
  const files = { ca_file: '/ca.pem', cert_file: '/c.pem', key_file: '/k.pem' };
  const three = { server: true, bootstrap_expect: 3, retry_join: ['10.0.0.2'] };
  assert.match(missing(three) ?? '', /consul keygen.*consul tls cert create -server/s);
  assert.doesNotMatch(missing({ ...three, encrypt }) ?? '', /keygen/);
  assert.equal(missing({ ...three, ...files, encrypt }), undefined);
  assert.equal(missing({ server: true, bootstrap_expect: 1 }), undefined);
  assert.equal(missing({ retry_join: ['10.0.0.2'] }), undefined);
});

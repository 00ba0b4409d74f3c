// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Secret, systemClock } from '#base';
import type { AgentOptions } from '../../../src/agent/options.ts';
import { checkStart, type StartCheck } from '../../../src/agent/start-check/start-check.ts';
import { noTls } from '../../../src/certs/agent-tls.ts';
import { testAgentOptions } from '../../../src/testing/agent-options.ts';

type Check = (overrides: Partial<AgentOptions>) => Promise<StartCheck>;

function setUp(t: TestContext): { readonly check: Check; readonly options: AgentOptions } {
  const directory = mkdtempSync(join(tmpdir(), 'serai-start-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const options = testAgentOptions(directory);
  return { options, check: (overrides) => checkStart({ ...options, ...overrides }, systemClock) };
}

const managed: AgentOptions['state'] = {
  kind: 'managed',
  binary: '',
  quotaBytes: 0,
  peerUrl: 'https://192.0.2.5:4650',
  listenUrl: 'https://192.0.2.5:4650',
  first: { kind: 'alone' },
  outlivesAgent: false,
};

test('an agent that can start gets no errors or warnings', async (t) => {
  assert.deepEqual(await setUp(t).check({}), { errors: [], warnings: [] });
});

test('servers of a new region get one error for both the missing gossip key and certificate', async (t) => {
  const { options, check } = setUp(t);
  const gossip = options.gossip && { ...options.gossip, expect: 3 };
  const [both = ''] = (await check({ gossip, state: managed })).errors;
  assert.match(
    both,
    /encrypt = .*cert create -server -region global -additional-ipaddress 192\.0\.2\.5 .*serai up/s,
  );
  const key = new Secret('cg8StVXbQJ0gPvMd9o7yrg==');
  const [one = ''] = (await check({ gossip: gossip && { ...gossip, key }, state: managed })).errors;
  assert.doesNotMatch(one, /encrypt =/);
  assert.match(one, /cert_file =/);
});

test('TLS files, the data directory and volumes are checked before anything starts', async (t) => {
  const { options, check } = setUp(t);
  const tls = { ...noTls, http: true, caFile: '/nowhere/ca.pem', certFile: '/c.pem', keyFile: '/k.pem' };
  assert.match(
    (await check({ tls })).errors.join(),
    /\/nowhere\/ca\.pem: tls\.ca_file cannot be read: does not exist/,
  );
  assert.match(
    (await check({ dataDir: '/proc/x' })).errors.join(),
    /can't use the data directory "\/proc\/x"/,
  );
  assert.match((await check({ dataDir: '/dev/null/x' })).errors.join(), /\/dev\/null is not a directory/);
  const hostVolumes = { data: { path: '/nowhere/data', readOnly: false } };
  const { errors, warnings } = await check({ client: options.client && { ...options.client, hostVolumes } });
  assert.deepEqual(errors, []);
  assert.match(warnings.join(), /host_volume "data": \/nowhere\/data does not exist/);
});

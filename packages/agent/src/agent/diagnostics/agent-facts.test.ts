// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { test } from 'node:test';
import { AgentTlsStatus, make } from '@serai/api';
import { seededRandom } from '#base';
import { loadConfig } from '#config';
import { testConfig, VirtualClock } from '#testing';
import { agentOptions } from '../from-config.ts';
import { agentFacts } from './agent-facts.ts';

test('plugin settings are reported as the drivers read them', async () => {
  const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };
  for (const value of ['true', '"true"', 'false']) {
    const text = `plugin "raw_exec" { config { enabled = ${value} } }
plugin "docker" {
  config {
    allow_privileged = ${value}
    volumes { enabled = ${value} }
  }
}`;
    const options = agentOptions(testConfig(text), from);
    const agent = {
      options,
      pending: { reload: [], restart: [], refused: [] },
      nodeId: '',
      clock: new VirtualClock(),
    };
    const { RawExec, Privileged, HostPaths } = await agentFacts(agent, make(AgentTlsStatus, {}));
    assert.deepEqual([RawExec, Privileged, HostPaths], Array(3).fill(value !== 'false'), value);
  }
});

test('a configuration directory is hidden from tasks, and its current files are audited', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'serai-config-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };
  writeFileSync(join(dir, 'a.hcl'), '# token = "example"\nconsul { token = "" }');
  const { files, directories } = loadConfig({ paths: [dir] });
  writeFileSync(join(dir, 'b.json'), '{"consul": {"token": "hush"}}');
  writeFileSync(join(dir, 'registry'), '{}');
  const config = testConfig(`plugin "docker" { config { auth { config = "${dir}/registry" } } }`);
  const options = agentOptions({ ...config, files, directories }, from);
  assert.ok(options.drivers.privatePaths?.includes(dir));
  const agent = { options, pending: 'invalid', nodeId: '', clock: new VirtualClock() } as const;
  const { Files } = await agentFacts(agent, make(AgentTlsStatus, {}));
  assert.deepEqual(
    Files?.map(({ Kind, Path }) => `${basename(Path)}: ${Kind}`),
    [
      'a.hcl: configuration',
      'b.json: configuration with secrets',
      'registry: configuration with secrets',
      `${basename(dir)}: configuration`,
    ],
  );
});

test('every file and directory with credentials in the data directory is audited', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'serai-data-'));
  t.after(() => rmSync(dataDir, { recursive: true }));
  for (const name of ['audit', 'catalog', 'resolvers', 'elsewhere', 'host_volume_plugins'])
    mkdirSync(join(dataDir, name));
  for (const name of ['operator-token', 'audit/signing-key.pem', 'host_volume_plugins/lvm'])
    writeFileSync(join(dataDir, name), 'x');
  const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };
  const options = agentOptions(
    testConfig(`client { state_dir = "${dataDir}/elsewhere" }`, { dataDir }),
    from,
  );
  const agent = { options, pending: 'invalid', nodeId: '', clock: new VirtualClock() } as const;
  const { Files } = await agentFacts(agent, make(AgentTlsStatus, {}));
  assert.deepEqual(
    Files?.map(({ Kind, Path }) => `${relative(dataDir, Path)}: ${Kind}`),
    [
      'host_volume_plugins: configuration',
      'host_volume_plugins/lvm: configuration',
      'operator-token: secret',
      'audit/signing-key.pem: secret',
      'catalog: state',
      'resolvers: state',
      'elsewhere: state',
    ],
  );
});

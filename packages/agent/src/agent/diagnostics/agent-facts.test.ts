// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AgentTlsStatus, make } from '@serai/api';
import { seededRandom } from '#base';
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

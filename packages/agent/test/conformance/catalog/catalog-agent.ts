// SPDX-License-Identifier: MPL-2.0
// A test agent that serves Consul's API on a free port.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Agent } from '#agent';
import { Secret } from '#base';
import { defaultDnsSettings } from '#consul';
import { freePorts } from '#testing';
import { testAgentOptions, testServerOptions } from '../../../src/testing/agent-options.ts';

export interface CatalogAgentUnderTest {
  readonly url: string;
  readonly agent: Agent;
  readonly dnsPort: number;
}

/** @param secret the secret of a management token; if omitted, ACLs are disabled */
export async function catalogAgent(
  t: TestContext,
  secret?: string,
  { regionAcls = false, allowByDefault = false } = {},
): Promise<CatalogAgentUnderTest> {
  const directory = mkdtempSync(join(tmpdir(), 'catalog-'));
  // The agent writes once more during shutdown, so stop it before removing the directory.
  t.after(async () => {
    await agent.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const [port = 0, dnsPort = 0] = await freePorts(2);
  const token = secret === undefined ? null : new Secret(secret);
  const options = testAgentOptions(directory, {
    name: 'box',
    client: null,
    server: testServerOptions({
      name: 'box',
      catalog: true,
      acl: { ...testServerOptions({}).acl, enabled: regionAcls },
      catalogAcl: {
        enabled: token !== null,
        allowByDefault,
        datacenter: 'dc1',
        initialManagement: token,
        resetFile: join(directory, 'reset'),
      },
    }),
    catalog: {
      http: [{ host: '127.0.0.1', port }],
      https: [],
      datacenter: 'dc1',
      address: '127.0.0.1',
      meta: {},
      scripts: false,
      localScripts: false,
      taskDns: false,
      access: { blocked: [], writers: [] },
      dns: {
        listeners: [{ host: '127.0.0.1', port: dnsPort }],
        settings: defaultDnsSettings,
        recursors: { addresses: [], timeoutMs: 1_000, strategy: 'sequential' },
        clients: [],
        ratePerAddress: 0,
      },
      tokens: {},
      persistTokens: false,
      downPolicy: 'extend-cache',
    },
  });
  const agent = new Agent(options, () => {});
  await agent.start();
  const url = `http://127.0.0.1:${port}`;
  // The agent appears in the catalog shortly after its server becomes the leader.
  for (let i = 0; i < 100; i++) {
    const headers = secret === undefined ? {} : { 'X-Consul-Token': secret };
    const answer = await fetch(`${url}/v1/catalog/service/consul`, { headers });
    const nodes = answer.ok ? ((await answer.json()) as unknown[]) : [];
    if (nodes.length > 0) break;
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { url, agent, dnsPort };
}

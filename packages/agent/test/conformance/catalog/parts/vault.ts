// SPDX-License-Identifier: MPL-2.0
// Two Vault nodes store their data in the catalog. One becomes active, and the other takes over when it is killed.

import assert from 'node:assert/strict';
import { assertNoDenials, becomes, GuideCluster, guideBlocks } from './guide-cluster.ts';
import type { Part } from './part.ts';
import { condaProgram } from './programs.ts';

const first = '127.0.0.2';
const second = '127.0.0.3';

export const vault: Part = {
  name: 'Vault with two nodes becomes active and fails over',
  id: 'vault',
  limitMs: 15 * 60_000,
  run: async (context) => {
    const cluster = await GuideCluster.up(context, await condaProgram('vault', 'vault=2.0.1'));
    const [setup, start] = guideBlocks('Vault');
    await cluster.run(setup);
    await cluster.run(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=vault \\
      -addext subjectAltName=IP:${first},IP:${second} -keyout vault-key.pem -out vault.pem`);
    const api = (ip: string, path: string, options = ''): Promise<string> =>
      cluster.run(`curl -sS --fail-with-body --cacert vault.pem ${options} https://${ip}:8200/v1/${path}`);
    const startNode = async (ip: string) => {
      await cluster.run(`mkdir ${ip}; cp vault.token vault.pem vault-key.pem ${ip}`);
      const node = cluster.start(start, { cwd: ip, env: { IP: ip } });
      await becomes(node, async () => JSON.parse(await api(ip, 'sys/seal-status')).sealed, true);
      return node;
    };
    const tagged = async (tag: string): Promise<string[]> => {
      type Instance = { readonly Service: { readonly Address: string } };
      const found = await cluster.catalog<Instance[]>(`health/service/vault?passing&tag=${tag}`);
      return found.map(({ Service }) => Service.Address);
    };

    const one = await startNode(first);
    const init = await api(first, 'sys/init', `-d '{"secret_shares":1,"secret_threshold":1}'`);
    const { keys, root_token: rootToken } = JSON.parse(init) as { keys: string[]; root_token: string };
    const unseal = (ip: string): Promise<string> => api(ip, 'sys/unseal', `-d '{"key":"${keys[0]}"}'`);
    const asRoot = `-H 'X-Vault-Token: ${rootToken}'`;
    await unseal(first);
    await becomes(one, () => tagged('active'), [first]);
    const two = await startNode(second);
    await unseal(second);
    await becomes(two, () => tagged('standby'), [second]);
    await api(first, 'sys/mounts/secret', `${asRoot} -d '{"type":"kv"}'`);
    await api(first, 'secret/db', `${asRoot} -d '{"password":"kept"}'`);
    assert.doesNotMatch(one.stderr, /leadership lost/);

    await one.stop('SIGKILL');
    const killedMs = performance.now();
    await becomes(two, () => tagged('active'), [second]);
    context.tell(`the standby took over after ${Math.round((performance.now() - killedMs) / 1_000)} s`);
    await becomes(two, async () => JSON.parse(await api(second, 'secret/db', asRoot)).data, {
      password: 'kept',
    });
    for (const node of [one, two]) assertNoDenials(node);
    await cluster.assertDenied('vault.token', 'GET kv/other');
  },
};

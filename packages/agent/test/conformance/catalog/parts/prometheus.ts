// SPDX-License-Identifier: MPL-2.0
// Prometheus discovers a job's instances with their metadata, and follows them.

import { assertNoDenials, becomes, GuideCluster, guideBlocks } from './guide-cluster.ts';
import type { Part } from './part.ts';
import { condaProgram } from './programs.ts';

interface Targets {
  readonly data: { readonly activeTargets: readonly { readonly labels: Readonly<Record<string, string>> }[] };
}

export const prometheus: Part = {
  name: 'Prometheus follows instances and gets their metadata as labels',
  id: 'prometheus',
  limitMs: 10 * 60_000,
  run: async (context) => {
    // Debian's build has no Consul service discovery.
    const cluster = await GuideCluster.up(context, await condaProgram('prometheus', 'prometheus=2.34.0'));
    const [setup, start] = guideBlocks('Prometheus');
    await cluster.run(setup);
    const program = cluster.start(start);
    const targets = async (job: string): Promise<string[]> => {
      const { data } = JSON.parse(await cluster.run('curl -sSf 127.0.0.1:9090/api/v1/targets')) as Targets;
      const own = data.activeTargets.filter(({ labels }) => labels['job'] === job);
      return own.map(({ labels }) => `${labels['instance']} ${labels['team']}`).sort();
    };
    const follows = async (count: number): Promise<void> => {
      await becomes(program, async () => (await cluster.shopAddresses()).length, count);
      const expected = (await cluster.shopAddresses()).map((address) => `${address} checkout`);
      await becomes(program, () => targets('shop'), expected);
    };
    await cluster.deployShop();
    await follows(2);
    await cluster.deployShop({ namespace: 'dev', count: 1 });
    await becomes(program, async () => (await targets('shop_ns_dev')).length, 1);
    await cluster.deployShop({ version: 'two', count: 1 });
    await follows(1);
    assertNoDenials(program);
    await cluster.assertDenied('prometheus.token', 'GET kv/other', 'GET agent/self');
  },
};

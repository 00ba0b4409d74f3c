// SPDX-License-Identifier: MPL-2.0
// Restarts the servers of a region with a large state, all of which they must load.

import { randomBytes } from 'node:crypto';
import type { Cluster } from '../../stage/cluster.ts';
import type { Fault } from './fault.ts';

/** 100 MB in total. A variable holds at most 64 KiB. */
const variables = 1_700;
const itemBytes = 60_000;
const atOnce = 20;

async function fill({ cluster }: { readonly cluster: Cluster }): Promise<void> {
  const { api } = cluster;
  const known = await api.get<readonly unknown[]>('/v1/vars?prefix=large/');
  for (let from = known.length; from < variables; from += atOnce) {
    const paths = Array.from({ length: Math.min(atOnce, variables - from) }, (_, i) => `large/${from + i}`);
    // Use random data, because compression would otherwise shrink the state.
    const write = (Path: string): Promise<unknown> =>
      api.put(`/v1/var/${Path}`, { Path, Items: { text: randomBytes(itemBytes / 2).toString('hex') } });
    await Promise.all(paths.map(write));
  }
}

export const largeState: readonly Fault[] = [
  {
    name: 'large',
    what: 'state of 100 MB, all servers restarted',
    part: 0.1,
    prepare: fill,
    run: async ({ cluster: { servers } }) => {
      await Promise.all(servers.map((server) => server.stopAgent()));
      await Promise.all(servers.map((server) => server.start()));
      return () => {};
    },
  },
];

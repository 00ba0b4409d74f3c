// SPDX-License-Identifier: MPL-2.0
// Planned operations under load: restarts and key rotations.

import assert from 'node:assert/strict';
import { eventually } from '../../../stage/program.ts';
import type { Cluster } from '../../stage/cluster.ts';
import type { Host } from '../../stage/host.ts';
import { jobText } from '../../stage/job-text.ts';
import { allServe, type Fault, writableMs } from './fault.ts';

interface Keys {
  readonly Keys: Readonly<Record<string, number>>;
  readonly PrimaryKeys: Readonly<Record<string, number>>;
}

async function restartEach(cluster: Cluster): Promise<void> {
  for (const server of cluster.servers) {
    await server.stopAgent();
    await server.start();
    await allServe(cluster);
  }
}

/** Returns the server that this client uses, which is the first in its list. It may also have connections to others. */
export async function serverOf(client: Host, servers: readonly Host[]): Promise<Host | undefined> {
  const { stdout } = await client.serai(['agent-info']);
  const first = /known_servers = ([^,\s]+)/.exec(stdout)?.[1];
  return servers.find(({ address }) => first === `${address}:4647`);
}

export const restarts: readonly Fault[] = [
  {
    name: 'restart',
    what: 'all servers restarted one after another, as for an upgrade',
    part: 0.1,
    run: async ({ cluster }) => {
      await restartEach(cluster);
      return () => {};
    },
  },
  {
    name: 'keys',
    what: 'the same while the key of the gossip is replaced again and again',
    part: 0.1,
    run: async ({ cluster }) => {
      const over = new AbortController();
      const restarted = restartEach(cluster).finally(() => over.abort());
      // A rotation stops partway if a server is down, and the next rotation continues it.
      while (!over.signal.aborted)
        await cluster.server.serai('operator gossip keyring rotate').catch(() => {});
      await restarted;
      await eventually('a rotation comes to its end', writableMs, async () => {
        await cluster.server.ok('operator gossip keyring rotate');
        return true;
      });
      const { Keys, PrimaryKeys } = await cluster.api.get<Keys>('/v1/agent/keyring/list');
      const count = cluster.servers.length;
      assert.deepEqual([Object.values(Keys), Object.values(PrimaryKeys)], [[count], [count]]);
      return () => {};
    },
  },
  {
    name: 'move',
    what: 'the server that a client talks to is cut off: the client moves to another one',
    part: 0.1,
    run: async ({ cluster }) => {
      const client = cluster.client(1);
      const before = await eventually('the client talks to a server', writableMs, () =>
        serverOf(client, cluster.servers),
      );
      before.cut();
      const others = cluster.servers.filter((each) => each !== before);
      await eventually('it talks to another one', writableMs, () => serverOf(client, others));
      // The client must both receive new allocations and report their status.
      const api = cluster.apis[cluster.servers.indexOf(others[0] ?? before)] ?? cluster.api;
      await others[0]?.ok(['job', 'run', '-detach', cluster.write('moved', jobText('moved'))]);
      await eventually('it starts what is new', writableMs, async () => {
        const allocs =
          await api.get<readonly { readonly ClientStatus: string }[]>('/v1/job/moved/allocations');
        return allocs.some(({ ClientStatus }) => ClientStatus === 'running') ? true : undefined;
      });
      await api.delete('/v1/job/moved?purge=true');
      return () => before.heal();
    },
  },
];

// SPDX-License-Identifier: MPL-2.0
// Defines a fault and the environment that it is injected into.

import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../stage/program.ts';
import type { Cluster } from '../../stage/cluster.ts';
import type { Host } from '../../stage/host.ts';
import type { RegisterUsers } from '../../stage/registers.ts';
import type { Truth } from '../../stage/truth.ts';

/** The maximum time for a region to accept writes again, in milliseconds. */
export const writableMs = 90_000;

/** The time to wait for a leadership transfer to complete, in milliseconds. */
const transferMs = 5_000;

export interface Scene {
  /** The current leader. */
  readonly leader: Host;
  readonly cluster: Cluster;
  readonly truth: Truth;
  readonly users: RegisterUsers;
  /** Reports a time in milliseconds for the table to show instead of the longest time without an acknowledged write. */
  readonly took: (ms: number) => void;
}

/** What a fault's time in the table measures. */
export const silence = 'no write answered for';
export const newWork = 'new task runs after';

export interface Fault {
  /** The name that selects the fault with `--only`. */
  readonly name: string;
  readonly what: string;
  /** The fraction of `--size` to run. */
  readonly part: number;
  /** Establishes the fault's preconditions. This is not part of the measured time. */
  readonly prepare?: (on: Pick<Scene, 'cluster'>) => Promise<void>;
  /** The metric that the table shows. Defaults to `silence`. */
  readonly shows?: typeof newWork;
  /** Injects the fault, and returns a function that reverts it. */
  readonly run: (on: Scene) => Promise<() => unknown>;
}

/** Makes this server the leader. */
export async function lead(server: Host, cluster: Cluster): Promise<void> {
  const { Servers } = await cluster.api.get<{
    readonly Servers: readonly { readonly ID: string; readonly Address: string }[];
  }>('/v1/operator/raft/configuration');
  const id = Servers.find(({ Address }) => Address.startsWith(`${server.address}:`))?.ID ?? '';
  // After a fault, the server's etcd may still be starting, and the other members don't wait for it.
  await eventually(`${server.name} leads`, writableMs, async () => {
    if ((await cluster.leader(writableMs)) === server) return true;
    await cluster.api.put(`/v1/operator/raft/transfer-leadership?id=${id}`);
    await sleep(transferMs);
    return undefined;
  });
}

/** Waits until every server responds, knows all of its peers, and has a working etcd, so that two faults don't overlap. */
export async function allServe(cluster: Cluster): Promise<void> {
  for (const [i, api] of cluster.apis.entries())
    await eventually(`server ${i + 1} is there again`, writableMs, async () => {
      const peers = await api.get<readonly string[]>('/v1/status/peers');
      await api.get('/v1/jobs');
      // The users keep writing, and a server's index advances only through its own etcd.
      const before = await appliedIndex(api);
      await sleep(200);
      if ((await appliedIndex(api)) === before) return undefined;
      return peers.length === cluster.servers.length ? true : undefined;
    });
}

async function appliedIndex(api: Cluster['api']): Promise<string> {
  const { stats } = await api.get<{ stats: { raft: { applied_index: string } } }>('/v1/agent/self');
  return stats.raft.applied_index;
}

// SPDX-License-Identifier: MPL-2.0
// A client loses the server that it is connected to, with default connection timeouts and a shorter heartbeat grace
// period. It must fail over to another server before it misses a heartbeat.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../stage/program.ts';
import type { Api } from '../../stage/api.ts';
import type { Cluster } from '../../stage/cluster.ts';
import type { Host } from '../../stage/host.ts';
import { jobText } from '../../stage/job-text.ts';
import { type Fault, lead, newWork, type Scene, writableMs } from './fault.ts';
import { serverOf } from './restarts.ts';

/** Longer than the heartbeat TTL plus the grace period. In milliseconds. */
const awayMs = 8_000;
/**
 * The time for etcd's leadership to follow the region's, in milliseconds. Any earlier, writes would wait for a new etcd
 * leader.
 */
const followsMs = 6_000;

interface Node {
  readonly Status: string;
  readonly Events: readonly { readonly Message: string }[];
}

/** Ensures that the client's server is a follower. Returns it, and the API of another server that stays available. */
async function followerOf(client: Host, { cluster, leader }: Scene): Promise<{ lost: Host; api: Api }> {
  const lost = await eventually('the client talks to a server', writableMs, () =>
    serverOf(client, cluster.servers),
  );
  const other = cluster.servers.find((each) => each !== lost && each !== leader);
  if (lost === leader && other) {
    await eventually('another server leads', writableMs, async () => {
      // A server that has just restarted can't become the leader yet.
      await lead(other, cluster);
      return true;
    });
    await sleep(followsMs);
  }
  const api = cluster.apis.find((_, i) => cluster.servers[i] !== lost);
  assert.ok(api);
  return { lost, api };
}

/** Registers a job, and returns the milliseconds until it runs. */
async function newWorkMs(cluster: Cluster, api: Api): Promise<number> {
  const sinceMs = performance.now();
  const JobHCL = jobText('late');
  const Job = await api.put('/v1/jobs/parse', { JobHCL, Canonicalize: true });
  await api.put('/v1/jobs', { Job });
  await eventually('the client takes new work', writableMs, async () => {
    const allocs = await api.get<readonly { readonly ClientStatus: string }[]>('/v1/job/late/allocations');
    return allocs.some(({ ClientStatus }) => ClientStatus === 'running') ? true : undefined;
  });
  const tookMs = performance.now() - sinceMs;
  await api.delete('/v1/job/late?purge=true');
  assert.ok(cluster.client(1).agentRuns);
  return tookMs;
}

/** Asserts that the client was never considered down. */
async function neverMissed(cluster: Cluster, api: Api): Promise<void> {
  const { ID } = await cluster.node(cluster.client(1)).catch(async () => {
    const [node] = await api.get<readonly { readonly ID: string }[]>('/v1/nodes');
    assert.ok(node);
    return node;
  });
  const { Status, Events } = await api.get<Node>(`/v1/node/${ID}`);
  const missed = Events.filter(({ Message }) => Message.includes('heartbeat missed'));
  assert.deepEqual([Status, missed], ['ready', []], 'the client was taken for lost');
}

async function lose(on: Scene, away: (server: Host) => Promise<void> | void): Promise<Host> {
  const { lost, api } = await followerOf(on.cluster.client(1), on);
  const sinceMs = performance.now();
  await away(lost);
  on.took(await newWorkMs(on.cluster, api));
  await sleep(Math.max(0, awayMs - (performance.now() - sinceMs)));
  await neverMissed(on.cluster, api);
  return lost;
}

export const clientServerFaults: readonly Fault[] = [
  {
    name: 'follower',
    what: 'the follower that a client talks to loses its cable',
    part: 1,
    shows: newWork,
    run: async (on) => {
      const lost = await lose(on, (server) => server.cut());
      return () => lost.heal();
    },
  },
  {
    name: 'power',
    what: 'the follower that a client talks to loses its power',
    part: 0.4,
    shows: newWork,
    run: async (on) => {
      const lost = await lose(on, (server) => server.powerOff());
      return () => lost.start();
    },
  },
  {
    name: 'stop',
    what: 'the server that a client talks to is stopped, and started again',
    part: 0.4,
    shows: newWork,
    run: async (on) => {
      const lost = await lose(on, async (server) => {
        await server.stopAgent();
      });
      return () => lost.start();
    },
  },
];

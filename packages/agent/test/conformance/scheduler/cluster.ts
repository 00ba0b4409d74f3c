// SPDX-License-Identifier: MPL-2.0
// The server under comparison, and Serai's side of it: a real server and HTTP API in this process, on virtual time.

import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { systemClock } from '#base';
import type { RpcCaller } from '#rpc';
import { FakeVault, memoryServerOptions, TestCluster, testHttp } from '#testing';
import type { VaultClusterOptions } from '#vault';

/** A response of the HTTP API. `value` is null unless the status is 200. */
export interface Response<T> {
  readonly status: number;
  readonly text: string;
  readonly value: T | null;
}

/** One server, Nomad or Serai. */
export interface Cluster {
  /** Sends a request such as `GET jobs` to the HTTP API. */
  readonly http: <T>(line: string, body?: unknown) => Promise<Response<T>>;
  readonly rpc: Pick<RpcCaller, 'call'>;
  readonly nowMs: () => number;
  /** Resolves when the server has nothing left to do until a node reports. */
  readonly idle: () => Promise<void>;
}

/** Returns the `http` function for an API on a loopback port. */
export function httpOn(port: number): Cluster['http'] {
  const agent = new Agent({ keepAlive: true, maxSockets: 8 });
  return (line, body) =>
    new Promise((resolve, reject) => {
      const [method, path] = line.split(' ');
      request({ agent, host: '127.0.0.1', port, method, path: `/v1/${path}` }, (response) => {
        const status = response.statusCode ?? 0;
        text(response).then(
          (all) => resolve({ status, text: all, value: status === 200 ? JSON.parse(all || 'null') : null }),
          reject,
        );
      })
        .on('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
}

const vault: VaultClusterOptions = {
  name: 'default',
  server: { address: '', namespace: '', tls: { serverName: '', skipVerify: false } },
  auth: {
    kind: 'identity',
    identity: { audience: ['vault.io'], ttlMs: 3_600_000, env: false, file: false, extraClaims: {} },
  },
};

/** Starts a Serai server that stops with the test. Simulated nodes send no heartbeats, so none expires. */
export async function seraiCluster(t: TestContext): Promise<Cluster> {
  const heartbeat = { ...memoryServerOptions.heartbeat, minTtlMs: 86_400_000 };
  const cluster = await TestCluster.start(t, {
    options: { heartbeat, catalog: true, vaults: [vault] },
    dependencies: {
      connectVault: () => new FakeVault(systemClock),
      allocLimits: { written: 100_000, decoded: 100_000 },
    },
  });
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const idle = async (): Promise<void> => {
    for (let index = -1; index !== cluster.state.index; ) {
      index = cluster.state.index;
      await cluster.advance(2_000, 1_000);
    }
  };
  return { http: httpOn(port), rpc: cluster.rpc, nowMs: () => cluster.clock.nowMs(), idle };
}

/** Maps the items, a few at a time. */
export async function mapLimited<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const queue = items.entries();
  const worker = async (): Promise<void> => {
    for (const [at, item] of queue) results[at] = await work(item);
  };
  await Promise.all(Array.from({ length: 8 }, worker));
  return results;
}

// SPDX-License-Identifier: MPL-2.0
// A complete server on the memory engine and a free loopback port, without a client.

import { nullLogger, nullMetrics, Secret, systemClock, systemRandom } from '#base';
import { MemoryEngine } from '#engine';
import {
  defaultEvalBrokerOptions,
  type KeyringOptions,
  noAcls,
  Server,
  type ServerDependencies,
  type ServerOptions,
} from '#server';

const second = 1_000;
const hour = 3_600 * second;

/** Keyring options with a fixed sealing key, so that one test server can restore another's snapshot. */
export const testKeyring: KeyringOptions = {
  wrapping: { kind: 'given', keys: new Secret(Buffer.alloc(32, 7).toString('base64')) },
  rsa: false,
  rotationThresholdMs: 720 * hour,
  gcIntervalMs: 600 * second,
  gcThresholdMs: hour,
  issuer: '',
};

/** The default options of a test server that keeps its state in memory and listens on a free loopback port. */
export const memoryServerOptions: ServerOptions = {
  region: 'global',
  datacenter: 'dc1',
  name: 'test',
  serverId: '11111111-1111-4111-8111-111111111111',
  rpcBind: { host: '127.0.0.1', port: 0 },
  rpcAdvertise: { host: '127.0.0.1', port: 0 },
  serfAdvertise: { host: '127.0.0.1', port: 4648 },
  version: { serai: '1.0.0', nomad: '1.6.5' },
  numSchedulers: 1,
  enabledSchedulers: ['service', 'batch', 'system', 'sysbatch', '_core'],
  jobMaxPriority: 100,
  jobDefaultPriority: 50,
  jobMaxSourceBytes: 1_000_000,
  jobTrackedVersions: 6,
  jobMaxCount: 50_000,
  heartbeat: { minTtlMs: 10 * second, maxPerSecond: 50, graceMs: 10 * second, failoverTtlMs: 300 * second },
  evalBroker: defaultEvalBrokerOptions,
  gc: {
    intervalMs: hour,
    jobThresholdMs: 4 * hour,
    evalThresholdMs: hour,
    batchEvalThresholdMs: 24 * hour,
    deploymentThresholdMs: hour,
    nodeThresholdMs: 24 * hour,
    csiClaimIntervalMs: 300_000,
    csiClaimThresholdMs: 300_000,
  },
  events: { enabled: true, bufferSize: 100 },
  acl: noAcls,
  search: { fuzzyEnabled: true, limitQuery: 20, limitResults: 100, minTermLength: 2 },
  limits: { handshakeTimeoutMs: 60 * second, maxConnsPerClient: 100 },
  keyring: testKeyring,
};

/** Creates a test server that keeps its cluster state in memory. The caller starts it. */
export function memoryServer(
  overrides: {
    readonly options?: Partial<ServerOptions>;
    readonly dependencies?: Partial<ServerDependencies>;
  } = {},
): Server {
  return new Server(
    { ...memoryServerOptions, ...overrides.options },
    {
      engine: new MemoryEngine(),
      clock: systemClock,
      random: systemRandom,
      log: nullLogger,
      metrics: nullMetrics,
      // Reveals code that expects two reads of an allocation to return the same object.
      allocLimits: { written: 2, decoded: 1 },
      ...overrides.dependencies,
    },
  );
}

// SPDX-License-Identifier: MPL-2.0
// Agent options for tests: a combined server and client on free ports, with all files in one directory.

import { join } from 'node:path';
import type { AgentOptions } from '#agent';
import { noTls } from '#certs';
import { clientDefaults } from '#client';
import { defaultEvalBrokerOptions, noAcls, type ServerOptions } from '#server';
import { testKeyring } from './memory-server.ts';

const version = { serai: '1.0.0-test', nomad: '1.6.5' };

/** Returns server options for tests, on a free loopback port and without ACLs. */
export function testServerOptions(overrides: Partial<ServerOptions> = {}): ServerOptions {
  const local = { host: '127.0.0.1', port: 0 };
  return {
    region: 'global',
    datacenter: 'dc1',
    name: 'test',
    serverId: '00000000-0000-4000-8000-000000000001',
    rpcBind: local,
    rpcAdvertise: local,
    serfAdvertise: local,
    version,
    numSchedulers: 2,
    enabledSchedulers: ['service', 'batch', 'system', 'sysbatch'],
    jobMaxPriority: 100,
    jobDefaultPriority: 50,
    jobMaxSourceBytes: 1024 * 1024,
    jobTrackedVersions: 6,
    jobMaxCount: 50_000,
    heartbeat: { minTtlMs: 10_000, maxPerSecond: 50, graceMs: 10_000, failoverTtlMs: 300_000 },
    evalBroker: defaultEvalBrokerOptions,
    gc: {
      intervalMs: 300_000,
      jobThresholdMs: 14_400_000,
      evalThresholdMs: 3_600_000,
      batchEvalThresholdMs: 86_400_000,
      deploymentThresholdMs: 3_600_000,
      nodeThresholdMs: 86_400_000,
      csiClaimIntervalMs: 300_000,
      csiClaimThresholdMs: 300_000,
    },
    events: { enabled: true, bufferSize: 100 },
    acl: noAcls,
    search: { fuzzyEnabled: true, limitQuery: 20, limitResults: 100, minTermLength: 2 },
    limits: { handshakeTimeoutMs: 5_000, maxConnsPerClient: 100 },
    keyring: testKeyring,
    ...overrides,
  };
}

/** Returns options for a combined test agent that kills its tasks when it stops. `directory` must exist and belong to the test. */
export function testAgentOptions(directory: string, overrides: Partial<AgentOptions> = {}): AgentOptions {
  return {
    state: { kind: 'embedded' },
    name: 'test',
    region: 'global',
    datacenter: 'dc1',
    dataDir: join(directory, 'data'),
    tls: noTls,
    temporaryData: false,
    debug: false,
    dev: true,
    server: testServerOptions(),
    gossip: {
      bind: { host: '127.0.0.1', port: 0 },
      advertise: { host: '127.0.0.1', port: 0 },
      key: null,
      join: { startJoin: [], retryJoin: [], retryMax: 0, retryIntervalMs: 30_000 },
      expect: 1,
      rejoinAfterLeave: false,
    },
    client: {
      ...clientDefaults,
      nodeName: 'test',
      version: version.serai,
      httpAddr: '127.0.0.1:0',
      stateDir: join(directory, 'data/client'),
      allocDir: join(directory, 'data/alloc'),
      networkInterface: 'lo',
      devMode: true,
      destroyAllocsOnStop: true,
    },
    leaveOn: { interrupt: false, terminate: false },
    rpc: { yamux: {}, dialTimeoutMs: 10_000 },
    servers: [],
    drivers: {
      plugins: {
        raw_exec: { enabled: true },
        mock_driver: { enabled: true },
        // never the daemon of the machine that tests run on
        docker: { endpoint: 'unix:///nonexistent/docker.sock' },
      },
    },
    artifacts: {
      limits: { downloadBytes: 1e9, unpackedBytes: 1e9, files: 4096 },
      timeouts: { httpMs: 60_000, gitMs: 60_000, s3Ms: 60_000 },
      isolated: true,
      extraPaths: [],
      env: {},
      inspect: true,
    },
    acl: { enabled: false, ttlMs: 30_000 },
    http: { addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global' },
    log: { level: 'info', json: false, file: '', rotateBytes: 0, rotateMs: 0, maxFiles: 0 },
    audit: null,
    telemetry: { childJobs: true, prometheus: true, hostLabel: 'test', intervalMs: 10_000 },
    version,
    redactedConfig: {},
    ...overrides,
  };
}

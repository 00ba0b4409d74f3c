// SPDX-License-Identifier: MPL-2.0
// Chooses the region's storage engine from the configuration and the contents of the data directory.

import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { AppError, type Clock, type Logger, type Metrics, type Random, splitHostPort } from '#base';
import type { CompiledConfig } from '#config';
import {
  type EngineOptions,
  embeddedDirectory,
  managedDirectory,
  type OpenedEngine,
  openEngine,
  type TunnelPeers,
} from '#engine';
import { hasLostState } from '#membership';
import { readEtcdPeerCertificate, type TlsStore } from '#pki';

/** The number of servers from which etcd is the default engine. */
const etcdFrom = 2;

/**
 * Chooses the storage engine from the configuration. If none is configured, the existing one is kept.
 * @throws AppError `invalid` for contradictory settings
 */
export function engineOptions(config: CompiledConfig, dataDir: string): EngineOptions {
  const { state, bootstrapExpect } = config.server;
  const isExternal = state.endpoints.length > 0;
  const { startJoin, retryJoin } = config.join.server;
  const several =
    bootstrapExpect >= etcdFrom || (bootstrapExpect === 0 && startJoin.length + retryJoin.length > 0);
  const directory = join(dataDir, 'server');
  const liesInEtcd = existsSync(join(directory, managedDirectory)) || hasLostState(directory);
  const engine =
    state.engine === '' ? (isExternal || several || liesInEtcd ? 'etcd' : 'embedded') : state.engine;
  if (engine === 'embedded') {
    if (isExternal || several) {
      throw new AppError(
        'invalid',
        `server.state.engine = "embedded" is for one server${isExternal ? ', and has no endpoints' : ''}: several servers share their state in etcd`,
      );
    }
    return { kind: 'embedded' };
  }
  return isExternal ? externalEtcdOptions(config) : managedEtcdOptions(config);
}

/** Returns the options of the etcd that the agent runs itself. */
export function managedEtcdOptions(config: CompiledConfig): Extract<EngineOptions, { kind: 'managed' }> {
  const { advertised, peerBind, dev } = config;
  const { state } = config.server;
  const peer = splitHostPort(state.peerAddress === '' ? advertised.rpc : state.peerAddress);
  if (!peer) {
    throw new AppError(
      'invalid',
      `server.state.peer_address: "${state.peerAddress}" is not an address: use host or host:port`,
    );
  }
  const port = state.peerAddress === '' ? state.peerPort : (peer.port ?? state.peerPort);
  return {
    kind: 'managed',
    binary: state.etcdBinary,
    quotaBytes: state.quotaBytes,
    peerUrl: `https://${urlHost(peer.host)}:${port}`,
    listenUrl: `https://${urlHost(peerBind.etcd)}:${state.peerPort}`,
    first: { kind: 'alone' },
    outlivesAgent: !dev,
  };
}

const urlHost = (host: string): string => (host.includes(':') ? `[${host}]` : host);

/** Returns the options for an external etcd cluster. @throws AppError `invalid` for an insecure endpoint */
export function externalEtcdOptions(config: CompiledConfig): EngineOptions {
  const { region } = config;
  const { state } = config.server;
  for (const endpoint of state.endpoints) checkEndpoint(endpoint);
  const { caFile, certFile, keyFile } = state;
  if ((certFile === '') !== (keyFile === '')) {
    throw new AppError('invalid', 'server.state: cert_file and key_file must be set together');
  }
  const read = (path: string): Buffer => readFileSync(resolve(path));
  return {
    kind: 'external',
    endpoints: state.endpoints,
    prefix: state.prefix === '' ? `serai/${region}/` : `${state.prefix.replace(/(?<!\/)\/+$/, '')}/`,
    limits: { operations: state.maxTxnOps, bytes: state.maxRequestSizeBytes },
    // Read for each connection, so that renewed files apply without a restart.
    tls: () => ({
      ...(caFile === '' ? {} : { ca: read(caFile) }),
      ...(certFile === '' ? {} : { cert: read(certFile), key: read(keyFile) }),
    }),
    serverName: state.serverName,
  };
}

/** Requires TLS for remote endpoints, since all state except secrets travels unencrypted. */
function checkEndpoint(endpoint: string): void {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined;
  if (url?.protocol === 'https:') return;
  const isLocal = url?.protocol === 'http:' && ['127.0.0.1', '[::1]', 'localhost'].includes(url.hostname);
  if (isLocal) return;
  throw new AppError(
    'invalid',
    `server.state.endpoints: "${endpoint}" must be https://host:port; plain HTTP is allowed only on loopback`,
  );
}

/** The services needed to start a server's storage engine. */
interface StateEngineDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly tls: TlsStore;
  /** Certificates come from the built-in CA, in `<directory>/pki`. */
  readonly ownCa: boolean;
  readonly tunnelPeers: TunnelPeers;
  /** Returns the `host:port` at which another server says that its etcd is reached. */
  readonly locatePeer: (serverId: string) => string | undefined;
}

/** Creates the storage engine, and starts its managed etcd if it has one. The server opens and closes the engine. */
export async function startStateEngine(
  options: EngineOptions,
  location: { readonly region: string; readonly serverId: string; readonly directory: string },
  dependencies: StateEngineDependencies,
): Promise<OpenedEngine> {
  refuseOtherState(options, location.directory);
  const { tls, clock, ownCa } = dependencies;
  const forPeers = () =>
    ownCa ? readEtcdPeerCertificate(join(location.directory, 'pki'), clock.nowMs()) : undefined;
  const opened = await openEngine(options, location, {
    ...dependencies,
    certificate: () => forPeers() ?? tls.current?.material,
  });
  if (options.kind === 'external') await refuseEmptyExternalState(opened, location.directory);
  const { managed } = opened;
  if (managed) tls.onReplace(() => managed.certificateChanged());
  return opened;
}

/** Prevents a configuration change from starting the server with an empty state. */
function refuseOtherState(options: EngineOptions, directory: string): void {
  const has = (name: string): boolean => existsSync(join(directory, name));
  if (
    options.kind === 'embedded' ? !has(managedDirectory) || has(embeddedDirectory) : !has(embeddedDirectory)
  )
    return;
  if (options.kind === 'external') {
    throw new AppError(
      'invalid',
      `the state of this server is in the embedded engine ("${directory}"), and the configuration asks for an external etcd: remove server.state.endpoints, or see "Migrate between engines" in docs/guides/state.md`,
    );
  }
  const [there, asked] = options.kind === 'embedded' ? ['etcd', 'embedded'] : ['embedded', 'etcd'];
  throw new AppError(
    'invalid',
    `the state of this server is in the ${there} engine ("${directory}"), and the configuration asks for ${asked}: move it with "serai server migrate-state -to=${asked}", or set server.state.engine = "${there}"`,
  );
}

/** A managed etcd's directory may be left from a completed move, so it matters only if the external etcd has no state. */
async function refuseEmptyExternalState({ engine }: OpenedEngine, directory: string): Promise<void> {
  const own = join(directory, managedDirectory);
  if (!existsSync(own)) return;
  try {
    if ((await engine.open()).index > 0) return;
    throw new AppError(
      'invalid',
      `the state of this server is in its own etcd ("${own}"), and the external etcd has none: remove server.state.endpoints, or see "Migrate between engines" in docs/guides/state.md`,
    );
  } catch (error) {
    await engine.close();
    throw error;
  }
}

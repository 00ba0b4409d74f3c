// SPDX-License-Identifier: MPL-2.0
// Creates the configured storage engine.

import { join } from 'node:path';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { AppError, type Clock, type Logger, type Metrics, type Random } from '#base';
import type { Engine } from './contract.ts';
import { EmbeddedEngine } from './embedded/embedded-engine.ts';
import { readIdleEtcdState, type StoredState } from './etcd/database/stored-state.ts';
import { EtcdEngine } from './etcd/etcd-engine.ts';
import { managedFiles, type PeerCertificate } from './etcd/managed/etcd-arguments.ts';
import type { EtcdBootstrap } from './etcd/managed/first-member.ts';
import { ManagedEtcd } from './etcd/managed/managed-etcd.ts';
import { isOnlyEtcdMember, readEtcdMembership } from './etcd/managed/member-file.ts';
import type { TunnelPeers } from './etcd/managed/tunneled-peers.ts';
import { managedRequestLimits, type RequestLimits } from './etcd/request-limits.ts';

/** The choice and settings of a storage engine: embedded, an etcd that the agent manages, or an external etcd. */
export type EngineOptions =
  | { readonly kind: 'embedded' }
  | {
      readonly kind: 'managed';
      /** The name or path of the etcd binary. */
      readonly binary: string;
      readonly quotaBytes: number;
      /** The `https://host:port` at which peers reach it, or `unix://host:port` if tunneled. */
      readonly peerUrl: string;
      /** The `https://ip:port` on which it listens for peers. */
      readonly listenUrl: string;
      readonly first: EtcdBootstrap;
      /** If false, etcd exits whenever the agent does. */
      readonly outlivesAgent: boolean;
    }
  | {
      readonly kind: 'external';
      /** `https://host:port` */
      readonly endpoints: readonly string[];
      /** The key prefix, ending with a slash. */
      readonly prefix: string;
      /** The limits that the etcd was started with. */
      readonly limits: RequestLimits;
      /** Returns PEM contents. If undefined, the system's CAs and no client certificate are used. */
      readonly tls?: () => Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>;
      /** The name to verify; empty for the endpoint's host. */
      readonly serverName: string;
    };

/** The services and callbacks that a storage engine uses. */
interface EngineDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Returns this server's certificate for its etcd peers. */
  readonly certificate: () => PeerCertificate | undefined;
  /** Called when the managed etcd was removed from its cluster, so that this server must rejoin. */
  readonly onRemoved?: () => void;
  /** See `ManagedEtcdDependencies`. */
  readonly tunnelPeers?: TunnelPeers;
  /** See `ManagedEtcdDependencies`. */
  readonly locatePeer?: (name: string) => string | undefined;
}

/** The server that a storage engine belongs to, and its directory. */
interface EngineLocation {
  readonly region: string;
  readonly serverId: string;
  /** The server's directory, in which each engine has its own. */
  readonly directory: string;
}

/** The storage engine that holds a server's state, with the etcd process behind it if the agent runs one. */
export interface OpenedEngine {
  /** The server opens it. Closing it also stops a managed etcd. */
  readonly engine: Engine;
  /** For membership changes and certificate updates. */
  readonly managed?: ManagedEtcd;
}

/**
 * Name of the subdirectory of a server's data directory in which the embedded (single-server) storage engine keeps the
 * server state.
 */
export const embeddedDirectory = 'state';
/** Name of a managed etcd's directory within a server's directory. */
export const managedDirectory = 'etcd';

/**
 * Creates the configured storage engine for a server's state: embedded, an external etcd, or an etcd process that the
 * agent manages, which this starts.
 */
export async function openEngine(
  options: EngineOptions,
  location: EngineLocation,
  dependencies: EngineDependencies,
): Promise<OpenedEngine> {
  if (options.kind === 'embedded') {
    const directory = join(location.directory, embeddedDirectory);
    return { engine: new EmbeddedEngine({ directory }, dependencies) };
  }
  if (options.kind === 'managed') return startManaged(options, location, dependencies);
  const { endpoints, prefix, limits, tls, serverName } = options;
  const context = () => createSecureContext({ minVersion: 'TLSv1.2', ...tls?.() });
  return {
    engine: new EtcdEngine({ endpoints, prefix, limits, tls: { context, serverName } }, dependencies),
  };
}

type ManagedOptions = Extract<EngineOptions, { kind: 'managed' }>;

/** Creates a managed etcd for this server without starting it. */
export function makeManagedEtcd(
  options: ManagedOptions,
  { region, serverId, directory }: EngineLocation,
  dependencies: EngineDependencies,
): ManagedEtcd {
  return new ManagedEtcd(
    {
      ...options,
      directory: join(directory, managedDirectory),
      name: serverId,
      peerName: `server.${region}.nomad`,
    },
    dependencies,
  );
}

async function startManaged(
  options: ManagedOptions,
  location: EngineLocation,
  dependencies: EngineDependencies,
): Promise<OpenedEngine> {
  const managed = makeManagedEtcd(options, location, dependencies);
  await managed.start(options.first);
  const prefix = `serai/${location.region}/`;
  const directory = join(location.directory, managedDirectory);
  const readOwnCopy = async (): Promise<StoredState> => {
    if (
      options.first.kind !== 'alone' ||
      readEtcdMembership(directory) !== 'member' ||
      isOnlyEtcdMember(directory)
    )
      throw new AppError('conflict', 'this server is not returning to other servers');
    return await readIdleEtcdState(join(directory, managedFiles.data, 'member', 'snap', 'db'), prefix);
  };
  const engine = new EtcdEngine(
    { endpoints: [managed.endpoint], prefix, limits: managedRequestLimits },
    { ...dependencies, readOwnCopy, fatalError: managed.unreadable, onClosed: () => managed.stop() },
  );
  managed.colocateLeaderWith({
    leaders: (signal) => engine.leaders(signal),
    isRenewing: (name) => engine.isRenewing(name),
    handOver: () => engine.handOver(),
  });
  return { engine, managed };
}

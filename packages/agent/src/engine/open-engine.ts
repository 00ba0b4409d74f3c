// SPDX-License-Identifier: MPL-2.0
// The state engine that the configuration asks for.

import { join } from 'node:path';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { Clock, Logger, Metrics, Random } from '#base';
import type { Engine } from './contract.ts';
import { EmbeddedEngine } from './embedded/embedded-engine.ts';
import { EtcdEngine } from './etcd/etcd-engine.ts';
import type { CarryPeers } from './etcd/managed/carried-peers.ts';
import { type FirstStart, ManagedEtcd, type PeerCertificate } from './etcd/managed/managed-etcd.ts';
import { managedRequestLimits, type RequestLimits } from './etcd/request-limits.ts';

export type EngineOptions =
  | { readonly kind: 'embedded' }
  | {
      readonly kind: 'managed';
      /** name or path of the program */
      readonly binary: string;
      readonly quotaBytes: number;
      /** `https://host:port` by which peers reach it; `unix://host:port`: through the agents */
      readonly peerUrl: string;
      /** `https://ip:port` on which it listens for them */
      readonly listenUrl: string;
      readonly first: FirstStart;
      /** false: etcd ends with this agent, however that ends */
      readonly outlivesAgent: boolean;
    }
  | {
      readonly kind: 'external';
      /** `https://host:port` */
      readonly endpoints: readonly string[];
      /** of keys; ends with a slash */
      readonly prefix: string;
      /** what that etcd was started with */
      readonly limits: RequestLimits;
      /** PEM texts; undefined: what the system trusts, and no certificate of our own */
      readonly tls?: () => Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>;
      /** instead of the endpoint's host; '' : that */
      readonly serverName: string;
    };

export interface EngineDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** this server's, for its peers */
  readonly certificate: () => PeerCertificate | undefined;
  /** A managed etcd is not a member any more: this server has to join again. */
  readonly onRemoved?: () => void;
  /** See `ManagedEtcdDependencies`. */
  readonly carryPeers?: CarryPeers;
}

export interface EnginePlace {
  readonly region: string;
  readonly serverId: string;
  /** of the server; each engine has a directory of its own in it */
  readonly directory: string;
}

export interface OpenedEngine {
  /** Not opened yet: the server does that. Closing it ends a managed etcd as well. */
  readonly engine: Engine;
  /** the etcd that this agent looks after: for its members and its certificate */
  readonly managed?: ManagedEtcd;
}

export const embeddedDirectory = 'state';
export const managedDirectory = 'etcd';

export async function openEngine(
  options: EngineOptions,
  place: EnginePlace,
  dependencies: EngineDependencies,
): Promise<OpenedEngine> {
  if (options.kind === 'embedded') {
    const directory = join(place.directory, embeddedDirectory);
    return { engine: new EmbeddedEngine({ directory }, dependencies) };
  }
  if (options.kind === 'managed') return startManaged(options, place, dependencies);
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
  { region, serverId, directory }: EnginePlace,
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
  place: EnginePlace,
  dependencies: EngineDependencies,
): Promise<OpenedEngine> {
  const managed = makeManagedEtcd(options, place, dependencies);
  await managed.start(options.first);
  const engine = new EtcdEngine(
    { endpoints: [managed.endpoint], prefix: `serai/${place.region}/`, limits: managedRequestLimits },
    { ...dependencies, hopeless: managed.unreadable, onClosed: () => managed.stop() },
  );
  managed.leadBeside((signal) => engine.leaders(signal));
  return { engine, managed };
}

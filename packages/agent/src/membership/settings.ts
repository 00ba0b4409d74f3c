// SPDX-License-Identifier: MPL-2.0
// Converts the configuration into gossip settings.

import { isLoopbackHost, type Secret, splitHostPort } from '#base';
import { type CompiledConfig, isUnspecified } from '#config';
import type { SwimTiming } from '#gossip';

interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** A server's gossip addresses, key and join settings. */
export interface GossipSettings {
  readonly bind: HostPort;
  /** The address published to other servers. Port 0 means the bound port. */
  readonly advertise: HostPort;
  /** 16, 24 or 32 bytes in base64. If null, the keyring file or a generated key is used. */
  readonly key: Secret | null;
  readonly join: JoinSettings;
  /** `bootstrap_expect`: the number of servers in a new region. */
  readonly expect: number;
  /** Rejoins the known peers even after a graceful leave. */
  readonly rejoinAfterLeave: boolean;
  /** Defaults to the timing of Nomad's servers. */
  readonly timing?: SwimTiming;
}

/** The gossip addresses that a server joins at startup. */
interface JoinSettings {
  /** Joined once. Startup fails if none responds. */
  readonly startJoin: readonly string[];
  /** Retried until one responds. */
  readonly retryJoin: readonly string[];
  /** Maximum number of attempts; 0 for no limit. */
  readonly retryMax: number;
  readonly retryIntervalMs: number;
}

/** Returns whom a server joins. Templates for Nomad often list a single server's own address. */
function joinSettings({ join: { server: join }, server, bind }: CompiledConfig, own: HostPort): JoinSettings {
  const isOwn = (target: string): boolean => {
    const { host = '', port = own.port } = splitHostPort(target) ?? {};
    const address = host === 'localhost' ? '127.0.0.1' : host;
    // Another server may listen on a loopback address that this one is not bound to.
    const isBound = isUnspecified(bind.serf) ? isLoopbackHost(host) : address === bind.serf;
    return port === own.port && (host === own.host || isBound);
  };
  const isAlone = server.bootstrapExpect === 1 && [...join.startJoin, ...join.retryJoin].every(isOwn);
  return isAlone ? { ...join, startJoin: [], retryJoin: [] } : join;
}

/** Extracts a server's gossip settings from the configuration. */
export function gossipSettings(config: CompiledConfig, advertise: HostPort): GossipSettings {
  return {
    bind: { host: config.peerBind.gossip, port: config.ports.serf },
    advertise,
    key: config.gossipKey,
    join: joinSettings(config, advertise),
    expect: config.server.bootstrapExpect,
    rejoinAfterLeave: config.server.rejoinAfterLeave,
  };
}

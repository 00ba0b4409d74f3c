// SPDX-License-Identifier: MPL-2.0
// Converts the configuration into gossip settings.

import type { Secret } from '#base';
import type { CompiledConfig } from '#config';
import type { SwimTiming } from '#gossip';

interface HostPort {
  readonly host: string;
  readonly port: number;
}

export interface GossipSettings {
  readonly bind: HostPort;
  /** what other servers are told; port 0: as bound */
  readonly advertise: HostPort;
  /** base64 of 16, 24 or 32 bytes; null: the keyring's, or a new one */
  readonly key: Secret | null;
  readonly join: JoinSettings;
  /** servers that make up the region; 0 or 1: this one alone */
  readonly expect: number;
  /** also after it said goodbye */
  readonly rejoinAfterLeave: boolean;
  /** left out: as Nomad's servers */
  readonly timing?: SwimTiming;
}

export interface JoinSettings {
  /** once, at the start; it fails when none answers */
  readonly startJoin: readonly string[];
  /** until one answers */
  readonly retryJoin: readonly string[];
  /** attempts; 0: for ever */
  readonly retryMax: number;
  readonly retryIntervalMs: number;
}

export function gossipSettings(config: CompiledConfig, advertise: HostPort): GossipSettings {
  return {
    bind: { host: config.bind.serf, port: config.ports.serf },
    advertise,
    key: config.gossipKey,
    join: config.join.server,
    expect: config.server.bootstrapExpect,
    rejoinAfterLeave: config.server.rejoinAfterLeave,
  };
}

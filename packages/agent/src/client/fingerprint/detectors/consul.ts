// SPDX-License-Identifier: MPL-2.0
// Fingerprints the local Consul agent. It is not dropped during a temporary outage, and services are registered when it
// returns.

import { consulVersion } from '@serai/api';
import type { Fingerprinter } from '../fingerprinter.ts';

/** Interval in milliseconds between fingerprints. */
const consulPollMs = 15_000;

interface Self {
  readonly Config?: {
    readonly Version?: string;
    readonly NodeName?: string;
    readonly Datacenter?: string;
    readonly Server?: boolean;
  };
  readonly DebugConfig?: { readonly ConnectEnabled?: boolean; readonly GRPCPort?: number };
  readonly Member?: { readonly Tags?: Readonly<Record<string, string>> };
}

interface Agent {
  call(method: 'GET', path: string): Promise<unknown>;
}

/** Returns the fingerprinter for the local Consul agent. */
export function consulFingerprinter(consul: Agent): Fingerprinter {
  let found: Readonly<Record<string, string>> = {};
  return {
    name: 'consul',
    periodMs: consulPollMs,
    detect: async () => {
      try {
        found = attributesOf((await consul.call('GET', 'agent/self')) as Self);
      } catch {
        // Keep the last result, and retry in the next period.
      }
      return { attributes: found };
    },
  };
}

/**
 * Advertises the built-in catalog as this node's Consul. Jobs exported from Nomad have a constraint on `consul.version`.
 */
export const catalogFingerprinter: Fingerprinter = {
  name: 'consul',
  periodMs: 0,
  detect: async ({ host, options: { catalog, datacenter, nodeName } }) =>
    catalog
      ? {
          attributes: {
            'consul.version': consulVersion,
            'consul.datacenter': datacenter,
            'consul.builtin': 'true',
            'unique.consul.name': nodeName || host.hostname(),
          },
        }
      : {},
};

function attributesOf({ Config, DebugConfig, Member }: Self): Readonly<Record<string, string>> {
  const all = {
    'consul.version': Config?.Version,
    'consul.datacenter': Config?.Datacenter,
    'consul.server': Config?.Server === undefined ? undefined : String(Config.Server),
    'consul.connect':
      DebugConfig?.ConnectEnabled === undefined ? undefined : String(DebugConfig.ConnectEnabled),
    'consul.grpc': DebugConfig?.GRPCPort === undefined ? undefined : String(DebugConfig.GRPCPort),
    'consul.segment': Member?.Tags?.['segment'],
    'unique.consul.name': Config?.NodeName,
  };
  return Object.fromEntries(
    Object.entries(all).filter((entry): entry is [string, string] => entry[1] !== undefined),
  );
}

// SPDX-License-Identifier: MPL-2.0
// The rows of the cluster network. They outlive what they were leased to, so that an address stays with its last owner
// until another one needs it.

import type { NetworkPath } from '@serai/api';

/** The key of the only row of the cluster network's settings. */
export const networkSettingsKey = 'settings';

/** The cluster network's settings, and how much of its range has been leased. */
export interface NetworkSettingsRow {
  readonly Range: string;
  readonly KeyGeneration: number;
  readonly LeasedBlocks: number;
  readonly LeasedServiceAddresses: number;
}

/** The networks that may reach the API. Without this row, all may. */
export interface ApiLimitRow {
  readonly AllowFrom: readonly string[];
}

/** A node that has joined the cluster network. */
export interface NetworkMemberRow {
  /** The node's ID. */
  readonly ID: string;
  readonly PublicKey: string;
  /** When it reported this key, in Unix milliseconds. Absent in older rows. */
  readonly KeyMs?: number;
  readonly Endpoints: readonly string[];
  /** The `host:port` from which a relay gets its packets, or ''. It differs from the others behind NAT. */
  readonly Observed: string;
  readonly Blocks: readonly string[];
  readonly Relay: boolean;
  readonly Paths: readonly NetworkPath[];
}

/** An address of the cluster network, and the allocation that has or last had it. */
export interface NetworkAddressRow {
  readonly Address: string;
  readonly AllocID: string;
  readonly Namespace: string;
  readonly NodeID: string;
  readonly Networks: readonly string[];
  readonly Services: readonly string[];
  readonly Aliases: readonly string[];
  readonly CreateIndex: number;
}

/** The stable address of a service name or alias in one named network. */
export interface NetworkNameRow {
  readonly Address: string;
  readonly Namespace: string;
  readonly Network: string;
  readonly Name: string;
  /** The job that last used the name. */
  readonly JobID: string;
  readonly ModifyIndex: number;
}

/** Returns the key of a name in the cluster network. */
export const networkNameKey = ({
  Namespace,
  Network,
  Name,
}: Pick<NetworkNameRow, 'Namespace' | 'Network' | 'Name'>): string => `${Namespace}/${Network}/${Name}`;

// SPDX-License-Identifier: MPL-2.0

import type { MachineContact } from '@serai/api';

/** How operators reach a machine. It stays after a removal, so that the machine's disk can still be cleared. */
export interface MachineContactRow extends MachineContact {
  readonly Name: string;
  readonly NodeID: string;
  readonly ServerID: string;
  /** For a server, the IP addresses that it has reported. */
  readonly Hosts: readonly string[];
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

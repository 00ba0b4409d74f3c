// SPDX-License-Identifier: MPL-2.0
// The error for a dropped gossip packet. Drops are counted, and the sender gets no response.

/** Why a gossip packet was dropped. It is the `reason` label of the metric `nomad.gossip.rejected`. */
export type PacketFault =
  | 'size'
  | 'label'
  | 'key'
  | 'replay'
  | 'checksum'
  | 'compression'
  | 'type'
  | 'content'
  | 'limit';

/** An invalid gossip packet or stream message. */
export class PacketError extends Error {
  override readonly name = 'PacketError';
  readonly fault: PacketFault;

  constructor(fault: PacketFault, message: string) {
    super(message);
    this.fault = fault;
  }
}

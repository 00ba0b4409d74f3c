// SPDX-License-Identifier: MPL-2.0
// The error for a dropped gossip packet. Drops are counted, and the sender gets no response.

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

export class PacketError extends Error {
  override readonly name = 'PacketError';
  readonly fault: PacketFault;

  constructor(fault: PacketFault, message: string) {
    super(message);
    this.fault = fault;
  }
}

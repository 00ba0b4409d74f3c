// SPDX-License-Identifier: MPL-2.0
// The addresses at which clouds hand out the node's own credentials. A download runs on the node's network, even for a task
// that has none, and sends the job's headers.

import { BlockList } from 'node:net';

/** The addresses of cloud metadata services, which artifact downloads may not contact. */
export const metadataAddresses = new BlockList();

// Most clouds; Amazon ECS; Amazon EKS; Alibaba Cloud; Azure's WireServer.
for (const address of [
  '169.254.169.254',
  '169.254.170.2',
  '169.254.170.23',
  '100.100.100.200',
  '168.63.129.16',
])
  metadataAddresses.addAddress(address, 'ipv4');
// Amazon EC2; Amazon EKS; Google Cloud; Oracle Cloud.
for (const address of ['fd00:ec2::254', 'fd00:ec2::23', 'fd20:ce::254', 'fd00:c1::a9fe:a9fe'])
  metadataAddresses.addAddress(address, 'ipv6');

// SPDX-License-Identifier: MPL-2.0
// The virtual IP addresses of mesh services, which `<name>.virtual.consul` resolves to. Pure.

import { createHash } from 'node:crypto';

/**
 * Returns the IPv4 address in 240.0.0.0/5 at which tasks with a transparent proxy reach a mesh service. It is a hash of the
 * service's namespace and name, so it never changes and needs no state. Addresses can collide: never authorize by one.
 */
export function meshVirtualAddress(service: {
  readonly namespace: string;
  readonly name: string;
}): Uint8Array {
  const digest = createHash('sha256').update(`${service.namespace}/${service.name}`.toLowerCase()).digest();
  // Some programs reject addresses that end in 0 or 255.
  return Uint8Array.of(
    240 | (digest.readUInt8(0) & 7),
    digest.readUInt8(1),
    digest.readUInt8(2),
    1 + (digest.readUInt32BE(3) % 254),
  );
}

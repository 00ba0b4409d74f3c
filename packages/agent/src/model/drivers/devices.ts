// SPDX-License-Identifier: MPL-2.0
// Matches jobs' device requests with nodes' devices, and tracks which devices are in use. Pure.

import type { AllocatedDeviceResource, Allocation, NodeDeviceResource } from '@serai/api';
import { isClientTerminal } from '../alloc.ts';

type DeviceKind = Pick<NodeDeviceResource, 'Vendor' | 'Type' | 'Name'>;

/** Whether a device matches a requested name, such as `gpu`, `nvidia/gpu` or `nvidia/gpu/Tesla T4`. */
export function matchesDevice(asked: string, { Vendor, Type, Name }: DeviceKind): boolean {
  const [first, second, ...rest] = asked.split('/');
  if (second === undefined) return first === Type;
  return first === Vendor && second === Type && (rest.length === 0 || rest.join('/') === Name);
}

/** Returns a device's full name: `vendor/type/model`. */
export function deviceKind({ Vendor, Type, Name }: DeviceKind): string {
  return `${Vendor}/${Type}/${Name}`;
}

/** Returns the key that identifies one device instance on a node. */
export function deviceKey(kind: DeviceKind, id: string): string {
  return `${deviceKind(kind)}[${id}]`;
}

/** Returns the keys of the devices held by allocations that are not client-terminal. */
export function devicesInUse(
  allocs: Iterable<Pick<Allocation, 'ClientStatus' | 'AllocatedResources'>>,
): Set<string> {
  const held = new Set<string>();
  for (const alloc of allocs) {
    if (isClientTerminal(alloc)) continue;
    for (const task of Object.values(alloc.AllocatedResources?.Tasks ?? {}))
      for (const key of keysOf(task.Devices)) held.add(key);
  }
  return held;
}

function keysOf(devices: readonly AllocatedDeviceResource[] | null): string[] {
  return (devices ?? []).flatMap((device) => (device.DeviceIDs ?? []).map((id) => deviceKey(device, id)));
}

// SPDX-License-Identifier: MPL-2.0
// What a group has for itself while it runs, so that another can only take it over after it has stopped. Pure.

import { type TaskGroup, writtenVolumes } from '@serai/api';

/** Whether two groups have a static port in common, or a volume that is not declared safe for several users. */
export function excludeEachOther(one: TaskGroup, other: TaskGroup): boolean {
  const mine = claimedPortsAndVolumes(one);
  const theirs = claimedPortsAndVolumes(other);
  return mine.some((a) => theirs.some((b) => a.key === b.key && !(a.isShared && b.isShared)));
}

function claimedPortsAndVolumes(group: TaskGroup): { readonly key: string; readonly isShared: boolean }[] {
  const ofTasks = (group.Tasks ?? []).flatMap(({ Resources }) => Resources?.Networks ?? []);
  const ports = [...(group.Networks ?? []), ...ofTasks].flatMap(({ ReservedPorts }) => ReservedPorts ?? []);
  const csi = Object.values(group.Volumes ?? {}).filter(({ Type }) => Type === 'csi');
  return [
    ...ports.map(({ Value }) => ({ key: `port ${Value}`, isShared: false })),
    ...writtenVolumes(group).map(({ kind, name, mode }) => ({
      key: `${kind} ${name}`,
      isShared: mode.endsWith('-multi-writer'),
    })),
    ...csi.map(({ Source, AccessMode, ReadOnly }) => ({
      key: `csi ${Source}`,
      isShared:
        AccessMode === 'multi-node-multi-writer' || (ReadOnly && AccessMode.startsWith('multi-node-')),
    })),
  ];
}

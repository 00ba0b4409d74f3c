// SPDX-License-Identifier: MPL-2.0
// The ports of its node that the scheduler gave an allocation. Pure.

import type { Allocation, TaskGroup, TaskState } from '@serai/api';
import { findTaskGroup } from '../alloc.ts';
import { attachmentOf } from './enforcement.ts';

type Given = Pick<Allocation, 'Job' | 'TaskGroup' | 'AllocatedResources' | 'ClientStatus'>;

/** A port of a node that an allocation was given. */
interface GivenPort {
  readonly label: string;
  readonly address: string;
  readonly port: number;
  readonly protocols: readonly string[];
  readonly isStatic: boolean;
  /** Those with which it is known to lead to the allocation. A job can name any static port, even one that a host service has. */
  readonly ownProtocols: readonly string[];
}

/** Whether an allocation runs and forwards a host port. That proves it owns the port: forwarding fails if a process has it. */
function isForwarded(
  alloc: Given,
  group: TaskGroup,
  { label, runs }: { readonly label: string; readonly runs: (task: string) => boolean },
): boolean {
  if (['bridge', 'cluster'].includes(group.Networks?.[0]?.Mode ?? ''))
    return alloc.ClientStatus === 'running';
  const isConfined = false;
  return (group.Tasks ?? []).some(
    (task) =>
      attachmentOf(group, task, isConfined) === 'engine' &&
      [task.Config?.['ports']].flat().includes(label) &&
      runs(task.Name),
  );
}

/** Returns the ports of its node that an allocation was given. `running` returns the state of a task that is running. */
export function hostPortsOf(
  alloc: Given,
  running = (_task: string): Pick<TaskState, 'Listeners'> | undefined => undefined,
): GivenPort[] {
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  if (!group) return [];
  const { Shared, Tasks } = alloc.AllocatedResources ?? {};
  const ofTasks = Object.values(Tasks ?? {}).flatMap(({ Networks }) => Networks ?? []);
  const networks = [...(group.Networks ?? []), ...ofTasks];
  const statics = networks.flatMap(({ ReservedPorts }) => ReservedPorts ?? []);
  const declared = [...statics, ...networks.flatMap(({ DynamicPorts }) => DynamicPorts ?? [])];
  const given = [
    ...(Shared?.Ports ?? []),
    ...ofTasks.flatMap(({ IP, ReservedPorts, DynamicPorts }) =>
      [...(ReservedPorts ?? []), ...(DynamicPorts ?? [])].map((port) => ({ ...port, HostIP: IP })),
    ),
  ];
  return given.map(({ Label, HostIP, Value }) => {
    const isStatic = statics.some((port) => port.Value === Value);
    const protocol = declared.find((port) => port.Label === Label)?.Protocol;
    const protocols = ['tcp', 'udp'].filter((each) => each === (protocol || each));
    // A job can name any static port, even a host service's. It owns one only if it forwards it or listens on it.
    const isOwn =
      !isStatic || isForwarded(alloc, group, { label: Label, runs: (task) => Boolean(running(task)) });
    const listens = (each: string): boolean =>
      (group.Tasks ?? []).some(({ Name }) => running(Name)?.Listeners?.includes(`${Value}/${each}`));
    return {
      label: Label,
      address: HostIP,
      port: Value,
      protocols,
      isStatic,
      ownProtocols: isOwn ? protocols : protocols.filter(listens),
    };
  });
}

// SPDX-License-Identifier: MPL-2.0
// The tasks section of the allocation page.

import { type Allocation, type AllocResourceUsage, routes, type TaskState } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, linkTo, useClusterActions } from '../../app/index.ts';
import {
  Badge,
  type Column,
  ConfirmDialog,
  formatBytes,
  parseTimestamp,
  Section,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { taskState } from '../../objects/index.ts';
import { allocationPageStrings as strings } from '../../strings/allocations.ts';
import { inNamespace } from '../../strings/design.ts';
import { describeExit } from './events.tsx';
import { isTerminal } from './frame.tsx';

const everyMs = 5_000;

interface Task {
  readonly name: string;
  readonly state: TaskState;
  readonly memory: number | undefined;
  readonly cpu: number | undefined;
}

function lastEvent({ state }: Task): string {
  // These follow a failure without saying what it was.
  const last = state.Events?.findLast(({ Type }) => Type !== 'Not Restarting' && Type !== 'Alloc Unhealthy');
  if (!last) return '';
  return describeExit(last) || last.DisplayMessage || last.Type;
}

/** Lists an allocation's tasks, with their current memory and CPU usage. */
export function Tasks({ alloc }: { readonly alloc: Allocation }): JSX.Element {
  const running = alloc.ClientStatus === 'running';
  const { value: use } = useLive(
    routes.client.allocStats,
    running ? { params: { id: alloc.ID }, options: { namespace: alloc.Namespace } } : undefined,
    { everyMs },
  );
  const [restarting, setRestarting] = useState<string>();
  const rows = Object.entries(alloc.TaskStates ?? {}).map(([name, state]): Task => {
    const stats = use?.Tasks?.[name]?.ResourceUsage;
    return { name, state, memory: memoryOf(stats), cpu: stats?.CpuStats?.TotalTicks };
  });
  const columns: readonly Column<Task>[] = [
    { key: 'name', title: strings.task.name, cell: ({ name }) => name },
    {
      key: 'state',
      title: strings.task.state,
      cell: ({ state }) => <Badge plain {...taskState(state, alloc.ClientStatus)} />,
    },
    { key: 'last', title: strings.task.lastEvent, cell: lastEvent, wide: true },
    {
      key: 'restarts',
      title: strings.task.restarts,
      cell: ({ state }) => state.Restarts,
      end: true,
      wide: true,
    },
    {
      key: 'memory',
      title: strings.task.memory,
      end: true,
      cell: ({ memory }) => (memory === undefined ? '' : formatBytes(memory)),
    },
    {
      key: 'cpu',
      title: strings.task.cpu,
      end: true,
      wide: true,
      cell: ({ cpu }) => (cpu === undefined ? '' : `${Math.round(cpu)} MHz`),
    },
    {
      key: 'started',
      title: strings.task.started,
      cell: ({ state }) => <Time at={parseTimestamp(state.StartedAt)} />,
      end: true,
      wide: true,
    },
    {
      key: 'actions',
      title: strings.task.actions,
      end: true,
      cell: ({ name }) => (
        <GuardedButton
          permission={`alloc-lifecycle on namespace ${alloc.Namespace}`}
          small
          kind="quiet"
          icon="restart"
          label={strings.restartTask(name)}
          disabledReason={isTerminal(alloc) ? strings.alreadyStopped : undefined}
          onClick={() => setRestarting(name)}
        />
      ),
    },
  ];
  return (
    <Section title={strings.tasks}>
      <Table
        label={strings.tasks}
        columns={columns}
        rows={rows}
        keyOf={({ name }) => name}
        href={({ name }) => linkTo.allocation(alloc.ID, 'logs', { task: rows.length > 1 ? name : '' })}
      />
      {restarting !== undefined && (
        <RestartTask alloc={alloc} task={restarting} onClose={() => setRestarting(undefined)} />
      )}
    </Section>
  );
}

function RestartTask({
  alloc,
  task,
  onClose,
}: {
  readonly alloc: Allocation;
  readonly task: string;
  readonly onClose: () => void;
}): JSX.Element {
  const { change } = useClusterActions();
  const input = {
    params: { id: alloc.ID },
    options: { namespace: alloc.Namespace },
    body: { TaskName: task, AllTasks: false },
  };
  return (
    <ConfirmDialog
      title={strings.restartTaskTitle(task, inNamespace(alloc.Name, alloc.Namespace))}
      action={strings.restart}
      run={() => change(() => client().value(routes.client.allocRestart, input), strings.restarted)}
      onClose={onClose}
    >
      {strings.restartTaskHint}
    </ConfirmDialog>
  );
}

/** Memory usage as the kernel counts it against the limit, or else the RSS. */
const memoryOf = (use: AllocResourceUsage['ResourceUsage'] | undefined): number | undefined => {
  const memory = use?.MemoryStats;
  return memory ? memory.Usage || memory.RSS : undefined;
};

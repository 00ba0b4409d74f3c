// SPDX-License-Identifier: MPL-2.0
// The task groups section of the job page.

import type { Job, Task, TaskGroup } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { GuardedButton } from '../../../app/index.ts';
import { type Column, formatMebibytes, Section, Table } from '../../../design/index.ts';
import { imageName } from '../../../objects/index.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';
import { ScaleGroup } from './scale.tsx';

/** Lists a job's task groups with their count, tasks, resources and ports. */
export function Groups({ job }: { readonly job: Job }): JSX.Element {
  const [scaling, setScaling] = useState<TaskGroup>();
  const canScale = !job.Stop && job.Type === 'service' && !job.Periodic;
  const columns: readonly Column<TaskGroup>[] = [
    { key: 'group', title: strings.group, cell: ({ Name }) => <strong>{Name}</strong> },
    {
      key: 'count',
      title: strings.count,
      end: true,
      cell: (group) => (
        <span class="stepper">
          {job.Type === 'system' ? '' : group.Count}
          {canScale && (
            <GuardedButton
              permission={`scaling.scale-job on namespace ${job.Namespace}`}
              small
              onClick={() => setScaling(group)}
            >
              {strings.scale}
            </GuardedButton>
          )}
        </span>
      ),
    },
    { key: 'tasks', title: strings.tasks, cell: ({ Tasks }) => <TaskNames tasks={Tasks ?? []} /> },
    { key: 'each', title: strings.perAllocation, cell: needsOf, wide: true },
    { key: 'ports', title: strings.ports, cell: portsOf, wide: true },
  ];
  return (
    <Section title={strings.groups}>
      <Table
        label={strings.groups}
        columns={columns}
        rows={job.TaskGroups ?? []}
        keyOf={({ Name }) => Name}
      />
      {scaling && <ScaleGroup job={job} group={scaling} onClose={() => setScaling(undefined)} />}
    </Section>
  );
}

function TaskNames({ tasks }: { readonly tasks: readonly Task[] }): JSX.Element {
  return (
    <span class="group-tasks">
      {tasks.map((task) => (
        <span key={task.Name}>
          {task.Name} <span class="muted">{whatRuns(task)}</span>
        </span>
      ))}
    </span>
  );
}

function whatRuns({ Config, Driver }: Task): string {
  const { image, command } = Config ?? {};
  const what = [image, command].find((each) => typeof each === 'string');
  return typeof what === 'string' ? imageName(what) : Driver;
}

function needsOf({ Tasks, EphemeralDisk }: TaskGroup): string {
  const sum = (pick: (task: Task) => number | undefined): number =>
    (Tasks ?? []).reduce((total, task) => total + (pick(task) ?? 0), 0);
  const cores = sum(({ Resources }) => Resources?.Cores);
  const cpu = sum(({ Resources }) => Resources?.CPU);
  return [
    cores > 0 ? strings.cores(cores) : `${cpu} MHz`,
    formatMebibytes(sum(({ Resources }) => Resources?.MemoryMB)),
    EphemeralDisk && EphemeralDisk.SizeMB > 0 ? strings.disk(formatMebibytes(EphemeralDisk.SizeMB)) : '',
  ]
    .filter((each) => each !== '')
    .join(' · ');
}

const portsOf = ({ Networks }: TaskGroup): string =>
  (Networks ?? [])
    .flatMap(({ ReservedPorts, DynamicPorts }) => [...(ReservedPorts ?? []), ...(DynamicPorts ?? [])])
    .map(({ Label, Value }) => (Value > 0 ? `${Label} ${Value}` : Label))
    .join(', ');

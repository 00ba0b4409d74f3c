// SPDX-License-Identifier: MPL-2.0
// The commands that a job's tasks define in `action` blocks.

import { type Job, type JobAction, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo } from '../../../app/index.ts';
import { LinkButton, Section, Table, useClipped } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { Loaded, shortId } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobOverviewStrings } from '../../../strings/jobs.ts';

const strings = jobOverviewStrings.actions;
/** Maximum number of allocations offered at first for one action. */
const maxOffered = 5;

/** Lists the `action` blocks of a job's tasks, with links to the allocations in which they can run. */
export function TaskActions({ job }: { readonly job: Job }): JSX.Element | null {
  const actions = (job.TaskGroups ?? []).flatMap(({ Name: TaskGroupName, Tasks }) =>
    (Tasks ?? []).flatMap(({ Name: TaskName, Actions }) =>
      (Actions ?? []).map((action) => ({ ...action, TaskGroupName, TaskName })),
    ),
  );
  if (actions.length === 0) return null;
  return (
    <Section title={strings.title}>
      <Table
        label={strings.title}
        rows={actions}
        keyOf={({ TaskGroupName, TaskName, Name }) => JSON.stringify([TaskGroupName, TaskName, Name])}
        columns={[
          { key: 'name', title: strings.name, cell: ({ Name }) => <strong>{Name}</strong> },
          { key: 'task', title: strings.task, cell: (row) => `${row.TaskGroupName} / ${row.TaskName}` },
          {
            key: 'command',
            title: strings.command,
            cell: ({ Command, Args }) => <code class="long">{[Command, ...(Args ?? [])].join(' ')}</code>,
            wide: true,
          },
          { key: 'run', title: strings.runIn, cell: (action) => <Targets job={job} action={action} /> },
        ]}
      />
    </Section>
  );
}

function Targets({ job, action }: { readonly job: Job; readonly action: JobAction }): JSX.Element {
  const { TaskGroupName: group, TaskName: task } = action;
  const result = useLive(routes.jobs.allocations, jobRouteInput(job));
  const running = (result.value ?? []).filter(
    ({ TaskGroup, DesiredStatus, TaskStates }) =>
      TaskGroup === group && DesiredStatus === 'run' && TaskStates?.[task]?.State === 'running',
  );
  const { shown, more } = useClipped(running, maxOffered);
  return (
    <Loaded result={result}>
      {() => (
        <div class="row">
          {running.length === 0 && <span class="muted">{strings.notRunning}</span>}
          {shown.map(({ ID }) => (
            <LinkButton
              key={ID}
              small
              icon="terminal"
              href={linkTo.allocation(ID, 'terminal', { task, actions: 'true' })}
            >
              {shortId(ID)}
            </LinkButton>
          ))}
          {more}
        </div>
      )}
    </Loaded>
  );
}

// SPDX-License-Identifier: MPL-2.0
// The task events section of the allocation page.

import type { Allocation, TaskEvent } from '@serai/api';
import type { JSX } from 'preact';
import { EmptyState, nanosecondsToMs, StatusIcon, Time, type Tone } from '../../design/index.ts';
import { allocationPageStrings as strings } from '../../strings/allocations.ts';

interface TaskEventRow {
  readonly task: string;
  readonly event: TaskEvent;
}

const bad = new Set(['Driver Failure', 'Setup Failure', 'Failed Validation', 'Not Restarting', 'Killing']);

function toneOf({ Type, ExitCode, FailsTask, Details }: TaskEvent): Tone {
  if (FailsTask || Details?.['oom_killed'] === 'true' || (Type === 'Terminated' && ExitCode !== 0))
    return 'bad';
  if (Type === 'Started') return 'good';
  return bad.has(Type) ? 'warn' : 'off';
}

/** Describes how a task exited, such as "exit code 3". Returns '' for other event types. */
export function describeExit({ Type, ExitCode, Signal, Details }: TaskEvent): string {
  if (Type !== 'Terminated') return '';
  if (Details?.['oom_killed'] === 'true') return strings.outOfMemory;
  return Signal > 0 ? strings.signal(Signal) : strings.exit(ExitCode);
}

/** Lists the task events of an allocation, newest first. */
export function Events({ alloc }: { readonly alloc: Allocation }): JSX.Element {
  const states = Object.entries(alloc.TaskStates ?? {});
  const all: TaskEventRow[] = states
    .flatMap(([task, { Events: events }]) => (events ?? []).map((event) => ({ task, event })))
    .sort((a, b) => b.event.Time - a.event.Time);
  if (all.length === 0) return <EmptyState title={strings.noEvents} />;
  return (
    <ol class="events">
      {all.map(({ task, event }) => (
        <li key={`${task} ${event.Time} ${event.Type}`}>
          <StatusIcon tone={toneOf(event)} />
          <Time at={nanosecondsToMs(event.Time)} />
          {states.length > 1 && <span class="muted">{task}</span>}
          <strong>{event.Type}</strong>
          <span>{event.DisplayMessage || event.Message}</span>
        </li>
      ))}
    </ol>
  );
}

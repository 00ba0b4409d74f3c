// SPDX-License-Identifier: MPL-2.0
// The Terminal tab of an allocation.

import type { Allocation } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { confirmLeaving, type PageProps, setQuery, usePermissions } from '../../app/index.ts';
import { Button, EmptyState, Field, Notice, Select } from '../../design/index.ts';
import { terminalStrings as strings } from '../../strings/logs.ts';
import { Terminal } from '../../widgets/terminal/index.ts';
import { AllocationFrame } from './frame.tsx';

/** The page that opens a terminal in one of an allocation's running tasks. */
export function Page({ params, query }: PageProps): JSX.Element {
  return (
    <AllocationFrame id={params['id'] ?? ''} view="terminal">
      {(alloc) => (
        <InTask
          key={alloc.ID}
          alloc={alloc}
          task={query.get('task') ?? ''}
          opensShell={!query.has('actions')}
        />
      )}
    </AllocationFrame>
  );
}

/** What one click on Open started. It never changes afterward, so that a command runs once and in one task. */
interface Run {
  readonly number: number;
  readonly task: string;
  readonly command: string;
  readonly action?: string;
}

/** One button for each `action` of a task. A link never runs one. */
function TaskActions(props: {
  readonly alloc: Allocation;
  readonly task: string;
  readonly onRun: (action: string) => void;
}): JSX.Element {
  const group = props.alloc.Job?.TaskGroups?.find(({ Name }) => Name === props.alloc.TaskGroup);
  const actions = group?.Tasks?.find(({ Name }) => Name === props.task)?.Actions ?? [];
  return (
    <>
      {actions.map(({ Name, Command, Args }) => (
        <p key={Name}>
          <Button small icon="play" onClick={() => props.onRun(Name)}>
            {strings.runAction(Name)}
          </Button>{' '}
          <code class="long">{[Command, ...(Args ?? [])].join(' ')}</code>
        </p>
      ))}
    </>
  );
}

function cliCommand(alloc: Allocation, { task, command, action }: Omit<Run, 'number'>): string {
  const target = `-namespace ${alloc.Namespace} -task ${task}`;
  const id = alloc.ID.slice(0, 8);
  return action === undefined
    ? `serai alloc exec ${target} ${id} ${command.trim() || 'sh'}`
    : `serai action ${target} -job ${alloc.JobID} -group ${alloc.TaskGroup} -alloc ${id} ${action}`;
}

function InTask({
  alloc,
  task,
  opensShell,
}: {
  readonly alloc: Allocation;
  readonly task: string;
  readonly opensShell: boolean;
}): JSX.Element {
  const states = Object.entries(alloc.TaskStates ?? {});
  const running = states.flatMap(([name, { State }]) => (State === 'running' ? [name] : []));
  const [first] = useState(running[0] ?? states[0]?.[0] ?? '');
  const chosen = task || first;
  const isRunning = running.includes(chosen);
  const [typed, setTyped] = useState('');
  const [run, setRun] = useState<Run | undefined>(
    isRunning && opensShell ? { number: 0, task: chosen, command: '' } : undefined,
  );
  const start = (what: Pick<Run, 'command' | 'action'>): void => {
    if (confirmLeaving()) setRun({ ...what, number: (run?.number ?? 0) + 1, task: chosen });
  };
  const permission = `alloc-exec on namespace ${JSON.stringify(alloc.Namespace)}`;
  const denied = usePermissions([permission]).deniedReason(permission);
  if (denied !== undefined) return <Notice tone="warn" title={denied} />;
  if (!run && running.length === 0)
    return <EmptyState title={strings.notRunning}>{strings.notRunningHint}</EmptyState>;
  return (
    <>
      <form
        class="terminal-tools"
        onSubmit={(event) => {
          event.preventDefault();
          if (isRunning) start({ command: typed });
        }}
      >
        {states.length > 1 && (
          <Select
            label={strings.task}
            value={chosen}
            options={states.map(([name]) => ({ value: name, text: name }))}
            onChange={(name) => setQuery({ task: name })}
          />
        )}
        <Field label={strings.command} placeholder={strings.commandHint} value={typed} onChange={setTyped} />
        <Button type="submit" kind="main" disabledReason={isRunning ? undefined : strings.notRunningHint}>
          {strings.open}
        </Button>
      </form>
      {isRunning && (
        <TaskActions alloc={alloc} task={chosen} onRun={(action) => start({ command: '', action })} />
      )}
      {!isRunning && <Notice tone="off" title={strings.taskNotRunning(chosen)} />}
      {run && run.task !== chosen && <Notice tone="warn" title={strings.otherTask(run.task, chosen)} />}
      {run && (
        <Terminal
          key={run.number}
          allocation={alloc.ID}
          namespace={alloc.Namespace}
          task={run.task}
          command={run.command}
          action={
            run.action === undefined
              ? undefined
              : { job: alloc.JobID, group: alloc.TaskGroup, name: run.action }
          }
        />
      )}
      <p class="muted">
        {strings.cliEquivalent}:{' '}
        <code>
          {cliCommand(
            alloc,
            run?.action !== undefined && typed === '' ? run : { task: chosen, command: typed },
          )}
        </code>{' '}
        · {strings.leave}
      </p>
    </>
  );
}

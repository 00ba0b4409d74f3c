// SPDX-License-Identifier: MPL-2.0
// The Terminal tab of an allocation.

import type { Allocation } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type PageProps, setQuery } from '../../app/index.ts';
import { Button, EmptyState, Field, Select } from '../../design/index.ts';
import { terminalStrings as strings } from '../../strings/logs.ts';
import { Terminal } from '../../widgets/terminal/index.ts';
import { AllocationFrame } from './frame.tsx';

/** The page that opens a terminal in one of an allocation's running tasks. */
export function Page({ params, query }: PageProps): JSX.Element {
  return (
    <AllocationFrame id={params['id'] ?? ''} view="terminal">
      {(alloc) => <InTask alloc={alloc} task={query.get('task') ?? ''} />}
    </AllocationFrame>
  );
}

function InTask({ alloc, task }: { readonly alloc: Allocation; readonly task: string }): JSX.Element {
  const [typed, setTyped] = useState('');
  const [command, setCommand] = useState('');
  const running = Object.entries(alloc.TaskStates ?? {}).flatMap(([name, { State }]) =>
    State === 'running' ? [name] : [],
  );
  const chosen = running.includes(task) ? task : running[0];
  if (chosen === undefined)
    return <EmptyState title={strings.notRunning}>{strings.notRunningHint}</EmptyState>;
  return (
    <>
      <form
        class="terminal-tools"
        onSubmit={(event) => {
          event.preventDefault();
          setCommand(typed);
        }}
      >
        {running.length > 1 && (
          <Select
            label={strings.task}
            value={chosen}
            options={running.map((name) => ({ value: name, text: name }))}
            onChange={(name) => setQuery({ task: name })}
          />
        )}
        <Field label={strings.command} placeholder={strings.commandHint} value={typed} onChange={setTyped} />
        <Button type="submit">{strings.open}</Button>
      </form>
      <Terminal allocation={alloc.ID} namespace={alloc.Namespace} task={chosen} command={command} />
      <p class="muted">
        {strings.cliEquivalent}: <code>{`serai alloc exec -task ${chosen} ${alloc.ID.slice(0, 8)} sh`}</code>{' '}
        · {strings.leave}
      </p>
    </>
  );
}

// SPDX-License-Identifier: MPL-2.0
// The layout that all allocation pages share.

import { type Allocation, routes } from '@serai/api';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  GuardedButton,
  linkTo,
  ProblemNotice,
  to,
  useClusterActions,
  useTitle,
  useUsableTabs,
} from '../../app/index.ts';
import { Badge, ConfirmDialog, CopyButton, Loading, PageHeader, Tabs } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationState } from '../../objects/index.ts';
import { allocationPageStrings as strings } from '../../strings/allocations.ts';
import { inNamespace } from '../../strings/design.ts';

type View = keyof typeof strings.views;

interface FrameProps {
  readonly id: string;
  readonly view: View;
  readonly children: (alloc: Allocation) => ComponentChildren;
}

/** Loads an allocation and renders its header, actions and tabs around the page content. */
export function AllocationFrame({ id, view, children }: FrameProps): JSX.Element {
  const { value: alloc, error, retry } = useLive(routes.allocations.get, { params: { id } });
  useTitle(alloc?.Name ?? strings.title, view === 'overview' ? '' : strings.views[view]);
  if (!alloc)
    return error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} retry={retry} whole />;
  const { JobID, Namespace, Name, ID } = alloc;
  return (
    <>
      <PageHeader
        title={Name}
        crumbs={[
          { text: strings.jobs, href: to('jobs') },
          { text: JobID, href: linkTo.job({ ID: JobID, Namespace }) },
        ]}
        marks={
          <>
            <Badge {...allocationState(alloc)} />
            <span class="tag" title={strings.namespace}>
              {Namespace}
            </span>
          </>
        }
        actions={<Actions key={ID} alloc={alloc} />}
      >
        <code>{ID}</code> <CopyButton text={ID} />
      </PageHeader>
      {error !== undefined && <ProblemNotice error={error} retry={retry} />}
      <ViewTabs alloc={alloc} view={view} />
      {children(alloc)}
    </>
  );
}

function ViewTabs({
  alloc: { ID, Namespace },
  view,
}: {
  readonly alloc: Allocation;
  readonly view: View;
}): JSX.Element {
  const views = useUsableTabs(strings.views, Namespace);
  return (
    <Tabs
      label={strings.title}
      current={view}
      tabs={views.map(([key, text]) => ({
        key,
        text,
        href: linkTo.allocation(ID, key === 'overview' ? '' : key),
      }))}
    />
  );
}

/** Whether an allocation's client status is complete, failed or lost. */
export const isTerminal = ({ ClientStatus }: Pick<Allocation, 'ClientStatus'>): boolean =>
  ['complete', 'failed', 'lost'].includes(ClientStatus);

function Actions({ alloc }: { readonly alloc: Allocation }): JSX.Element {
  const [requested, ask] = useState<'restart' | 'stop' | undefined>(undefined);
  const { change } = useClusterActions();
  const disabledReason = isTerminal(alloc) ? strings.alreadyStopped : undefined;
  const permission = `alloc-lifecycle on namespace ${alloc.Namespace}`;
  const target = { params: { id: alloc.ID }, options: { namespace: alloc.Namespace } };
  const stopRequest = { ...target, query: { reschedule: alloc.Job?.Type === 'batch' } };
  const name = inNamespace(alloc.Name, alloc.Namespace);
  const tasks = Object.keys(alloc.TaskStates ?? {}).length;
  return (
    <>
      <GuardedButton
        permission={permission}
        icon="restart"
        disabledReason={disabledReason}
        onClick={() => ask('restart')}
      >
        {strings.restart}
      </GuardedButton>
      <GuardedButton
        permission={permission}
        icon="stop"
        kind="danger"
        disabledReason={disabledReason}
        onClick={() => ask('stop')}
      >
        {strings.stop}
      </GuardedButton>
      {requested === 'restart' && (
        <ConfirmDialog
          title={`${strings.restart} ${name}?`}
          action={strings.restart}
          onClose={() => ask(undefined)}
          run={() =>
            change(
              () =>
                client().value(routes.client.allocRestart, {
                  ...target,
                  body: { TaskName: '', AllTasks: true },
                }),
              strings.restarted,
            )
          }
        >
          {strings.restartHint}
        </ConfirmDialog>
      )}
      {requested === 'stop' && (
        <ConfirmDialog
          danger
          title={`${strings.stop} ${name}?`}
          action={strings.stop}
          onClose={() => ask(undefined)}
          run={() => change(() => client().value(routes.allocations.stop, stopRequest), strings.stopped)}
        >
          {strings.stopHint(tasks)}
        </ConfirmDialog>
      )}
    </>
  );
}

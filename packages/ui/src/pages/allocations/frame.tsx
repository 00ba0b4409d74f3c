// SPDX-License-Identifier: MPL-2.0
// The layout that all allocation pages share.

import { type Allocation, routes } from '@serai/api';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, ProblemNotice, pageOf, to, useActor, useTitle } from '../../app/index.ts';
import { Badge, Confirm, CopyButton, Loading, PageHead, Tabs } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationState } from '../../objects/index.ts';
import { allocationPageTexts as texts } from '../../strings/allocations.ts';

type View = keyof typeof texts.views;

interface FrameProps {
  readonly id: string;
  readonly view: View;
  readonly children: (alloc: Allocation) => ComponentChildren;
}

/** Loads an allocation and renders its header, actions and tabs around the page content. */
export function AllocationFrame({ id, view, children }: FrameProps): JSX.Element {
  const { value: alloc, error, again } = useLive(routes.allocations.get, { params: { id } });
  useTitle(alloc?.Name ?? texts.title, view === 'overview' ? '' : texts.views[view]);
  if (!alloc)
    return error === undefined ? <Loading lines={8} /> : <ProblemNotice error={error} again={again} whole />;
  const { JobID, Namespace, Name, ID } = alloc;
  return (
    <>
      <PageHead
        title={Name}
        crumbs={[
          { text: texts.jobs, href: to('jobs') },
          { text: JobID, href: pageOf.job({ ID: JobID, Namespace }) },
        ]}
        marks={<Badge {...allocationState(alloc)} />}
        actions={<Actions alloc={alloc} />}
      >
        <code>{ID}</code> <CopyButton text={ID} />
      </PageHead>
      {error !== undefined && <ProblemNotice error={error} again={again} />}
      <Tabs
        label={texts.title}
        current={view}
        tabs={Object.entries(texts.views).map(([key, text]) => ({
          key,
          text,
          href: pageOf.allocation(ID, key === 'overview' ? '' : key),
        }))}
      />
      {children(alloc)}
    </>
  );
}

/** Whether an allocation's client status is complete, failed or lost. */
export const isOver = ({ ClientStatus }: Pick<Allocation, 'ClientStatus'>): boolean =>
  ['complete', 'failed', 'lost'].includes(ClientStatus);

function Actions({ alloc }: { readonly alloc: Allocation }): JSX.Element {
  const [asked, ask] = useState<'restart' | 'stop' | undefined>(undefined);
  const { change } = useActor();
  const refused = isOver(alloc) ? texts.refusedWhileOver : undefined;
  const right = `alloc-lifecycle on namespace ${alloc.Namespace}`;
  const params = { id: alloc.ID };
  const tasks = Object.keys(alloc.TaskStates ?? {}).length;
  return (
    <>
      <GuardedButton right={right} icon="restart" refused={refused} onClick={() => ask('restart')}>
        {texts.restart}
      </GuardedButton>
      <GuardedButton right={right} icon="stop" kind="danger" refused={refused} onClick={() => ask('stop')}>
        {texts.stop}
      </GuardedButton>
      {asked === 'restart' && (
        <Confirm
          title={`${texts.restart}: ${alloc.Name}`}
          action={texts.restart}
          onClose={() => ask(undefined)}
          run={() =>
            change(
              () =>
                client().value(routes.client.allocRestart, {
                  params,
                  body: { TaskName: '', AllTasks: true },
                }),
              texts.restarted,
            )
          }
        >
          {texts.restartHint}
        </Confirm>
      )}
      {asked === 'stop' && (
        <Confirm
          danger
          title={`${texts.stop}: ${alloc.Name}`}
          action={texts.stop}
          onClose={() => ask(undefined)}
          run={() => change(() => client().value(routes.allocations.stop, { params }), texts.stopped)}
        >
          {texts.stopHint(tasks)}
        </Confirm>
      )}
    </>
  );
}

// SPDX-License-Identifier: MPL-2.0
// The active deployment of a job.

import { type Deployment, type DeploymentState, type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, useActor } from '../../../app/index.ts';
import { Badge, Meter, Section, Time, timeOf } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { deploymentState, FailDeployment, PromoteDeployment } from '../../../objects/index.ts';
import { overviewTexts as texts } from '../../../strings/jobs.ts';
import { actionTexts } from '../../../strings/objects.ts';
import { ofJob } from './view.ts';

/** This status description is hidden, because it repeats the badge. */
const plain = 'Deployment is running';
const underWay = ['running', 'paused', 'pending', 'blocked', 'initializing', 'unblocking'];

/** Shows the progress of a job's active deployment, with buttons to promote, pause or fail it. */
export function DeploymentPanel({ job }: { readonly job: Job }): JSX.Element | null {
  const { value } = useLive(routes.jobs.deployment, ofJob(job));
  if (!value || !underWay.includes(value.Status)) return null;
  return (
    <Section
      card
      title={
        <>
          {texts.deploying(value.JobVersion)} <Badge plain {...deploymentState(value.Status)} />
        </>
      }
      actions={<Decisions deployment={value} />}
    >
      <div class="columns">
        {Object.entries(value.TaskGroups ?? {}).map(([name, group]) => (
          <Progress key={name} name={name} group={group} />
        ))}
      </div>
      {value.StatusDescription !== plain && <p class="muted">{value.StatusDescription}</p>}
    </Section>
  );
}

function Progress({ name, group }: { readonly name: string; readonly group: DeploymentState }): JSX.Element {
  const { HealthyAllocs, DesiredTotal, UnhealthyAllocs, DesiredCanaries, PlacedCanaries, Promoted } = group;
  const due = timeOf(group.RequireProgressBy);
  const notes = [
    DesiredCanaries === 0 || Promoted ? '' : texts.canaries(PlacedCanaries?.length ?? 0, DesiredCanaries),
    Promoted && DesiredCanaries > 0 ? texts.promoted : '',
    UnhealthyAllocs > 0 ? texts.unhealthy(UnhealthyAllocs) : '',
  ].filter((note) => note !== '');
  return (
    <div>
      <Meter
        label={name}
        progress
        share={DesiredTotal === 0 ? 1 : HealthyAllocs / DesiredTotal}
        text={texts.healthy(HealthyAllocs, DesiredTotal)}
      />
      <small class="muted">
        {notes.join(' · ')}
        {due !== undefined && HealthyAllocs < DesiredTotal && (
          <>
            {notes.length > 0 && ' · '}
            {texts.deadline} <Time at={due} />
          </>
        )}
      </small>
    </div>
  );
}

const needsPromotion = ({ TaskGroups }: Deployment): boolean =>
  Object.values(TaskGroups ?? {}).some(
    ({ DesiredCanaries, Promoted, AutoPromote }) => DesiredCanaries > 0 && !Promoted && !AutoPromote,
  );

function Decisions({ deployment }: { readonly deployment: Deployment }): JSX.Element {
  const [open, setOpen] = useState<'promote' | 'fail'>();
  const { act } = useActor();
  const right = `submit-job on namespace ${deployment.Namespace}`;
  const isPaused = deployment.Status === 'paused';
  const pause = (): Promise<void> =>
    act(
      () =>
        client().value(routes.deployments.pause, {
          params: { id: deployment.ID },
          body: { DeploymentID: deployment.ID, Pause: !isPaused },
        }),
      isPaused ? actionTexts.resumed : actionTexts.paused,
    );
  const close = (): void => setOpen(undefined);
  return (
    <>
      {needsPromotion(deployment) && (
        <GuardedButton right={right} kind="main" small icon="deploy" onClick={() => setOpen('promote')}>
          {actionTexts.promote}
        </GuardedButton>
      )}
      <GuardedButton right={right} small onClick={() => void pause()}>
        {isPaused ? actionTexts.resume : actionTexts.pause}
      </GuardedButton>
      <GuardedButton right={right} small kind="danger" onClick={() => setOpen('fail')}>
        {actionTexts.fail}
      </GuardedButton>
      {open === 'promote' && <PromoteDeployment deployment={deployment} onClose={close} />}
      {open === 'fail' && <FailDeployment deployment={deployment} onClose={close} />}
    </>
  );
}
